# shellcheck shell=bash disable=SC2034,SC2154
# Helpers for the package tests. Set `build` and `scratch` before sourcing this file.
fail() { echo "FAILED: $*"; exit 1; }
quietly() {
  "$@" >"$scratch/log" 2>&1 || { cat "$scratch/log"; fail "$*"; }
}
setting() { sed -n "s/^$1:[A-Z]*=//p" "$build/CMakeCache.txt"; }
# Consumer projects get none of Tenure's flags or include directories. They share only ccache, mold and the compiler.
compiler=$(setting CMAKE_CXX_COMPILER)
grpc=$(setting TENURE_BUILD_GRPC)
http2=$(setting TENURE_BUILD_HTTP2)
etcd=$(setting TENURE_BUILD_ETCD)
sqlite=$(setting TENURE_BUILD_SQLITE)
prometheus=$(setting TENURE_BUILD_PROMETHEUS)
launcher=$(command -v ccache || true)
fast_link=$(! command -v mold >/dev/null || echo -fuse-ld=mold)

# Fails if a program loads a library or uses a symbol of gRPC, protobuf, SQLite or prometheus-cpp.
no_grpc() {
  # `grep -q` would exit early, and readelf would then fail with a broken pipe.
  readelf -d "$1" | grep NEEDED >/dev/null || fail "$1: readelf finds no dynamic section"
  if ldd "$1" | grep -iE 'libgrpc|libgpr|protobuf|sqlite|prometheus'; then
    fail "$1 links the libraries above, which it must not need"
  fi
  if nm -C "$1" | grep -E '(^|[^a-z_:])(google::protobuf|grpc|grpc_core|grpc_event_engine|sqlite3)(::|_)'; then
    fail "$1 uses the symbols above, which it must not need"
  fi
}

# Like no_grpc, but also fails for the libraries of tenure::http2.
core_only() {
  no_grpc "$1"
  if ldd "$1" | grep -iE 'nghttp2|libssl'; then
    fail "$1 links the libraries above, which tenure::tenure must not need"
  fi
}
