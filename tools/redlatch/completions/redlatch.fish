# SPDX-License-Identifier: MIT
# Completions of redlatch(1) for fish. The words come from its own help.

# __redlatch_argument COMMAND OPTION: the option's value as the help shows it, such as FILE or all|auto|strict.
function __redlatch_argument -a command option
    string match -qr -- '^-[a-zA-Z-]+$' "$option"; or return
    redlatch help $command 2>/dev/null | string replace -rf -- "^  (?:$option --[a-z-]+|.. $option) ([^ ]+) .*" '$1'
end

function __redlatch_complete
    set -l words (commandline -opc)
    set -l word (commandline -ct)
    set -l command
    set -l i 2
    while test $i -le (count $words); and test -z "$command"
        if not string match -q -- '-*' $words[$i]
            set command $words[$i]
        else if __redlatch_argument run $words[$i] >/dev/null
            set i (math $i + 1)
        end
        set i (math $i + 1)
    end
    set -l topic $command run
    set -l option $words[-1]
    set -l before ''
    if string match -q -- '--*=*' "$word"
        set option (string split -m 1 -- = $word)[1]
        set before $option=
        set word (string split -m 1 -- = $word)[2]
    end
    set -l argument (__redlatch_argument $topic[1] $option)
    set -l found
    if test "$words[-1]" = --
        set found (complete -C "$word")
    else if contains -- -- $words; or contains -- "$argument" FILE DIR
        set found (__fish_complete_path "$word")
    else if test "$argument" = 'NAME|PATH'
        set -l files ~/.config/redlatch/*.conf /etc/redlatch/*.conf
        set found (string replace -r '.*/(.*)\.conf$' '$1' -- $files '')
        string match -q -- '*/*' "$word"; and set found (__fish_complete_path "$word")
    else if test "$argument" = SIGNAL
        set found TERM INT HUP QUIT KILL USR1 USR2 ABRT ALRM WINCH
    else if test -n "$argument"
        set found (string split -- '|' $argument | string match -rv '[A-Z]')
    else if string match -q -- '-*' "$word"
        set found (redlatch help $topic[1] 2>/dev/null | string replace -rf '^  .. (--[a-z-]+)( [^ ]+)? +(.*)' '$1\t$3')
    else if test -z "$command"; or test "$command" = help
        set found (redlatch help 2>/dev/null | string replace -rf '^  ([a-z-]+) +(.*)' '$1\t$2')
        test -z "$command"; and set -a found help version
    else
        set found (__fish_complete_path "$word")
    end
    string join \n -- $before$found
end
complete -c redlatch -f -a '(__redlatch_complete)'
