#!/bin/bash
# Builds the `tenure` program of the last release, unless it has done so before. Prints the program's path.
#
#   tests/process/releases/build.sh COMMIT
set -euo pipefail
cd "$(dirname "$0")/../../.."
commit=${1:?a commit is missing}
program=$PWD/build/releases/$commit/tenure
# After an upgrade of the system's libraries, the program may no longer start.
if ! "$program" --version >/dev/null 2>&1; then
  tree=$(mktemp -d)
  trap 'rm -rf "$tree"' EXIT
  git archive "$commit" | tar -x -C "$tree" ||
    { echo "The history of this clone does not reach $commit; run git fetch --unshallow" >&2; exit 1; }
  { cmake -S "$tree" --preset trial -DTENURE_BUILD_{ETCD,K8S}=ON -DTENURE_BUILD_EXAMPLES=OFF &&
    cmake --build "$tree/build/trial" --target tenure_program; } >"$tree/log" 2>&1 ||
    { tail -n 40 "$tree/log" >&2; exit 1; }
  install -D "$tree/build/trial/bin/tenure" "$program"
fi
echo "$program"
