# SPDX-License-Identifier: MIT
# Completions of redlatch(1) for bash. The words come from its own help.

# _redlatch_argument COMMAND OPTION: the option's value as the help shows it, such as FILE or all|auto|strict.
_redlatch_argument() {
    [[ $2 =~ ^-[a-zA-Z-]+$ ]] || return 0
    redlatch help "${1:-run}" 2>/dev/null | sed -nE "s/^  ($2 --[a-z-]+|.. $2) ([^ ]+) .*/\2/p"
}

_redlatch() {
    local word=${COMP_WORDS[COMP_CWORD]} option=${COMP_WORDS[COMP_CWORD - 1]} words= command= argument i
    # bash splits --option=value into three words.
    if [[ $word == = ]]; then
        word=
    elif [[ $option == = ]]; then
        option=${COMP_WORDS[COMP_CWORD - 2]}
    fi
    for ((i = 1; i < COMP_CWORD; i++)); do
        if [[ ${COMP_WORDS[i]} == -- ]]; then
            COMPREPLY=()
            ((i + 1 < COMP_CWORD)) || mapfile -t COMPREPLY < <(compgen -c -- "$word")
            return
        elif [[ $command ]]; then
            continue
        elif [[ ${COMP_WORDS[i]} != -* ]]; then
            command=${COMP_WORDS[i]}
        elif [[ ${COMP_WORDS[i + 1]} == = ]]; then
            ((i += 2))
        elif [[ $(_redlatch_argument run "${COMP_WORDS[i]}") ]]; then
            ((i += 1))
        fi
    done
    argument=$(_redlatch_argument "$command" "$option")
    case $argument in
    FILE | DIR)
        compopt -o filenames 2>/dev/null
        mapfile -t COMPREPLY < <(compgen "$([[ $argument == DIR ]] && echo -d || echo -f)" -- "$word")
        return
        ;;
    'NAME|PATH') words=$(printf '%s\n' ~/.config/redlatch/*.conf /etc/redlatch/*.conf | sed -nE 's|.*/([^*]*)\.conf$|\1|p') ;;
    SIGNAL) words='TERM INT HUP QUIT KILL USR1 USR2 ABRT ALRM WINCH' ;;
    ?*)
        compopt +o default 2>/dev/null
        words=$(tr '|' '\n' <<<"$argument" | grep -v '[[:upper:]]')
        ;;
    *)
        if [[ $word == -* ]]; then
            words=$(redlatch help "${command:-run}" 2>/dev/null | sed -nE 's/^  .. (--[a-z-]+).*/\1/p')
        elif [[ ${command:-help} == help ]]; then
            words=$(redlatch help 2>/dev/null | sed -nE 's/^  ([a-z-]+) .*/\1/p')
            [[ $command ]] || words+=' help version'
        fi
        ;;
    esac
    mapfile -t COMPREPLY < <(compgen -W "$words" -- "$word")
}
complete -o default -F _redlatch redlatch
