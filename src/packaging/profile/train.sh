#!/bin/bash
# Records a profile for a build directory that CMake has configured with GCC. Its next build then optimises with that profile.
# Run this again after the sources have changed.
#
#   src/packaging/profile/train.sh DIRECTORY
set -euo pipefail
if [ $# != 1 ] || [ ! -e "$1/CMakeCache.txt" ]; then
  echo "usage: $0 DIRECTORY, after \`cmake --preset profiled\` or another command that has configured it" >&2
  exit 64
fi
build=$1
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

cmake "$build" -DTENURE_PROFILE=generate --log-level=WARNING
cmake --build "$build" --target tenure_training_program
find "$build" -name '*.gcda' -delete
"$build/bin/tenure_training" "$scratch"
cmake "$build" -DTENURE_PROFILE=use --log-level=WARNING
