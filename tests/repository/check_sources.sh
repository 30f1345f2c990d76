#!/bin/bash
# Checks that the headers in include/tenure/impl bring each source of the library exactly once.
#
#   tests/repository/check_sources.sh [ROOT]
set -euo pipefail
cd "${1:-$(dirname "$0")/../..}/src"

listed() {
  sed -n 's/^#include "\(.*_sources\.inc\)"$/\1/p' ../include/tenure/impl/*.h | while read -r list; do
    sed -n "s|^#include \"\(.*\)\"$|${list%/*}/\1|p" "$list"
  done | xargs realpath --canonicalize-missing --relative-to=.
}
# The program and the packages are no part of the library. Only the target tenure::replica has no_grpc_parts.cc. The HTTP
# server needs a file that CMake generates.
present() { find . -name '*.cc' -printf '%P\n' | grep -vE '^(cli/|monitoring/|packaging/|open/no_grpc_parts\.cc)'; }

diff --unchanged-line-format= \
  --old-line-format=$'src/%l is in no part: add it to its layer\'s *_sources.inc, and that to a header in include/tenure/impl\n' \
  --new-line-format=$'src/%l is listed twice, or does not exist\n' <(present | sort) <(listed | sort)
