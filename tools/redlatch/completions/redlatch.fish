# SPDX-License-Identifier: MIT
# Completions of redlatch(1) for fish. The words come from its own help.
function __redlatch_commands
    redlatch help 2>/dev/null | string replace -rf '^  ([a-z-]+) +(.*)' '$1\t$2'
end
function __redlatch_options
    set -l words (commandline -opc)
    redlatch help $words[2] 2>/dev/null | string replace -rf '^  .. (--[a-z-]+)( [^ ]+)? +(.*)' '$1\t$3'
end
complete -c redlatch -n 'test (count (commandline -opc)) = 1' -f -a '(__redlatch_commands)'
complete -c redlatch -n 'test (count (commandline -opc)) -gt 1; and string match -q -- "-*" (commandline -ct)' -f -a '(__redlatch_options)'
