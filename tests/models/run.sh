#!/bin/bash
# Searches all states of models with Spin.
#
#   tests/models/run.sh [--slow] MODEL.pml...
#
# A model's first comment lists its searches, each with the macros that it defines:
#   holds: NODES=4           no assertion may fail
#   fails: NO_REPORT         a rule is loosened, and an assertion must fail
#   holds slowly: TERMS=3    only with --slow
set -uo pipefail
kinds='holds|fails' optimise=-O0
[ "${1:-}" != --slow ] || { kinds+='|holds slowly' optimise=-O1; shift; }
[ $# -gt 0 ] || { sed -n '2,9s/^# \{0,1\}//p' "$0" >&2; exit 64; }
if ! command -v spin >/dev/null; then
  echo "Spin is missing: run tests/setup.sh ci"
  exit 77
fi
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

# Prints "holds", "fails" or "is unfinished". The options are those of https://spinroot.com/spin/Man/Pan.html.
search() (  # MACRO...
  cd "$scratch" || exit
  { spin "${@/#/-D}" -o2 -a model.pml && cc $optimise -w -DSAFETY -DNOREDUCE -DNOFAIR -DMEMLIM=5000 -o pan pan.c &&
      ./pan -E -n -w22 -m1000000; } >out 2>&1
  if grep 'assertion violated' out | grep -qv 'invalid array index'; then
    echo fails
  elif grep -q 'errors: 0' out && ! grep -qiE 'not completed|too small|MEMLIM' out; then
    echo holds
  else
    echo is unfinished
  fi
)

status=0
for model in "$@"; do
  cp "$model" "$scratch/model.pml" || exit 1
  grep -q '^ \* holds:' "$model" || { echo "$model lists no search"; exit 1; }
  while IFS=: read -r expected macros; do
    # shellcheck disable=SC2086  # a list
    result=$(search $macros)
    echo "$(basename "$model")$macros: $result, $(awk '/states, stored/ { print $1 }' "$scratch/out") states"
    [ "$result" = "${expected% slowly}" ] || { cat "$scratch/out"; echo "FAILED: expected: $expected"; status=1; }
  done < <(sed -nE "s/^ \* (($kinds):)/\1/p" "$model")
done
exit $status
