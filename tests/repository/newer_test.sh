#!/bin/bash
# gRPC and protobuf that are newer than the installed ones, as far as stand-ins (newer/) can show them.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
newer=$root/tests/repository/newer
build=$(mktemp -d)
trap 'rm -rf "$build"' EXIT

echo "what gRPC and Abseil declare"
"${CXX:-c++}" -std=c++20 -fsyntax-only -Wall -Werror -I"$newer/include" -I"$root/include" \
  "$root/src/transport/grpc/process.cc"

echo "how CMake finds protobuf"
off=()
for part in GRPC SQLITE BENCH EXAMPLES PROGRAM; do off+=("-DTENURE_BUILD_$part=OFF"); done
cmake -S "$root" -B "$build" "${off[@]}" "-DProtobuf_DIR=$newer/protobuf" >"$build/log" ||
  { cat "$build/log"; exit 1; }
grep "protobuf's own configuration was used" "$build/log"
