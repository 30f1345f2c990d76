#!/bin/bash
# Counts the instructions of one lock cycle (an acquire and a release), and compares them with expected.txt. The counts
# do not depend on the machine's load. Fails if a count rose or fell by more than 5 %.
#
#   bench/instructions/run.sh            compares the counts
#   bench/instructions/run.sh --update   writes the new counts to expected.txt
#   bench/instructions/run.sh --growth   only shows how a cycle's cost grows with members, locks and sessions
set -euo pipefail
cd "$(dirname "$0")/../.."

update= growth=
case "${1:-}" in
  "") ;;
  --update) update=1 ;;
  --growth) growth=1 ;;
  *) echo "bench/instructions/run.sh: unknown argument '$1'; use --update or --growth" >&2; exit 64 ;;
esac
tests/setup.sh ci
tests/build.sh release tenure_instructions
expected=bench/instructions/expected.txt
counts=$(mktemp -d)
trap 'rm -rf "$counts"' EXIT

callgrind() { valgrind --tool=callgrind --callgrind-out-file=/dev/null "$@" 2>&1 | awk '/Collected/ { print $NF }'; }
if [ -n "$growth" ]; then
  printf '%7s %9s %9s %13s\n' members locks sessions instructions
  while read -r members locks sessions; do
    # Counting starts at the first cycle.
    count=$(callgrind --instr-atstart=no build/release/bin/tenure_instructions cluster64 5000 "$members" "$locks" "$sessions")
    printf '%7d %9d %9d %13d\n' "$members" "$locks" "$sessions" $((count / 5000))
  done <<<"3 0 0
5 0 0
7 0 0
3 1000 0
3 1000000 0
3 0 100
3 0 10000
3 0 100000"
  exit
fi

# Subtracts a run of N cycles from a run of 2N cycles. That removes the cost of process start and exit.
count() {
  for times in 1 2; do
    echo "$times $(callgrind build/release/bin/tenure_instructions "$1" $(($2 * times)))"
  done | awk -v cycles="$2" '{ at[$1] = $2 } END { if (NR == 2) printf "%d\n", (at[2] - at[1]) / cycles }' >"$counts/$1"
}
while read -r name cycles _; do
  while [ "$(jobs -rp | wc -l)" -ge "$(nproc)" ]; do wait -n; done
  count "$name" "$cycles" &
done < <(grep -v '^#' "$expected")
wait

passed=0 failed=0
printf '%-17s %9s %9s\n' "cycle of" expected now
while read -r line; do
  case $line in "#"*) echo "$line" >>"$counts/new"; continue ;; esac
  read -r name cycles before <<<"$line"
  now=$(cat "$counts/$name")
  echo "$name $cycles ${now:-0}" >>"$counts/new"
  verdict=$(awk -v a="$before" -v b="${now:-0}" 'BEGIN { print (b > 0 && b <= a * 1.05 && b >= a * 0.95) ? "ok" : "FAILED" }')
  printf '%-17s %9d %9d  %s\n' "$name" "$before" "${now:-0}" "$verdict"
  if [ "$verdict" = ok ]; then passed=$((passed + 1)); else failed=$((failed + 1)); fi
done <"$expected"
if [ -n "$update" ]; then
  cp "$counts/new" "$expected"
  exit
fi
echo "$passed passed, $failed failed, 0 skipped"
[ "$failed" = 0 ] || { echo "If the change is intended, run bench/instructions/run.sh --update"; exit 1; }
