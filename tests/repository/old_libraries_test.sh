#!/bin/bash
# Checks that the build refuses each library that is too old, and accepts its least version.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

refused() {  # MESSAGE COMMAND...
  if "${@:2}" >"$scratch/log" 2>&1; then
    echo "the build accepts ${*:2}"
    exit 1
  fi
  grep "$1" "$scratch/log" || { cat "$scratch/log"; exit 1; }
}

echo "Configuring with old libraries"
configure() {
  rm -rf "$scratch/build"
  cmake -S "$root" -B "$scratch/build" -DTENURE_BUILD_{TESTS,GRPC,SQLITE,BENCH,EXAMPLES,PROGRAM}=OFF "$@"
}
mkdir -p "$scratch"/old/{openssl,nghttp2,curl,event2}
echo 'add_library(absl::status INTERFACE IMPORTED)' >"$scratch/old/abslConfig.cmake"
refused "needs Abseil 20220623" configure "-Dabsl_DIR=$scratch/old"
echo '# define OPENSSL_VERSION_NUMBER  0x1010117fL' >"$scratch/old/openssl/opensslv.h"
refused "needs OpenSSL 3.0" configure "-DOPENSSL_INCLUDE_DIR=$scratch/old"
echo '#define SQLITE_VERSION        "3.34.0"' >"$scratch/old/sqlite3.h"
refused "needs SQLite 3.37" configure -DTENURE_BUILD_SQLITE=ON "-DSQLite3_INCLUDE_DIR=$scratch/old"
echo '#define NGHTTP2_VERSION "1.33.0"' >"$scratch/old/nghttp2/nghttp2ver.h"
refused "needs nghttp2 1.39" configure "-DNGHTTP2_INCLUDE_DIR=$scratch/old"
echo '#define LIBCURL_VERSION "7.61.1"' >"$scratch/old/curl/curlver.h"
refused "needs libcurl 7.68" configure "-DTENURE_CURL_INCLUDE_DIR=$scratch/old"
echo '#define EVENT__VERSION "2.1.5-beta"' >"$scratch/old/event2/event-config.h"
refused "needs libevent 2.1.8" configure "-DTENURE_BUILD_HTTP_INCLUDE_DIR=$scratch/old"

echo "Checking the versions that packages report"
mkdir "$scratch/project"
cat >"$scratch/project/CMakeLists.txt" <<END
cmake_minimum_required(VERSION 4.4)
project(versions NONE)
add_library(absl::any_invocable INTERFACE IMPORTED)
include("$root/src/cmake/least_versions.cmake")
END
check() {
  rm -rf "$scratch/build"
  cmake -S "$scratch/project" -B "$scratch/build" -DTENURE_BUILD_{GRPC,PROMETHEUS,PROGRAM}=ON "$@"
}
refused "needs gRPC 1.49" check -DgRPC_VERSION=1.30.2
refused "needs protobuf 3.21" check -DProtobuf_VERSION=3.12.4
refused "needs nlohmann-json 3.9" check -Dnlohmann_json_VERSION=3.7.3
refused "needs CLI11 2.1" check -DCLI11_VERSION=1.9.1
refused "needs prometheus-cpp 1.0" check "-Dprometheus-cpp_INCLUDE_DIR=$scratch/old"
check -DgRPC_VERSION=1.49.0 -DProtobuf_VERSION=3.21.0 -Dnlohmann_json_VERSION=3.9.0 -DCLI11_VERSION=2.1.0
check -DgRPC_VERSION=1.30.2 -DTENURE_BUILD_GRPC=OFF
