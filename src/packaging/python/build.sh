#!/bin/bash
# Makes three files in build/dist: a wheel that needs only glibc 2.28, an archive of the same library and program for C, C++17 and
# shells, and a source distribution. It runs on Debian for x86-64, and needs micromamba.
#
# Delete build/wheel to get the newest versions of the bundled libraries.
set -euo pipefail
cd "$(dirname "$0")/../../.."
package=$PWD/src/packaging/python scratch=$PWD/build/wheel dist=$PWD/build/dist
tools=$scratch/tools libraries=$scratch/libraries
platform=manylinux_2_28_x86_64
bundled=(libabseil-static libnghttp2-static libopenssl-static libevent libzlib cli11 nlohmann_json)
command -v micromamba >/dev/null || { echo "$0: install micromamba" >&2; exit 69; }

[ -e "$tools/bin/wheel" ] || micromamba create -y -q -c conda-forge -p "$tools" 'gxx_linux-64>=16' sysroot_linux-64=2.28 \
  'cmake>=4.4' ninja python python-build scikit-build-core auditwheel patchelf wheel
export PATH=$tools/bin:$PATH CC=x86_64-conda-linux-gnu-gcc CXX=x86_64-conda-linux-gnu-g++ CMAKE_GENERATOR=Ninja
export CXXFLAGS=-ffile-prefix-map=$scratch/stage/sdist/source/= LDFLAGS="-static-libgcc -pthread -Wl,--exclude-libs,ALL"

get_libraries() (
  # OpenSSL reads its settings below its prefix, so only root may own that. SQLite's builds from number 100 on need no ICU.
  micromamba create -y -q -c conda-forge -p "$libraries" --relocate-prefix /opt/tenure "${bundled[@]}" libcurl 'libsqlite[build_number=">=100"]'
  # conda-forge's prometheus-cpp needs a shared libstdc++, so this builds Debian's source.
  mkdir -p "$libraries/prometheus/lists/partial"
  cd "$libraries/prometheus"
  mirror=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' | grep '/debian/$' | sed -n 1p)
  echo "deb-src [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror bookworm main" >sources.list
  apt=(apt-get -qq -o "Dir::Etc::SourceList=$PWD/sources.list" -o Dir::Etc::SourceParts=- -o "Dir::State::Lists=$PWD/lists" -o "Dir::Cache=$PWD")
  "${apt[@]}" update
  "${apt[@]}" source --download-only prometheus-cpp
  tar -xf ./*.orig.tar.* --strip-components=1
  CXXFLAGS+=" -include cstdint" cmake -B build -DENABLE_{PULL,PUSH,COMPRESSION,TESTING}=OFF -DCMAKE_BUILD_TYPE=Release \
    -DCMAKE_INSTALL_PREFIX="$libraries" -DCMAKE_INSTALL_LIBDIR=lib
  cmake --build build --target install
)
[ -e "$libraries/lib/libprometheus-cpp-core.a" ] || get_libraries

copy_licenses() {  # DIRECTORY
  for name in "${bundled[@]}"; do
    unpacked=$(sed -n 's/.*"extracted_package_dir": "\(.*\)".*/\1/p' "$libraries/conda-meta/$name"-[0-9]*.json)
    cp -r "$unpacked/info/licenses" "$1/$(basename "${unpacked%-*}")"
  done
  install -D -m 644 -t "$1/prometheus-cpp" "$libraries/prometheus/LICENSE"
  install -D -m 644 -t "$1/libstdc++" "$tools/share/licenses/libstdc++"/* /usr/share/common-licenses/GPL-3
  echo "SQLite is in the public domain: https://sqlite.org/copyright.html" >"$1/sqlite"
}

rm -rf "$dist" "$scratch"/{stage,build}
mkdir -p "$dist" "$scratch/stage/sdist"
cd "$scratch/stage"
python -m build --no-isolation --sdist --outdir "$dist" "$package"
# The wheel comes from the source distribution, which shows that this is complete.
tar -xf "$dist"/*.tar.gz -C sdist --strip-components=1
settings=("CMAKE_PREFIX_PATH=$libraries" "CMAKE_IGNORE_PREFIX_PATH=/;/usr" "NGHTTP2_LIBRARY=$libraries/lib/libnghttp2.a"
  OPENSSL_USE_STATIC_LIBS=ON CMAKE_INSTALL_LIBDIR=lib TENURE_BUILD_SYSTEMD=OFF TENURE_BUILD_{HTTP,K8S,PROMETHEUS}"=ON")
cmake -S sdist -B "$scratch/build" -DCMAKE_BUILD_TYPE=Release "${settings[@]/#/-D}"
"$package/../profile/train.sh" "$scratch/build"
python -m build --no-isolation --wheel --outdir plain sdist -C"build-dir=$scratch/build" "${settings[@]/#/-Ccmake.define.}" \
  -Ccmake.define.TENURE_PROFILE=use
# The compiler adds its own prefix to each search path, where auditwheel would find other builds of the libraries.
wheel unpack --dest plain plain/*.whl
patchelf --remove-rpath plain/*/_tenure_native/{tenure,libtenure_c.so.1}
wheel pack --dest-dir plain plain/*/
LD_LIBRARY_PATH=$libraries/lib auditwheel repair --plat $platform --only-plat --strip --wheel-dir repaired plain/*.whl
wheel unpack repaired/*.whl
unpacked_wheel=$(echo tenure-*)
copy_licenses "$unpacked_wheel"/*.dist-info/licenses
wheel pack --dest-dir "$dist" "$unpacked_wheel"

# Both files look for their libraries in ../tenure.libs.
archive=$unpacked_wheel-$platform
for component in program c_library c_development; do cmake --install "$scratch/build" --prefix "$archive" --component $component; done
cp "$unpacked_wheel/_tenure_native/tenure" "$archive/bin"
cp "$unpacked_wheel/_tenure_native/libtenure_c.so.1" "$archive/lib"
cp -r "$unpacked_wheel"/{tenure.libs,*.dist-info/licenses} "$archive"
tar -czf "$dist/$archive.tar.gz" --owner=0 --group=0 "$archive"
ls -l "$dist"
