# Completes the command line of tenure(1) in fish. The program itself says what to offer.
function __tenure_complete
    set -l words (commandline -opc)
    set -l typed (commandline -ct)
    set -l program (string replace -r '^~/' "$HOME/" -- $words[1])
    command -q $program; or return
    set -e words[1]
    set -l lines ($program __complete $words "$typed" 2>/dev/null)

    switch "$lines[1]"
        case words
            set -e lines[1]
            string join \n -- $lines
        case files
            # For an unknown command, fish completes paths, also after --flag=.
            complete -C "__tenure_paths $typed"
        case directories
            complete -C "__tenure_paths $typed" | string match -er '/$'
        case command
            set -e words[1..(contains -i -- -- $words)]
            complete -C (string join ' ' -- (string escape -- $words) "$typed")
    end
end
complete -c tenure -f -a '(__tenure_complete)'
