#!/bin/bash
# Runs a fixed set of the simulator's seeds on two cores, so that only a change of the code can make it fail.
set -euo pipefail
cd "$(dirname "$0")/../.."
tests/build.sh release tenure_sim
printf '%s\n' {--count=350,'--count=200 --'{succession,kept},'--count=100 --links'}' --first-seed='{1,351} '--count=50 --first-seed='{10001,10051} |
  xargs -L 1 -P 2 timeout 20m build/release/bin/tenure_sim
