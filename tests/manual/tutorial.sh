#!/bin/bash
# Follows docs/start/tutorial.md: pastes the commands of all its steps at once into an interactive bash on a terminal.
# Every command must succeed, and a step's standard output must match its `text` block.
#
#   tests/manual/tutorial.sh BUILD_DIR|--build
#
# The page's ports are replaced by free ones. The block that builds Tenure is replaced by installing BUILD_DIR. With
# --build it runs as it is written.
#
# In a `text` block, `...` matches any text, also several lines. `<name>` matches a word, and the same word wherever
# that name appears. A run of spaces matches any run of spaces.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
build=${1:?the build directory is missing}
[ "$build" = --build ] || build=$(cd "$build" && pwd)
for program in script sqlite3 ninja; do
  command -v $program >/dev/null || { echo "skipped: there is no $program"; exit 77; }
done

scratch=$(mktemp -d)
terminal=
# The page's shell leads a session, which contains all that it starts.
survivors() { [ ! -s "$scratch/session" ] || ps -o pid=,stat= -s "$(<"$scratch/session")" | awk '$2 !~ /Z/ { print $1 }'; }
clean_up() {
  # shellcheck disable=SC2046,SC2086
  kill -KILL $(survivors) $terminal 2>/dev/null || true
  rm -rf "$scratch"
}
trap clean_up EXIT
trap 'exit 130' INT
trap 'exit 143' TERM
fail() {
  tail -n 40 "$scratch/terminal" "$scratch"/home/*/*.log 2>/dev/null || true
  printf 'FAILED: %s\n' "$1"
  exit 1
}

commands=() expected=()
step() {  # the block of commands, and the block of their output if they have any
  commands+=("$("$root/tests/manual/block.sh" "$1")"$'\n')
  expected+=("$([ $# = 1 ] || "$root/tests/manual/block.sh" "$2")")
}
step tutorial_make_folder
build_step=${#commands[@]}
step tutorial_build_tenure
step tutorial_write_shop tutorial_write_shop_output
step tutorial_define_helpers
step tutorial_run_alone tutorial_run_alone_output
step tutorial_start_three tutorial_start_three_output
step tutorial_form_cluster tutorial_form_cluster_output
step tutorial_pause_leader tutorial_pause_leader_output
step tutorial_resume_leader tutorial_resume_leader_output
step tutorial_charge_once tutorial_charge_once_output
step tutorial_repeat_charge tutorial_repeat_charge_output
step tutorial_add_replica tutorial_add_replica_output
step tutorial_show_status tutorial_show_status_output
step tutorial_stop_all tutorial_stop_all_output

# Free ports, below the range that Linux uses for outgoing connections. The kernel lists the used ones in hexadecimal.
taken=$(cat /proc/net/tcp*)
for address in $(grep -oE '127\.0\.0\.1:[0-9]+' <<<"${commands[*]}" | sort -u); do
  until port=$((10000 + RANDOM % 22000)); printf -v hex ':%04X ' $port; [[ $taken != *$hex* ]]; do :; done
  taken+=$hex
  commands=("${commands[@]//$address/127.0.0.1:$port}")
  expected=("${expected[@]//$address/127.0.0.1:$port}")
done

if [ "$build" != --build ]; then
  printf -v 'commands[build_step]' 'cmake --install %q --prefix tenure\n' "$build"
  CXX=$(sed -n 's/^CMAKE_CXX_COMPILER:[A-Z]*=//p' "$build/CMakeCache.txt")
  export CXX CXXFLAGS='-Wall -Wextra -Werror'
fi

# Each block's standard output goes to a file of its own. Prompts, echoed input and errors go to the terminal.
{
  printf 'echo $$ >%q\n' "$scratch/session"
  echo "set -E; trap 'echo \"failed: \$BASH_COMMAND\" >&2; exit 1' ERR"
  for i in "${!commands[@]}"; do
    printf 'exec >%q\n%s' "$scratch/output.$i" "${commands[i]}"
    # The trap misses a failure in the first part of `a && b`.
    echo '[ $? = 0 ]'
  done
  printf 'touch %q; exit\n' "$scratch/finished"
} >"$scratch/input"

mkdir "$scratch/home"
for name in "${!TENURE_@}"; do [[ $name = TENURE_TEST_* ]] || unset "$name"; done
cd "$root"
HOME=$scratch/home TERM=dumb SHELL=/bin/sh script -qc 'exec bash --norc -i' /dev/null \
  <"$scratch/input" >"$scratch/terminal" 2>&1 &
terminal=$!
wait $terminal || true
terminal=

declare -A values
# Whether the output $2 matches the page's text $1. Records the values of new names.
matches() {
  local rest pattern= names=() i
  rest=$(tr -s ' ' <<<"$1")
  while [ -n "$rest" ]; do
    if [[ $rest =~ ^\.\.\. ]]; then
      pattern+='.*'
    elif [[ $rest =~ ^\<([a-z0-9]+)\> ]]; then
      pattern+='([[:alnum:]]+)'
      names+=("${BASH_REMATCH[1]}")
    elif [[ $rest =~ ^[][\\.*+?(){}|^$] ]]; then
      pattern+=\\${BASH_REMATCH[0]}
    else
      [[ $rest =~ ^. ]]
      pattern+=${BASH_REMATCH[0]}
    fi
    rest=${rest:${#BASH_REMATCH[0]}}
  done
  [[ $(tr -s ' ' <<<"$2") =~ ^$pattern$ ]] || return 1
  for i in "${!names[@]}"; do
    [ "${values[${names[i]}]:=${BASH_REMATCH[i + 1]}}" = "${BASH_REMATCH[i + 1]}" ] || return 1
  done
}
for i in "${!commands[@]}"; do
  [ -e "$scratch/output.$i" ] || break
  output=$(<"$scratch/output.$i")
  printf '$ %s\n%s\n' "${commands[i]%%$'\n'*}" "$(tail -n 12 <<<"$output")"
  [ "$i" = "$build_step" ] || matches "${expected[i]}" "$output" ||
    fail $'the page shows\n'"${expected[i]}"$'\nbut the output is\n'"$output"
done
[ -e "$scratch/finished" ] || fail "a command failed"
! grep -E 'CMake (Deprecation )?Warning' "$scratch/terminal" || fail "CMake has warned"
[ -z "$(survivors)" ] || fail "processes still run: $(survivors)"

[ "${values[old]}" != "${values[new]}" ] || fail "no other replica took over"
[ "${values[term1]}" -lt "${values[term2]}" ] || fail "the term did not rise"
rows=$(sqlite3 "$scratch/home/shop/shop.db" \
  "SELECT cents FROM charges ORDER BY id; SELECT round > 0, fence >= ${values[term2]} FROM job")
[ "$rows" = $'500\n1900\n1|1' ] || fail "the database has these rows: $rows"
echo "The tutorial works ($SECONDS s)"
