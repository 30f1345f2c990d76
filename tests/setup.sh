#!/bin/sh
# Installs the packages that a bare Debian 12 or 13 needs to build and run Tenure. If none is missing, it prints nothing and
# does not use the network. It first checks for GCC 16 and CMake 4.4, which tests/toolchain.sh can install.
#
#   tests/setup.sh [GROUP...]     installs the basic packages, and those of these groups:
#     ci      Clang 22 and its tools, for .ci/run and the presets asan and tsan; PostgreSQL, PgBouncer and web frameworks, for the kit;
#             haproxy and nginx, for the tests of proxies; mandoc, shells, systemd and Meson, for the tests of the packages;
#             Prometheus, for the tests of the metrics; Chromium and Python, for the test of the status page;
#             Redis, for the test of the event consumer; etcd, for the tests of the backend over it;
#             Python's tools, gunicorn, Go, libc++ and BoringSSL, for the tests of the C library; Spin, for the models;
#             Debian's own compilers and CMake, which the C++ API must refuse
#     tools   Kubernetes' servers, Compose, Conan, actionlint, OpenTelemetry, an old libcurl and a current Abseil, which Debian lacks.
#             micromamba installs them from conda-forge into build/tools. Also the etcd of Debian's suite forky, which is only unpacked there
#     postgres  PostgreSQL and its clients for C++. `ci` includes it
#     site    MkDocs and Doxygen, which build the site of the manual. `ci` includes it
#     bench   Redis, etcd, ZooKeeper and PostgreSQL, which the benchmarks measure against. If micromamba is there, also
#             conda-forge's newest Redis, in build/tools
#   tests/setup.sh --trial        installs only what examples/local_cluster.sh needs
set -eu

gcc=$(echo __GNUC__ | ${CXX:-c++} -E -P -x c++ - 2>/dev/null | grep -x '[0-9]*' || echo 0)
cmake=$(cmake --version 2>/dev/null | sed -n 's/^cmake version //p')
if [ "$gcc" -lt 16 ] || ! printf '4.4\n%s\n' "$cmake" | sort -CV; then
  compiler=$(${CXX:-c++} --version 2>/dev/null | sed -n 1p)
  cat >&2 <<END
Tenure needs GCC 16 and CMake 4.4. This machine has:
  ${CXX:-c++}: ${compiler:-not found}
  cmake: ${cmake:-not found}
Put newer ones first in PATH, or name the compiler in CXX. On Debian, tests/toolchain.sh installs both.
END
  exit 69
fi

packages="binutils ninja-build pkg-config mold libabsl-dev libssl-dev libprotobuf-dev protobuf-compiler libgrpc++-dev
  protobuf-compiler-grpc libcli11-dev nlohmann-json3-dev libnghttp2-dev libsqlite3-dev libevent-dev prometheus-cpp-dev"
if [ "$*" != --trial ]; then
  packages="$packages dpkg-dev file git ccache patch procps openssl sqlite3 xz-utils
    libasio-dev libgtest-dev libgmock-dev libbenchmark-dev libhiredis-dev libsystemd-dev libcurl4-openssl-dev"
fi
[ "$*" != --trial ] || shift

site="mkdocs mkdocs-material python3-pymdownx python3-pygments doxygen"
tools= redis=
for group in "$@"; do
  case $group in
    ci) packages="$packages clang-format-22 clang-22 clang-tidy-22 libclang-rt-22-dev lld llvm-22
      util-linux valgrind postgresql libpq-dev haproxy nginx
      mandoc zsh fish bash-completion systemd iproute2 tzdata prometheus curl chromium python3 redis-server
      etcd-server etcd-client meson flake8 mypy python3-pip python3-setuptools python3-wheel python3-venv gunicorn golang-go
      python3-gevent python3-eventlet python3-pytest python3-celery python3-fastapi python3-uvicorn
      python3-django python3-psycopg python3-psycopg2 python3-asyncpg python3-sqlalchemy python3-flask python3-httpx
      pgbouncer libcpp-httplib-dev libpqxx-dev python3-grpcio python3-protobuf python3-wrapt
      clang g++ cmake libc++-dev libc++abi-dev android-libboringssl-dev jq time spin shellcheck mmdebstrap $site" ;;
    postgres) packages="$packages postgresql libpq-dev libpqxx-dev" ;;
    site) packages="$packages $site" ;;
    tools) tools=$(cd "$(dirname "$0")/.." && pwd)/build/tools ;;
    bench) packages="$packages redis-server python3-redis etcd-server zookeeper libzookeeper-mt-dev valgrind
      postgresql libpq-dev pgbouncer python3-psycopg"
      redis=$(cd "$(dirname "$0")/.." && pwd)/build/tools/redis ;;
    *) echo "tests/setup.sh: unknown group '$group'; use ci, tools, postgres, site or bench" >&2; exit 64 ;;
  esac
done

from_conda_forge() {  # DIRECTORY PACKAGE...
  command -v micromamba >/dev/null || { echo "tests/setup.sh: install micromamba, which the group \`tools\` needs" >&2; exit 69; }
  # `micromamba create` refuses a directory that has other files, such as the environments of Python.
  mkdir -p "$1/conda-meta" && micromamba install -y -q -c conda-forge -p "$@" >/dev/null
}
if [ -n "$tools" ]; then
  [ -x "$tools/bin/actionlint" ] || from_conda_forge "$tools" kubernetes-server kubernetes-client etcd conan actionlint
  [ -x "$tools/compose/bin/docker-compose" ] || from_conda_forge "$tools/compose" docker-compose
  [ -e "$tools/old_curl/lib/libcurl.so.4" ] || from_conda_forge "$tools/old_curl" libcurl=7.81
  [ -e "$tools/abseil/include/absl" ] || from_conda_forge "$tools/abseil" libabseil
  # Only its exporters for the network need the other libraries, which would clash with Debian's.
  [ -e "$tools/opentelemetry/lib/libopentelemetry_trace.so" ] ||
    from_conda_forge "$tools/opentelemetry" --no-deps libopentelemetry-cpp libopentelemetry-cpp-headers
fi
if [ -n "$redis" ] && [ ! -x "$redis/bin/redis-server" ] && command -v micromamba >/dev/null; then
  from_conda_forge "$redis" redis-server
fi

if ! command -v dpkg-query >/dev/null 2>&1; then
  echo "tests/setup.sh: this is not Debian; assuming that these packages are installed: $packages" >&2
  exit 0
fi

# Uses this machine's mirror and keys, but lists of its own. So the machine's packages stay as they are.
unpack_newest_etcd() (
  scratch=$(mktemp -d)
  trap 'rm -rf "$scratch"' EXIT
  cd "$scratch" && mkdir -p lists/partial || exit
  mirror=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' | grep -m 1 '/debian/$') || exit
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror forky main" >sources.list
  for step in update "download etcd-server"; do
    # shellcheck disable=SC2086
    apt-get -qq -o Dir::Etc::SourceList="$scratch/sources.list" -o Dir::Etc::SourceParts=- -o Dir::State::Lists="$scratch/lists" \
      -o Dir::Cache="$scratch" -o Acquire::Languages=none $step || exit
  done
  dpkg -x etcd-server_*.deb unpacked && unpacked/usr/bin/etcd --version && mkdir -p "$tools" && mv unpacked "$tools/etcd"
)
if [ -n "$tools" ] && [ ! -x "$tools/etcd/usr/bin/etcd" ]; then
  unpack_newest_etcd >/dev/null </dev/null || { echo "tests/setup.sh: could not get a newer etcd" >&2; exit 69; }
fi

# Lists all installed packages with one query. Provided names count too: on newer Debians, pkgconf provides pkg-config.
installed=$(dpkg-query -W -f '${db:Status-Status} ${Package}\n${db:Status-Status} ${Provides}\n' |
  sed -n 's/^installed //p' | tr -d ',' | tr ' ' '\n' | sort -u)
missing=
for package in $packages; do
  printf '%s\n' "$installed" | grep -qxF "$package" || missing="$missing $package"
done
[ -n "$missing" ] || exit 0

root=
if [ "$(id -u)" != 0 ]; then
  if ! command -v sudo >/dev/null 2>&1; then
    echo "tests/setup.sh: these packages are missing, and there is no sudo to install them:$missing" >&2
    exit 69
  fi
  root=sudo
fi

log=$(mktemp)
trap 'rm -f "$log"' EXIT
echo "Installing with apt-get:$missing"
# Keeps the installed servers from starting (invoke-rc.d(8), INIT SCRIPT POLICY). The tests start their own. RUNLEVEL=1
# alone has no effect under systemd. A policy that the machine already has stays as it is.
policy=/usr/sbin/policy-rc.d
if [ ! -e $policy ]; then
  trap 'rm -f "$log"; $root rm -f $policy' EXIT
  trap 'exit 1' HUP INT TERM
  printf '#!/bin/sh\nexit 101\n' | $root install -m 755 /dev/stdin $policy
fi
for step in "update" "install -y --no-install-recommends $missing"; do
  # shellcheck disable=SC2086
  if ! $root env DEBIAN_FRONTEND=noninteractive RUNLEVEL=1 \
      apt-get -qq -o Acquire::Retries=3 -o DPkg::Lock::Timeout=300 $step >"$log" 2>&1 </dev/null; then
    tail -n 20 "$log" >&2
    echo "tests/setup.sh: apt-get $step failed" >&2
    exit 69
  fi
done
