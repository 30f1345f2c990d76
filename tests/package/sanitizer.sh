#!/bin/bash
# Follows the recipe for the thread sanitizer in src/cmake/README.md. A correct program must get no report, and each
# race of a user must get one.
set -euo pipefail
cd "$(dirname "$0")/../.."
recipe=$(tests/manual/block.sh build_with_thread_sanitizer)
eval "$recipe" >/dev/null

program=build/sanitized/threads
# shellcheck disable=SC2046
c++ -std=c++20 -fsanitize=thread -g1 tests/package/consumer/threads.cc $(pkg-config --cflags --libs tenure-replica) -o $program
data=$(mktemp -d)
trap 'rm -rf "$data"' EXIT
host=127.$((RANDOM % 250 + 1)).$((RANDOM % 250)).1
for cluster in memory: "a=$host:17401,b=$host:17402,c=$host:17403"; do
  TENURE_CLUSTER=$cluster $program "$data" none
done
for race in counter status callback; do
  grep -q 'ThreadSanitizer: data race' <(TENURE_CLUSTER=memory: $program "$data" $race 2>&1) ||
    { echo "the race '$race' is hidden"; exit 1; }
done
echo "The recipe for the thread sanitizer works"
