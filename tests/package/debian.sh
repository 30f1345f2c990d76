#!/bin/bash
# Makes the Debian packages of a build and unpacks them into an empty directory. Then builds and runs a program that
# uses only those packages. service.sh tests the package `tenure` further.
#
#   tests/package/debian.sh [BUILD_DIR]        default: build/release
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
build=${1:-$here/../../build/release}
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
. "$here/common.sh"

ln -s "$(realpath "$build")" "$scratch/built"
command=$("$here/../manual/block.sh" install_debian_packages |
  sed -n '/^cpack /{s|build/profiled|built|;s|-B build|-B packages|p}')
(cd "$scratch" && quietly sh -c "${command:?the manual has no such command}")
for package in "$scratch"/packages/*.deb; do
  dpkg-deb -W --showformat='${Package} ${Version}, needs ${Depends}\n' "$package"
  dpkg-deb -x "$package" "$scratch/root"
done
quietly cmake -S "$here/consumer" -B "$scratch/core" -G Ninja "-DCMAKE_PREFIX_PATH=$scratch/root/usr" \
  "-DCMAKE_CXX_COMPILER=$compiler" "-DCMAKE_CXX_COMPILER_LAUNCHER=$launcher" \
  "-DCMAKE_EXE_LINKER_FLAGS=$fast_link"
quietly cmake --build "$scratch/core"
"$scratch/core/core"
if [ "$grpc" = ON ]; then
  dpkg-deb --field "$scratch"/packages/libtenure-dev_*.deb Depends | grep protobuf-compiler-grpc >/dev/null ||
    fail "find_package(gRPC) needs a package that libtenure-dev does not depend on"
  quietly "$scratch/root/usr/bin/tenure" --version
  "$here/service.sh" "$scratch"/packages/tenure_*.deb
fi
if [ -e "$scratch/root/usr/lib/python3" ]; then
  for name in libtenure-c1 libtenure-c1-system-openssl; do
    dpkg-deb -x "$scratch/packages/${name}"_*.deb "$scratch/$name"
    library=$(find "$scratch/$name" -name libtenure_c.so.1)
    [ "$(ldd "$library" | grep -c libssl)" = "$(grep -c system <<<"$name")" ] || fail "$name has the wrong OpenSSL"
    LD_LIBRARY_PATH=$(dirname "$library") PYTHONPATH=$scratch/root/usr/lib/python3/dist-packages \
      quietly /usr/bin/python3 -Bc 'import tenure; tenure.open("memory:").lock("x").acquire().unlock()'
  done
fi
echo "The packages work"
