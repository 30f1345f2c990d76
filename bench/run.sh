#!/bin/bash
# Builds the preset `bench` and measures. Prints tables, and writes all figures to build/release/bench.json.
# bench/README.md describes the method.
#
#   bench/run.sh                  the benchmarks within one process; takes Google Benchmark's --benchmark_* flags
#   bench/run.sh --peers          installs Redis, etcd and ZooKeeper, and compares with them; also writes bench.svg
#   bench/run.sh --tls            compares TLS with plain text
#   bench/run.sh --instructions   counts the instructions of real members and clients
#   bench/run.sh --takeover       measures the clients' wait when the Raft leader is killed, hangs or hands over (--times=N, default 50);
#                                 --against=COMMIT adds that commit's members and replicas, and --etcd the newer etcd
#   bench/run.sh --restart        kills and restarts the replica that leads an Elector, with and without a session file, and measures
#                                 the time until another replica leads (--times=N, default 30)
#   bench/run.sh --rebalance      measures joins and leaves of work groups (--times=N, default 10); writes no file
#   bench/run.sh --overload       offers up to four times the capacity (--seconds=8, --rounds=3), and writes only overload.svg;
#                                 --against=COMMIT adds that commit's members and client
#   bench/run.sh --deployments    deploys and kills replicas under dns:// (--rounds=3), and measures the leader's
#                                 CPU time with many (--replicas=100, --seconds=20); writes no file
#   bench/run.sh --languages      times a lock cycle in C++, C, C++17 and Python (--rounds=N, default 15); writes no file
#   bench/run.sh --postgres       compares the kit for PostgreSQL with a plain table of keys, with its data in /var/tmp; writes no file
#   bench/run.sh --keys=N         fills three members with disks with N idempotency keys, and disturbs them; writes no file
#
#   --quick             shorter and fewer runs
#   --transport=NAME    the members' transport for --tls, --instructions, --takeover, --restart and --rebalance: grpc (the default) or http2;
#                       for --keys and --languages the default is http2
#   --preset=NAME       builds another preset; `quick` shows soonest whether the benchmarks work
#
# For --peers, --tls and --instructions; alone, each implies --peers:
#   --shapes=A,B        of zones, zones-threads, zones-handover, zones-once,
#                       processes, one, leader, threads, members, replicas, replica-threads, rate, handover, dropped,
#                       dropped-processes, routed-100, routed-90, routed-50, routed-0, pair, once, once-processes, callbacks, peak,
#                       peak-16, memory and memory-threads.
#                       With -busy, as in rate-busy, a shape runs beside one spinning process for each core
#   --round-trip-ms=MS  the delay between the hosts of the shapes `zones` (default 10)
#   --per-second=N      the cycles a second of the shape `rate` (default 1000)
#   --systems=A,B       of default, grpc, http2, redlock, wait (Redis with WAIT), redis, default-disk, grpc-disk, http2-disk,
#                       redlock-disk, wait-disk, on-etcd (Tenure on etcd), etcd, new-etcd and zookeeper
#   --against=COMMIT    adds that commit's Tenure; or give the prefix of an installed one
#   --against-name=NAME that build's name in the tables
#   --new-grpc          adds each system on gRPC with conda-forge's current version of that library; needs micromamba
#   --pacing-off=A,B    for each of these rules, adds each Tenure system without it; A+B switches both off together
#   --secret            adds each Tenure system with a secret, in the replicas' shapes
#   --own-groups        adds Tenure and Redis with a scheduling group for each server
# These three also take --seconds=S, --warmup=S, --java-warmup=S, --rounds=N, --processes=N, --threads=N and --json=FILE.
#
# For --keys:
#   --phases=A,B        after the fill, of steady, snapshot, restart, catch-up, empty, restart-all, expiry and backup
#                       (default: all)
#   --directory=DIR     where the members keep their data (default: build/release)
# It also takes --key_bytes=36, --fingerprint_bytes=32, --outcome_bytes=200 and --in_flight=512.
set -euo pipefail
usage() { echo "bench/run.sh: $1; see --help" >&2; exit 64; }

mode= quick= transport= against= new_grpc= compares= directory= preset=bench passed=()
for argument in "$@"; do
  case $argument in
    --help | -h) sed -n '2,/^set /s/^# \{0,1\}//p' "$0"; exit 0 ;;
    --peers | --tls | --instructions | --takeover | --restart | --rebalance | --overload | --deployments | \
      --languages | --postgres)
      [ -z "$mode" ] || usage "give only one of --$mode and $argument"
      mode=${argument#--} ;;
    --keys=*)
      [ -z "$mode" ] || usage "give only one of --$mode and $argument"
      mode=keys passed+=("$argument") ;;
    --directory=?*) directory=$(realpath -m "${argument#*=}") ;;
    --quick) quick=1 ;;
    --transport=grpc | --transport=http2) transport=${argument#*=} ;;
    --transport*) usage "give --transport=grpc or --transport=http2" ;;
    --preset=?*) preset=${argument#*=} ;;
    --against=?*) against=${argument#*=} compares=1 ;;
    --new-grpc) new_grpc=1 compares=1 ;;
    --shapes=* | --systems=* | --per-second=* | --round-trip-ms=* | --pacing-off=* | --own-groups | --secret)
      passed+=("$argument"); compares=1 ;;
    *) passed+=("$argument") ;;
  esac
done
[ ! -d "$against" ] || against=$(realpath "$against")
cd "$(dirname "$0")/.."
[ -n "$mode" ] || [ -z "$compares" ] || mode=peers
case $mode in
  "" | peers) [ -z "$transport" ] || usage "choose the transport with --systems or --benchmark_filter" ;;
  restart | rebalance | keys | languages | postgres) [ -z "$compares" ] || usage "--$mode measures one cluster of this build" ;;
  overload) [ -z "$transport" ] || usage "--overload uses the default transports" ;;
  deployments) [ -z "$transport$compares" ] || usage "--deployments measures this build, with the default transports" ;;
esac
[[ -z $new_grpc || $mode =~ ^(peers|tls|instructions)$ ]] || usage "--$mode does not take --new-grpc"
[[ $preset = bench || $* != *--pacing-off=* ]] || usage "only the preset bench can switch pacing rules off"
[ -z "$directory" ] || [ "$mode" = keys ] || usage "--directory needs --keys"

# The servers' data goes here, because /tmp may be in memory.
mkdir -p build/release
if [ "$mode" = keys ]; then
  [ -z "$quick" ] || usage "for a shorter run, give fewer --keys or --phases"
  tests/setup.sh
  tests/build.sh "$preset" tenure_scale_program tenure_program >&2
  # The program removes its data itself, so it must get this script's signals.
  exec "build/$preset/bin/tenure_scale" --bin="build/$preset/bin" --directory="${directory:-build/release}" \
    --transport="${transport:-http2}" "${passed[@]}"
fi
TMPDIR=$(mktemp -d "$PWD/build/release/bench-XXXXXX")
export TMPDIR
trap 'rm -rf "$TMPDIR"' EXIT

[ "$transport" = http2 ] && system=http2 || system=default
bin=build/$preset/bin
json=build/release/bench.json
targets=(tenure_compare_program tenure_load_program tenure_program)
command=("$bin/tenure_compare" --bin="$bin" --json="$json")
short=(--seconds=0.5 --warmup=0.25 --rounds=3)
tests/setup.sh
case $mode in
  "")
    targets=(tenure_bench_program)
    command=("$bin/tenure_bench" --benchmark_out="$json")
    short=(--benchmark_min_time=0.05) ;;
  peers)
    tests/setup.sh bench || echo "Going on with the peers that are installed." >&2
    command+=(--svg=build/release/bench.svg)
    short+=("--systems=default,http2,redlock,wait,redis") ;;
  tls)
    examples/certificates.sh "$TMPDIR/certificates" n1 n2 n3 --client=client >/dev/null
    command+=(--certificates="$TMPDIR/certificates" --systems="$system" "--shapes=processes,one,threads,callbacks") ;;
  instructions)
    tests/setup.sh bench
    command+=(--instructions --systems="$system" "--shapes=one,callbacks" --seconds=30)
    short=(--seconds=10) ;;
  takeover)
    targets=(tenure_takeover_program tenure_driven_replica_program tenure_program)
    command=("$bin/tenure_takeover" --bin="$bin" --json="$json" --transport="${transport:-grpc}")
    short=(--times=10) ;;
  restart)
    targets=(tenure_takeover_program tenure_driven_replica_program)
    command=("$bin/tenure_takeover" --restart --times=30 --bin="$bin" --json="$json" --transport="${transport:-grpc}")
    short=(--times=3) ;;
  rebalance)
    targets=(tenure_rebalance_program tenure_program)
    command=("$bin/tenure_rebalance" --bin="$bin" --transport="${transport:-grpc}")
    short=(--times=2) ;;
  overload)
    targets=(tenure_offer_program tenure_program)
    command=(env PYTHONPATH=bench python3 -B bench/overload/run.py --bin="$bin" --svg=build/release/overload.svg)
    short=(--seconds=0.5 --rounds=1) ;;
  deployments)
    targets=(replica_program tenure_part_c tenure_program)
    command=(env PYTHONPATH="$PWD/src/python:$PWD/tests/network:$PWD/tests/support"
      LD_LIBRARY_PATH="$PWD/build/$preset/lib" python3 -B bench/deployments/run.py --bin="$bin")
    short=(--rounds=1 --replicas=20 --seconds=2) ;;
  postgres)
    tests/setup.sh bench
    targets=(tenure_keys_program tenure_program)
    command=(env TMPDIR=/var/tmp PYTHONPATH=bench:tests/postgres:tests/support /usr/bin/python3 -B bench/postgres/run.py --bin="$bin")
    short=(--rounds=3 --rows=10000) ;;
  languages)
    tests/setup.sh bench
    targets=(tenure_cycles_program tenure_program)
    command=(env PYTHONPATH=bench:src/python LD_LIBRARY_PATH="build/$preset/lib" /usr/bin/python3 -B bench/languages/run.py --bin="$bin"
      --transport="${transport:-http2}")
    short=(--rounds=3) ;;
esac
[ -z "$quick" ] || command+=("${short[@]}")
if [ -n "$against" ]; then
  other=$(bench/against.sh "$against")
  command+=(--against="$other" --against-name="$(basename "$against")")
fi
if [ -n "$new_grpc" ]; then
  newer=$(bench/new_grpc.sh)
  command+=(--new-grpc="$newer")
fi
tests/build.sh "$preset" "${targets[@]}" >&2
"${command[@]}" "${passed[@]}"
