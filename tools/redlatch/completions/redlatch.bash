# SPDX-License-Identifier: MIT
# Completions of redlatch(1) for bash. The words come from its own help.
_redlatch() {
    local word=${COMP_WORDS[COMP_CWORD]} words=
    if [ "$COMP_CWORD" = 1 ]; then
        words="help $(redlatch help 2>/dev/null | sed -nE 's/^  ([a-z-]+) .*/\1/p')"
    elif [[ ${COMP_WORDS[COMP_CWORD - 1]} == -- ]]; then
        words=$(compgen -c -- "$word")
    elif [[ $word == -* ]]; then
        words=$(redlatch help "${COMP_WORDS[1]}" 2>/dev/null | sed -nE 's/^  .. (--[a-z-]+).*/\1/p')
    fi
    mapfile -t COMPREPLY < <(compgen -W "$words" -- "$word")
}
complete -o default -F _redlatch redlatch
