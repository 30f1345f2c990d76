#!/bin/sh
# Installs GCC 16 and CMake 4.4 from conda-forge into /opt/tenure-toolchain, and makes them this machine's defaults. It is for a
# Debian that lacks them, such as a container. It needs root, and micromamba (https://mamba.readthedocs.io).
#
#   tests/toolchain.sh
#
# It adds commands to /usr/local/bin. All programs of this machine then load the C++ standard library of GCC 16.
set -eu
prefix=/opt/tenure-toolchain
fail() { echo "tests/toolchain.sh: $1" >&2; exit 69; }
[ "$(id -u)" = 0 ] || fail "run it as root, because it writes to /opt, /usr/local/bin and /etc/ld.so.conf.d"
command -v micromamba >/dev/null || fail "install micromamba first: https://mamba.readthedocs.io"

machine=$(uname -m)
case $machine in
  x86_64) platform=linux-64 ;;
  aarch64) platform=linux-aarch64 ;;
  *) fail "it knows no GCC 16 for $machine" ;;
esac

apt-get -qq update
DEBIAN_FRONTEND=noninteractive apt-get -qq install -y --no-install-recommends binutils ca-certificates libc6-dev >/dev/null
micromamba create -y -q -c conda-forge -p $prefix/cmake cmake=4.4 >/dev/null
# The dependencies would bring another glibc, with which Debian's libraries do not link.
micromamba create -y -q -c conda-forge -p $prefix/gcc --no-deps "gcc_impl_$platform=16" "gxx_impl_$platform=16" \
  "libgcc-devel_$platform=16" "libstdcxx-devel_$platform=16" libgcc=16 libstdcxx=16 libsanitizer=16 \
  "binutils_impl_$platform" "ld_impl_$platform" >/dev/null

# This GCC searches Debian's directories, such as /usr/lib/x86_64-linux-gnu, only if its specs name them. The new file also
# replaces specs that put this prefix into the run-time search path of each program.
driver=$prefix/gcc/bin/$machine-conda-linux-gnu
specs=$(dirname "$("$driver-gcc" -print-libgcc-file-name)")/specs
{ "$driver-gcc" -dumpspecs; printf '*multilib:\n.:../lib:%s-linux-gnu ;\n\n' "$machine"; } >"$specs.new"
mv "$specs.new" "$specs"

for name in cc c++ gcc g++; do
  printf '#!/bin/sh\nexec %s --sysroot=/ "$@"\n' "$driver-$name" | install -m 755 /dev/stdin "/usr/local/bin/$name"
done
ln -sf $prefix/cmake/bin/cmake $prefix/cmake/bin/cpack $prefix/cmake/bin/ctest /usr/local/bin
echo $prefix/gcc/lib >/etc/ld.so.conf.d/00-tenure-toolchain.conf
ldconfig
