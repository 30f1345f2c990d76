#!/bin/bash
# Checks that every patch in tests/mutants still applies. Only the weekly run builds them, so it would notice late.
#
#   tests/repository/check_mutants.sh [TREE]
set -uo pipefail
tree=$(cd "${1:-$(dirname "$0")/../..}" && pwd) || exit 1
failed=0
for patch in "$tree"/tests/mutants/*.patch; do
  # A dry run of the command in tests/mutants/run.sh.
  if ! said=$(cd "$tree" && patch -p1 --fuzz=0 --dry-run --force <"$patch" 2>&1); then
    echo "${patch#"$tree"/} does not apply:"
    sed 's/^/    /' <<<"$said"
    failed=1
  fi
done
exit "$failed"
