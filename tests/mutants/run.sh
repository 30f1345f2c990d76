#!/bin/bash
# Applies the mutations, one at a time, and checks that the tests catch each. Works on a copy of the tree, in build/mutants.
#
#   tests/mutants/run.sh                 all mutants
#   tests/mutants/run.sh NAME...         the mutants whose names contain NAME
#   tests/mutants/run.sh --list          only prints the names of the chosen mutants
#
# A patch begins with lines that describe the bug and name the tests that must catch it:
#   # C1: an entry of an older term is committed by counting copies
#   # test: BINARY FILTER      a GoogleTest binary and a filter, which must fail (may be repeated)
#   # seeds: N                 tenure_sim must find a violation among its first N seeds
#   # first seed: S            those seeds begin at S instead of 1
#   # scenario: NAME           they are seeds of `tenure_sim --NAME`
# These tests must pass without the patch. A patch fails if it does not apply, does not build, or is missed by one of
# its tests. The last line is "N passed, N failed, N skipped".
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
root=$PWD

list= chosen=()
while [ $# -gt 0 ]; do
  case $1 in
    --list) list=1 ;;
    --help|-h) sed -n '2,15s/^# \{0,1\}//p' tests/mutants/run.sh; exit 0 ;;
    -*) echo "tests/mutants/run.sh: unknown option '$1'; see --help" >&2; exit 64 ;;
    *) chosen+=("$1") ;;
  esac
  shift
done

all=(tests/mutants/*.patch)
patches=()
if [ ${#chosen[@]} -gt 0 ]; then
  for name in "${chosen[@]}"; do
    for patch in "${all[@]}"; do [[ $patch != *"$name"* ]] || patches+=("$patch"); done
  done
else
  patches=("${all[@]}")
fi
[ ${#patches[@]} -gt 0 ] || { echo "tests/mutants/run.sh: no such mutant; see --list" >&2; exit 64; }
[ -z "$list" ] || { basename -s .patch "${patches[@]}"; exit 0; }

work=$root/build/mutants
tree=$work/tree
log=$work/log
mkdir -p "$tree" && find "$tree" -mindepth 1 -maxdepth 1 ! -name build -exec rm -rf {} + &&
  tar --exclude=./build --exclude=./.git -cf - . | tar -C "$tree" -xf - || exit 1
# An earlier run may have left objects of patched files, so these files are compiled again.
sed -n 's|^+++ b/||p' tests/mutants/*.patch | sort -u | (cd "$tree" && xargs touch -c)
export CCACHE_BASEDIR=$tree CCACHE_NOHASHDIR=1

head_of() { sed -n '/^diff /q;s/^# //p' "$1"; }
tests_of() { head_of "$1" | sed -n 's/^test: //p'; }
seeds_of() { head_of "$1" | sed -n 's/^seeds: //p'; }
targets_of() {
  tests_of "$1" | cut -d' ' -f1
  [ -z "$(seeds_of "$1")" ] || echo tenure_sim
}
# ccache has most objects of `release` already, and the simulator needs its speed. But `quick` compiles a patched layer
# several times faster, which pays for another build if there are many patches.
preset_of() { [ ${#patches[@]} -gt 8 ] && [ -z "$(seeds_of "$1")" ] && echo quick || echo release; }
make() { sort -u | xargs cmake --build "$build" --target >"$log" 2>&1; }
TIMEFORMAT='%U %S'
# Runs a command with its output in $log. Sets $status to its exit status and $cpu to its CPU seconds. The command may
# take five minutes, and one more second for each seed of $budget.
measure() {
  { time timeout $((300 + ${budget:-0})) "$@" >"$log" 2>&1 </dev/null; } 2>"$work/time"
  status=$?
  cpu=$(awk 'END {printf "%.1f", $1 + $2}' "$work/time")
}

# Without any patch, the named tests must pass.
passed=0 failed=0
for preset in quick release; do
  build=$tree/build/$preset these=()
  for patch in "${patches[@]}"; do [ "$(preset_of "$patch")" != $preset ] || these+=("$patch"); done
  [ ${#these[@]} -gt 0 ] || continue
  targets=$(for patch in "${these[@]}"; do targets_of "$patch"; done | sort -u)
  (cd "$tree" && cmake --preset $preset) >"$log" 2>&1 && make <<<"$targets" ||
    { tail -n 40 "$log"; echo "0 passed, 1 failed, 0 skipped"; exit 1; }
  [ ! -x "$build/bin/tenure_sim" ] || cp "$build/bin/tenure_sim" "$work/sim_without"
  while read -r binary filter; do
    [ -n "$binary" ] || continue
    measure "$build/bin/$binary" --gtest_filter="$filter"
    if [ "$status" != 0 ] || ! grep -q '^\[  PASSED  \] [1-9]' "$log"; then
      echo "without any patch, $binary --gtest_filter=$filter does not pass"
      failed=$((failed + 1))
    fi
  done < <(for patch in "${these[@]}"; do tests_of "$patch"; done | sort -u)
done

for patch in "${patches[@]}"; do
  name=$(basename "$patch" .patch) build=$tree/build/$(preset_of "$patch")
  by=() budget= seed= seconds= problem=
  if ! (cd "$tree" && patch -p1 --fuzz=0 --no-backup-if-mismatch -s <"$root/$patch") >"$log" 2>&1; then
    problem="does not apply"
  elif ! targets_of "$patch" | make; then
    problem="does not build"
  fi
  if [ -z "$problem" ]; then
    while read -r binary filter; do
      [ -n "$binary" ] || continue
      measure "$build/bin/$binary" --gtest_filter="$filter"
      if grep -q '^\[  FAILED  \]' "$log" || [ "$status" -gt 128 ]; then
        by+=("$binary ($cpu s)")
      else
        problem="missed by $binary --gtest_filter=$filter"
      fi
    done < <(tests_of "$patch")
    budget=$(seeds_of "$patch")
    if [ -n "$budget" ]; then
      first=$(head_of "$patch" | sed -n 's/^first seed: //p')
      scenario=$(head_of "$patch" | sed -n 's/^scenario: //p')
      measure "$build/bin/tenure_sim" ${scenario:+"--$scenario"} --first-seed="${first:-1}" --count="$budget"
      seed=$(sed -n 's/^seed \([0-9]*\) \(violates after\|VIOLATED at\) .*/\1/p' "$log")
      # If an assertion ended the simulator, its last line names the seed.
      [ "$status" -le 128 ] || seed=$(sed -n 's/.*--seed=\([0-9]*\)$/\1/p' "$log" | tail -n 1)
      seconds=$cpu
      if [ "$status" = 0 ] || [ "$status" = 124 ] || [ -z "$seed" ]; then
        problem="${problem:+$problem; }missed by $budget seeds (status $status, $cpu s)"
      elif ! timeout 60 "$work/sim_without" ${scenario:+"--$scenario"} --seed="$seed" >/dev/null 2>&1; then
        problem="${problem:+$problem; }seed $seed also fails without the patch"
      fi
      sed -n 's/^seed [0-9]* \(violates after\|VIOLATED at\) [^:]*: /    /p' "$log" | cut -c1-160
    fi
  fi
  # Copies the files back, because a reversed patch may match at another place.
  while read -r file; do cp "$root/$file" "$tree/$file"; done < <(sed -n 's|^+++ b/||p' "$patch")
  if [ -n "$problem" ]; then
    failed=$((failed + 1))
    echo "MISSED  $name: $problem"
    [ "$problem" != "does not apply" ] && [ "$problem" != "does not build" ] || tail -n 15 "$log"
  else
    passed=$((passed + 1))
    echo "caught  $name: ${by[*]}${seed:+${by:+ and }at seed $seed, $seconds s}"
  fi
done

echo "$passed passed, $failed failed, 0 skipped"
[ "$failed" = 0 ]
