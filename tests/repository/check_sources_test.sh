#!/bin/bash
# Tests that check_sources.sh reports a forgotten file, a forgotten layer, and a layer in two parts.
set -euo pipefail
check=$(cd "$(dirname "$0")" && pwd)/check_sources.sh
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cd "$scratch"
mkdir -p include/tenure/impl src/base src/loop

expect_report() {
  if said=$("$check" .) || [[ $said != *"$1"* ]]; then echo "'$1' is not reported: $said"; exit 1; fi
}
touch src/base/text.cc src/loop/clock.cc
echo '#include "text.cc"' >src/base/base_sources.inc
echo '#include "base/base_sources.inc"' >include/tenure/impl/core.h
expect_report 'src/loop/clock.cc is in no part'
echo '#include "clock.cc"' >src/loop/loop_sources.inc
expect_report 'src/loop/clock.cc is in no part'
echo '#include "loop/loop_sources.inc"' >>include/tenure/impl/core.h
"$check" .
cp include/tenure/impl/{core,cluster}.h
expect_report 'src/base/text.cc is listed twice'
