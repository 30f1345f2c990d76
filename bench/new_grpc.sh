#!/bin/bash
# Builds `tenure` and `tenure_load` with conda-forge's current gRPC for `bench/run.sh --new-grpc`, and prints their directory.
# It needs micromamba. That gRPC brings its own Abseil, OpenSSL and compiler. Delete build/new-grpc to get a later version.
set -euo pipefail
cd "$(dirname "$0")/.."
out=$PWD/build/new-grpc
[ -x "$out/tools/bin/grpc_cpp_plugin" ] || {
  command -v micromamba >/dev/null ||
    { echo "bench/new_grpc.sh: install micromamba (https://mamba.readthedocs.io)" >&2; exit 69; }
  micromamba create -y -q -p "$out/tools" -c conda-forge gxx_linux-64 pkg-config libgrpc libprotobuf libabseil openssl \
    libnghttp2 libsqlite libevent cli11 nlohmann_json zlib >&2
}

export PATH=$out/tools/bin:$PATH CMAKE_PREFIX_PATH=$out/tools
CXX=$(uname -m)-conda-linux-gnu-g++
export CXX
{ cmake --preset bench -B "$out/build" -DCMAKE_IGNORE_PREFIX_PATH='/;/usr' -DTENURE_BUILD_{C,K8S,PROMETHEUS}"=OFF" &&
    cmake --build "$out/build" --target tenure_program tenure_load_program; } >"$out/log" 2>&1 ||
  { tail -n 30 "$out/log"; echo "bench/new_grpc.sh: the build failed"; exit 1; } >&2
echo "The current gRPC is $(pkg-config --modversion grpc++)" >&2
echo "$out/build/bin"
