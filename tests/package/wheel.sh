#!/bin/bash
# Tests the files of src/packaging/python/build.sh.
set -euo pipefail
cd "$(dirname "$0")/../.."
scratch=$(mktemp -d) tools=$PWD/build/wheel/tools
trap 'rm -rf "$scratch"' EXIT
unset LD_LIBRARY_PATH
export LACKS=sqlmodel PIP_NO_INDEX=1 PIP_QUIET=1 PIP_ROOT_USER_ACTION=ignore PYTHONPATH=$PWD/tests/support
install_wheel=$(tests/manual/block.sh pip_install_wheel)

create=(micromamba create -y -q -c conda-forge pip fastapi-core uvicorn django sqlalchemy gevent eventlet)
"${create[@]}" python=3.10 celery -p "$scratch/3.10"
"${create[@]}" python=3.14 -p "$scratch/3.14"
echo "$scratch/3.10/lib/python3.10/site-packages" >"$scratch/3.14/lib/python3.14/site-packages/celery.pth"  # Celery is pure Python
for version in 3.14 3.10; do
  PATH=$scratch/$version/bin:$PATH bash -c "$install_wheel"
  for test in tests/python/*_test.py; do PROGRAMS=$scratch/$version/bin "$scratch/$version/bin/python" -B "$test"; done
done

# The archive runs in a root that has only glibc 2.28.
root=$scratch/root
mkdir -p "$root/lib64"
tar -xf build/dist/*manylinux*.tar.gz -C "$root" --strip-components=1
cp "$tools"/x86_64-conda-linux-gnu/sysroot/lib64/{ld-linux-x86-64,libc,libm,libdl,libpthread,libresolv,librt}.so.? "$root/lib64"
tests/manual/block.sh c_take_lock >"$scratch/app.c"
# shellcheck disable=SC2046
"$tools/bin/x86_64-conda-linux-gnu-gcc" "$scratch/app.c" $(PKG_CONFIG_PATH=$root/lib/pkgconfig pkg-config --cflags --libs tenure-c) -o "$root/bin/app"
in_root=(unshare --map-root-user --root="$root" /lib64/ld-linux-x86-64.so.2 --library-path /lib:/lib64)
"${in_root[@]}" /bin/tenure --version
TENURE_CLUSTER=memory: "${in_root[@]}" /bin/app
ls "$root"/licenses/{LICENSE,libopenssl*/LICENSE.txt} >/dev/null
echo "The wheel and the archive work"
