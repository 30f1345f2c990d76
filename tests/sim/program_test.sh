#!/bin/bash
# Tests the simulator's program. sim_test repeats seeds only within one process, whose id and addresses stay the same.
#
#   tests/sim/program_test.sh PROGRAM
"$1" 2>/dev/null
[ $? = 64 ] || { echo "it does not ask which seeds to run"; exit 1; }
for seed in 1 2 6 8; do
  first=$("$1" --seed=$seed | grep '^trace hash') || exit 1
  "$1" --seed=$seed | grep -xF "$first" || { echo "seed $seed has another trace in another process"; exit 1; }
done
