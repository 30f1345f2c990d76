#!/bin/bash
# Checks the build against newer versions of gRPC and protobuf, which the stubs in newer/ imitate.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
newer=$root/tests/repository/newer
build=$(mktemp -d)
trap 'rm -rf "$build"' EXIT

echo "Compiling with the headers of newer gRPC and Abseil"
"${CXX:-c++}" -std=c++20 -fsyntax-only -Wall -Werror -I"$newer/include" -I"$root/include" \
  "$root/src/transport/grpc/process.cc"

echo "Configuring with a newer protobuf"
off=()
for part in GRPC SQLITE BENCH EXAMPLES PROGRAM; do off+=("-DTENURE_BUILD_$part=OFF"); done
cmake -S "$root" -B "$build" "${off[@]}" "-DProtobuf_DIR=$newer/protobuf" >"$build/log" ||
  { cat "$build/log"; exit 1; }
grep "protobuf's own configuration was used" "$build/log"
