#!/bin/bash
# Runs a fixed set of the simulator's seeds on two cores, so that only a change of the code can make it fail.
#
#   tests/sim/run.sh [PRESET [PERCENT]]     by default the preset `release`, and all of those seeds
set -euo pipefail
cd "$(dirname "$0")/../.."
preset=${1:-release} percent=${2:-100}
seeds() { echo "--count=$(($1 * percent / 100))" "${@:2}"; }

tests/build.sh "$preset" -DTENURE_BUILD_TESTS=ON tenure_sim
{
  for first in 1 351; do seeds 350 --first-seed=$first; done
  for first in 1 351; do seeds 200 --first-seed=$first --succession; done
  for first in 1 351; do seeds 200 --first-seed=$first --kept; done
  for first in 1 351; do seeds 100 --first-seed=$first --links; done
  for first in 1 351; do seeds 100 --first-seed=$first --churn; done
  for first in 10001 10051 20001 20051; do seeds 50 --first-seed=$first; done
  for first in 30001 30101 40001 40101; do seeds 100 --first-seed=$first; done
} | xargs -L 1 -P 2 timeout 20m "build/$preset/bin/tenure_sim"
