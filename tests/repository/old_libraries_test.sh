#!/bin/bash
# Checks that the build refuses an Abseil, an OpenSSL and an SQLite that are too old.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
build=$(mktemp -d)
trap 'rm -rf "$build"' EXIT

off=()
for part in GRPC SQLITE BENCH EXAMPLES PROGRAM; do off+=("-DTENURE_BUILD_$part=OFF"); done
refused() {  # MESSAGE ARGUMENT...
  if cmake -S "$root" -B "$build/refused" -DTENURE_BUILD_TESTS=OFF "${off[@]}" "${@:2}" >"$build/log" 2>&1; then
    echo "the build accepts ${*:2}"
    exit 1
  fi
  grep "$1" "$build/log" || { cat "$build/log"; exit 1; }
  rm -r "$build/refused"
}
echo "Configuring with each old library"
mkdir -p "$build/old/openssl"
echo 'add_library(absl::status INTERFACE IMPORTED)' >"$build/old/abslConfig.cmake"
refused "needs Abseil 20220623" "-Dabsl_DIR=$build/old"
echo '# define OPENSSL_VERSION_NUMBER  0x1010117fL' >"$build/old/openssl/opensslv.h"
refused "need OpenSSL 3.0" "-DOPENSSL_INCLUDE_DIR=$build/old"
echo '#define SQLITE_VERSION        "3.34.0"' >"$build/old/sqlite3.h"
refused "needs SQLite 3.37" -DTENURE_BUILD_SQLITE=ON "-DSQLite3_INCLUDE_DIR=$build/old"
