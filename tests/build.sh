#!/bin/bash
# Configures a preset and builds targets of it. Prints the progress, and the build's output if it fails.
#
#   tests/build.sh PRESET [-DNAME=VALUE...] TARGET...
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1
usage() { sed -n '2,4s/^# \{0,1\}//p' tests/build.sh >&2; exit 64; }
[[ ${1:--} != -* ]] || usage
preset=$1
shift
settings=()
while [[ ${1:-} = -* ]]; do settings+=("$1"); shift; done
[ $# -gt 0 ] || usage

log=$(mktemp)
trap 'rm -f "$log"' EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

cmake --preset "$preset" "${settings[@]}" >"$log" 2>&1 </dev/null || { cat "$log"; echo "Configuring failed"; exit 1; }

# Turns Ninja's "[17/63] Building ..." into progress: one updating line on a terminal, otherwise a line every 10 %.
show_progress() {
  local line shown=0 count total
  while IFS= read -r line; do
    [[ $line =~ ^\[([0-9]+)/([0-9]+)\] ]] || continue
    count=${BASH_REMATCH[1]} total=${BASH_REMATCH[2]}
    if [ -t 1 ]; then
      printf '\r  built %d of %d ' "$count" "$total"
    elif [ $((count * 10 / total)) -gt "$shown" ]; then
      shown=$((count * 10 / total))
      echo "  built $count of $total"
    fi
  done
  [ ! -t 1 ] || printf '\r\033[K'
}
echo "Building preset $preset"
NINJA_STATUS='[%f/%t] ' cmake --build --preset "$preset" --target "$@" 2>&1 </dev/null | tee "$log" | show_progress
if [ "${PIPESTATUS[0]}" != 0 ]; then
  grep -v '^\[[0-9]*/[0-9]*\] \(Building\|Linking\|Generating\)' "$log"
  echo "The build failed"
  exit 1
fi
