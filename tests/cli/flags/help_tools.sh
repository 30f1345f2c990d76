#!/bin/bash
# Reads the man page with mandoc, or types command lines and Tab into an interactive shell on a terminal.
#
#   tests/cli/flags/help_tools.sh PROGRAM mandoc|bash|zsh|fish
set -euo pipefail
PATH=$(cd "$(dirname "$1")" && pwd):$PATH
tool=$2
for needed in "$tool" script; do
  command -v "$needed" >/dev/null || { echo "skipped: $needed is not installed"; exit 77; }
done
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cd "$scratch"
fail() { echo "FAILED: $*"; exit 1; }

# Fails unless the page's section has all flags of the subcommand's --help. Then checks the nested subcommands.
check_section() {
  local help section flag nested
  help=$(tenure "$@" --help)
  if [ $# -gt 0 ]; then
    section=$(awk -v title="   tenure $*" '/^(   )?[^ ]/ { on = $0 == title } on' page.txt)
    [ -n "$section" ] || fail "the page has no section for: tenure $*"
    for flag in $(grep -oE '^  --[a-z-]+' <<<"$help"); do
      grep -qE -- "^ {7}([^ ]+, )*$flag(=|,| |\$)" <<<"$section" || fail "the page lacks: tenure $* $flag"
      flags=$((flags + 1))
    done
  fi
  for nested in $(sed -n '/^Subcommands:/,/^$/s/^  \([a-z][a-z-]*\).*/\1/p' <<<"$help"); do
    check_section "$@" "$nested"
  done
}

if [ "$tool" = mandoc ]; then
  tenure manual --date=2026-01-31 >tenure.1
  mandoc -Tlint -Wstyle tenure.1 || fail "mandoc reports the above"
  if command -v groff >/dev/null && groff -man -ww -z -Tutf8 tenure.1 2>&1 | grep .; then fail "groff reports the above"; fi
  mandoc -Tascii tenure.1 | sed 's/.\x08//g' >page.txt
  flags=0
  check_section
  [ "$flags" -gt 100 ] || fail "--help shows only $flags flags"
  echo "The page has all $flags flags"
  exit
fi

mkdir -p home work/store work/'two words'
touch work/{cert.pem,story.txt}
# What is typed before Tab, and the words after Tab and the key X. X shows whether the shell has added a space.
cases=(
  'tenure ser' 'tenure serve X'
  'tenure member tr' 'tenure member transfer X'
  'tenure status --js' 'tenure status --json X'
  'tenure lock a:b --lock-d' 'tenure lock a:b --lock-delay=X'
  'tenure break --endpoints=h:1 key k --sc' 'tenure break --endpoints=h:1 key k --scope=X'
  'tenure status --tls-ca=ce' 'tenure status --tls-ca=cert.pem X'
  'tenure status --tls-ca ce' 'tenure status --tls-ca cert.pem X'
  'tenure serve --data=sto' 'tenure serve --data=store/X'
  'tenure serve --data tw' 'tenure serve --data two words/X'
  'tenure lock ce' 'tenure lock ceX'
  'tenure lock job -- sha512su' 'tenure lock job -- sha512sum X'
  'tenure lock job -- cat ce' 'tenure lock job -- cat cert.pem X'
)
printf '#!/bin/sh\necho "$*" >>"$HOME/completed"\n' >home/record
chmod +x home/record

type_into() {  # the shell's command, a line that sets it up
  local i
  : >home/completed
  {
    echo "$2"
    # Ctrl-A goes to the start of the line.
    for ((i = 0; i < ${#cases[@]}; i += 2)); do printf '%s\tX\001~/record \n' "${cases[i]}"; done
    echo exit
  } >typed
  (cd work && env -i HOME="$scratch/home" PATH="$PATH" TERM=xterm LANG=C.UTF-8 \
    timeout 60 script -qec "$1" /dev/null <../typed >../screen) || { cat -v screen; fail "$1 did not end well"; }
  for ((i = 1; i < ${#cases[@]}; i += 2)); do echo "${cases[i]}"; done | diff - home/completed || fail "$1: $2"
  echo "$2: $((${#cases[@]} / 2)) lines are completed"
}

# Each shell loads the script as the manual says, and as the installed file.
case $tool in
  bash)
    type_into 'bash --norc' 'source <(tenure completion bash)'
    loader=/usr/share/bash-completion/bash_completion
    [ -e $loader ] || { echo "skipped: bash-completion is not installed"; exit 77; }
    tenure completion bash | install -D /dev/stdin home/.local/share/bash-completion/completions/tenure
    type_into 'bash --norc' "source $loader"
    ;;
  zsh)
    type_into 'zsh -f' 'bindkey -e; autoload compinit; compinit -u -D; source <(tenure completion zsh)'
    tenure completion zsh | install -D /dev/stdin home/functions/_tenure
    type_into 'zsh -f' 'bindkey -e; fpath=(~/functions $fpath); autoload compinit; compinit -u -D'
    ;;
  fish)
    # Without this directory, fish starts to read all man pages in the background.
    mkdir -p home/.local/share/fish/generated_completions
    type_into fish 'tenure completion fish | source'
    tenure completion fish | install -D /dev/stdin home/.config/fish/completions/tenure.fish
    type_into fish 'true'
    ;;
esac
