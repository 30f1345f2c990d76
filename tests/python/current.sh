#!/bin/bash
# Runs the tests of the Python package on the oldest and the newest Python, with current libraries from conda-forge.
# It keeps the environments in build/tools. Delete them to get newer libraries.
#
#   tests/python/current.sh BUILD [TEST...]     BUILD has bin/tenure, bin/http_service and lib/libtenure_c.so.1
set -euo pipefail
cd "$(dirname "$0")/../.."
build=$(realpath "${1:?give a build directory, such as build/release}")
shift
tools=$PWD/build/tools

tests=("$@")
if [ $# = 0 ]; then
  for test in tests/python/*_test.py tests/python/released/*_test.py tests/postgres/*_test.py; do
    [ "$test" = tests/postgres/bank_test.py ] || tests+=("$test")
  done
fi

create() {  # VERSION PACKAGE...
  [ -x "$tools/python$1/bin/python" ] || micromamba create -y -q -c conda-forge -p "$tools/python$1" "python=$1" "${@:2}"
}

# Tests that need a module in LACKS are left out. Any other missing module is a failure.
# Each FILE has only such tests. It is left out too, because unittest fails without tests since Python 3.12.
run_tests() {  # VERSION LACKS [FILE...]
  for test in "${tests[@]}"; do
    [[ " ${*:3} " != *" $test "* ]] || continue
    echo "== Python $1, which lacks ${2:-nothing}: $test"
    env -C "$(dirname "$test")" LACKS="$2" "$tools/python$1/bin/python" -B "$(basename "$test")"
  done
}

pure=(starlette httpx uvicorn flask django pg8000)
compiled=(fastapi-core pydantic greenlet asyncpg psycopg psycopg-pool psycopg2 gevent eventlet celery wrapt)  # or their dependencies are
create 3.10 "${pure[@]}" "${compiled[@]}" sqlalchemy sqlmodel
# The newest pydantic and SQLAlchemy have builds for neither 3.10 nor 3.15. SQLModel needs SQLAlchemy 2.0.
create 3.11 "${pure[@]}" "${compiled[@]}" 'sqlalchemy>=2.1'
# No compiled library has a build for 3.15. SQLAlchemy and psycopg also run without their compiled parts.
create 3.15 "${pure[@]}" libpq
ln -sf -t "$tools/python3.15/lib/python3.15/site-packages" -r \
  "$tools"/python3.11/lib/python3.11/site-packages/{sqlalchemy,psycopg,psycopg_pool,psycopg-*-info,psycopg_pool-*-info}

export CI=true PROGRAMS=$build/bin LD_LIBRARY_PATH=$build/lib
export PYTHONPATH=$PWD/src/python:$PWD/tests/python:$PWD/tests/support
run_tests 3.10 ""
run_tests 3.11 sqlmodel
run_tests 3.15 "asyncpg celery eventlet fastapi gevent greenlet psycopg2 pydantic pydantic_core sqlmodel wrapt" \
  tests/python/neighbours_test.py tests/postgres/kit_test.py
