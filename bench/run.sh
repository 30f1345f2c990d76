#!/bin/bash
# Builds the preset `bench` and measures lock cycles. Prints tables; all figures are in build/release/bench.json.
#
#   bench/run.sh             compares with the floor, a bare gRPC relay: 5 pairs of 2 s runs per case
#   bench/run.sh --quick     the same in half a minute
#   bench/run.sh --peers     installs, starts and stops Redis and etcd, and compares with them, then with the floor;
#                            also counts instructions, and writes bench.svg and floor.json
#   bench/run.sh --tls       compares TLS with plain text
#   bench/run.sh --takeover  measures the clients' wait when a leader is killed or hands over (--times=N, default 200)
#
# --seconds=S sets the length of a run, and --rounds=N the number of runs.
set -euo pipefail
cd "$(dirname "$0")/.."

programs=bench_programs
bin=build/bench/bin
command=("$bin/tenure_bench")
setup=
case "${1:-}" in
  --help | -h) sed -n '2,11s/^# \{0,1\}//p' "$0"; exit 0 ;;
  --quick) shift; set -- --seconds=0.5 --rounds=3 "$@" ;;
  --takeover)
    shift
    programs="tenure_takeover tenure_program"
    command=("$bin/tenure_takeover") ;;
  --tls)
    shift
    certificates=build/release/certificates
    set -- --certificates="$certificates" "$@" ;;
  --peers)
    shift
    setup=bench programs=compare_programs
    command=("$bin/tenure_compare" --data=build/release/bench-data --svg=build/release/bench.svg) ;;
esac
tests/setup.sh $setup
tests/build.sh bench $programs >&2
mkdir -p build/release
[ -z "${certificates:-}" ] || examples/certificates.sh "$certificates" n1 n2 n3 --client=client >/dev/null
"${command[@]}" --bin="$bin" --json=build/release/bench.json "$@"
[ "$programs" = compare_programs ] || exit 0
echo
counts=$(mktemp -d)
trap 'rm -rf "$counts"' EXIT
"$bin/tenure_bench" --bin="$bin" --json=build/release/floor.json --counts="$counts" "$@"
