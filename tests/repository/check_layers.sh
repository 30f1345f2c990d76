#!/bin/bash
# Checks which layer may include which, and which functions and headers each part of the code must not use. Prints each
# violation as "file:line: reason", and exits with 1 if there is any.
#
#   tests/repository/check_layers.sh [ROOT]
#
# Three rules allow exceptions. Mark an exception with a comment that gives the reason, on the same line or the line
# above:
#   // wall-clock: <why>     reading the time of day in src/ or include/
#   // sleep: <why>          sleeping in a test  ("# sleep: <why>" in a script)
#   // absl-mutex: <why>     including Abseil's synchronization headers
set -uo pipefail
root=${1:-$(cd "$(dirname "$0")/../.." && pwd)}
cd "$root" || exit 2

found=$(mktemp)
trap 'rm -f "$found"' EXIT

files() {  # DIR...: the C++ files below them
  local dir
  for dir in "$@"; do
    [ ! -d "$dir" ] || find "$dir" -type f \( -name '*.h' -o -name '*.cc' \)
  done | sort
}

# Reports lines that match a pattern outside comments. A comment "<excuse>: reason" exempts its line and the next one.
# Arguments: message, excuse marker (or -), extended regex. Reads the file names from standard input.
ban() {
  local why=$1 excuse=$2 pattern=$3 names
  mapfile -t names
  [ ${#names[@]} -gt 0 ] || return 0
  WHY=$why EXCUSE=$excuse PATTERN=$pattern awk '
    BEGIN { why = ENVIRON["WHY"]; excuse = ENVIRON["EXCUSE"]; pattern = ENVIRON["PATTERN"] }
    FNR == 1 { excused = 0 }
    {
      here = excuse != "-" && $0 ~ ("(//|#) *" excuse ": *[^ ]")
      code = $0
      if (FILENAME ~ /\.sh$/) sub(/(^|[ \t])#.*/, "", code)
      else sub(/\/\/.*/, "", code)
      if (!here && !excused && code ~ pattern) printf "%s:%d: %s\n", FILENAME, FNR, why
      excused = here
    }' "${names[@]}" >>"$found"
}

# Reports each #include, quoted or angled, whose path matches.
ban_include() {  # why, extended regex of the included path's beginning, [excuse]
  ban "$1" "${3:--}" "^[ \t]*#[ \t]*include[ \t]*[<\"]($2)"
}

# ---- Includes between layers ----------------------------------------------------------------------
all_dirs="machine raft loop storage transport client groups backends member backup config open prometheus monitoring cli testing c"
only() {  # layer, then the other directories of src/ that it may include
  local layer=$1 dir others=
  shift
  for dir in $all_dirs; do
    case " $layer $* " in *" $dir "*) ;; *) others="$others${others:+|}$dir/" ;; esac
  done
  files "src/$layer" | ban_include "src/$layer may not include this layer" "$others"
}
only base
only codec
only protocol
files src/base src/codec src/loop src/raft src/storage |
  ban_include "this layer knows no rule of locks, sessions or members" "protocol/"
only raft
only machine
only loop
only storage
only transport proto loop
only client
only groups client
only backup raft machine member client
only backends machine raft loop transport client config
only member raft machine client backends
only testing machine raft loop storage transport member client backends
only config machine
only prometheus
only monitoring machine transport groups open prometheus
only c client config
only open machine raft loop storage transport member client backends config

# Within a layer, a folder includes only the folders that are listed after it.
top_down() {  # layer, its folders...
  local layer=$1 folder above=
  shift
  for folder in "$@"; do
    [ -z "$above" ] || files "src/$layer/$folder" |
      ban_include "src/$layer/$folder may not include a higher folder" "$above"
    above="$above${above:+|}$layer/$folder/"
  done
}
top_down client jobs keys elections locks values core session metrics errors waiting
top_down member actor snapshots reports metrics upkeep membership access replies bootstrap
files src/member/reports src/member/metrics |
  ban_include "reports and metrics get a MemberView, which cannot change the member" "member/(host|life_control|node)\\.h"
top_down cli serve commands output supervisor io flags bench
top_down monitoring http page health
top_down transport grpc http2 streams tls net
top_down backends/etcd backend rpc rules schema
files src/member/*/ | ban_include "only the class Member, at the top of src/member, is also a client" "client/|backends/"
files src/backends | grep -v '^src/backends/etcd/uri\.cc$' | ban_include "only the parser of etcd's URI reads settings" "config/"
files src/backends/local | ban_include "the local backend needs no other one" "raft/|transport/|backends/(remote|etcd)/"
files src/backends/etcd |
  ban_include "the backend on etcd has no state machine" "(client|loop|machine|raft)/|backends/(local|remote)/"
files src/backends/etcd/backend src/backends/etcd/rpc src/backends/etcd/rules src/backends/etcd/schema |
  ban_include "the folders of src/backends/etcd need no gRPC, and reach the rest of Tenure through public headers" \
    "grpc|transport/|tenure/(grpc|internal)/"
only_public() {  # a backend, and the helpers that it may include too
  xargs -r grep -Hn '^#include "' | grep -vP "\"(absl/|tenure/(?!internal/|v1/)|backends/$1/${2:+|$2})" |
    sed -E 's/^([^:]*:[0-9]+):.*/\1: a backend over another store uses only what the backend of a user can/' >>"$found"
}
# Pauses, assertions, hashes and the encodings of text and protobuf know nothing of locks or sessions. The
# wording of some refusals is shared too: it reads only the public command.
files src/backends/k8s | only_public k8s 'base/(backoff|sha256|text)\.h'
files src/backends/etcd/*/ | only_public etcd 'base/(backoff|require|sha256|threads/require_thread)\.h|protocol/(refusals|value_rules)\.h|codec/(decoder|encoder|fields)\.h'
files src/backends/etcd/rules src/backends/etcd/schema | ban_include "etcd's rules are pure" "tenure/(backend|loop)\.h|absl/time/clock|random>"
files src/transport/grpc | ban_include "the two network transports share only src/transport/streams" "transport/http2/"
files src/transport/http2 src/transport/streams src/transport/tls src/transport/net src/backends/http2 |
  ban_include "tenure::http2 needs no gRPC, and reaches the rest of Tenure through public headers" \
    "grpc|tenure/(grpc|internal)/|codec/|transport/fields|(backends|client|machine|member|raft)/"

public() { files include/tenure | grep -v '^include/tenure/impl/'; }  # those bring the sources
optional='tenure/(grpc|http2|etcd|k8s|sqlite|postgres|prometheus|monitoring|testing)/|prometheus/'
handles='tenure/(tenure|admin|coordinator|session|mutex|semaphore|election|idempotency|local|(running_)?member)\.h'
seams='tenure/(backend|loop|transport|storage)\.h'
files src/raft src/machine | ban_include "raft and machine use only types and Abseil" \
  "$optional|$handles|$seams|grpc|hiredis|nghttp2|sqlite3"
files src | ban_include "the library uses src/codec, not protobuf" "tenure/v1/|google/protobuf"
files src/client | ban_include "client may use backend.h, loop.h and types.h, but not their implementations" \
  "$optional|tenure/(tenure|transport|storage|(running_)?member|link|remote|wire)\.h|grpc"
files src/groups | grep -v '/work_group\.cc$' |
  ban_include "a recipe uses only the public handles, as a user's own would" "client/|tenure/internal/"
files src/groups | grep -vE '/(work_group\.cc|partition_threads\.h)$' | xargs -r grep -Hn '^[ \t]*#[ \t]*include[ \t]*[<"]\(base\|protocol\)/' |
  grep -vE '(base/(backoff|require|threads/require_thread)|protocol/grace)\.h"' |
  sed -E 's/^([^:]*:[0-9]+):.*/\1: a recipe takes only assertions, pauses and messages from src\/base and src\/protocol/' >>"$found"
files src/member src/loop |
  ban_include "member and loop may use interfaces, but not the optional parts or gRPC" "$optional|grpc"
files include/tenure | grep -v '^include/tenure/grpc/' |
  ban_include "a public header must not include gRPC or protobuf" "grpc|google/protobuf|tenure/v1/"
public | grep -E '/(c|cxx17)\.h$' |
  ban_include "the headers of the C library need only the standard library" "absl|tenure/([^c]|c[^.])"
files include/tenure/grpc | ban_include "the schema is internal" "tenure/v1/"
public | grep -vE '^include/tenure/(grpc|http2|etcd|k8s|sqlite|postgres|prometheus|monitoring|testing)/' |
  ban_include "a core header must not include an optional part" "$optional"
# shellcheck disable=SC2086
public | ban_include "a public header may include only installed headers" \
  "$(echo ${all_dirs/prometheus} | sed 's/ /\/|/g')/|base/|codec/|protocol/|src/|tests/|tenure/impl/"
files src include |
  ban_include "the library must not include tests, benchmarks or examples" "tests/|bench/|examples/|gtest|gmock"

# ---- Rules for the deterministic layers ------------------------------------------------------------
pure() { files src/codec src/raft src/machine; }
pure | ban_include "raft and machine have no threads, clocks or global randomness" \
  "thread>|mutex>|shared_mutex>|condition_variable>|future>|semaphore>|latch>|barrier>|atomic>|random>|chrono>|ctime>|time\.h>|sys/time|absl/time/clock|absl/random|absl/synchronization|unistd|sys/|fstream>|iostream>"
pure | ban "raft and machine read no clock" - \
  "absl::(Now|GetCurrentTime)|(system|steady|high_resolution)_clock|clock_gettime|gettimeofday|(^|[^_A-Za-z0-9:.>])time\\("
pure | ban "raft and machine start no threads and take no locks" - \
  "std::(thread|jthread|mutex|async|atomic)|absl::Mutex|thread_local|pthread_"
pure | ban "raft and machine draw randomness from their seed alone" - \
  "random_device|absl::(BitGen|InsecureBitGen)|std::mt19937|(^|[^_A-Za-z0-9])s?rand(om)?\\("

# ---- Rules for the whole library --- ----------------------------------------------------------------
files src include | ban "do not read the time of day, or add '// wall-clock: <why>'" wall-clock \
  "absl::(Now|GetCurrentTimeNanos)\\(|system_clock|CLOCK_REALTIME|gettimeofday|(^|[^_A-Za-z0-9.>])(std::)?time\\((nullptr|NULL|0|&)"
files src include | grep -vE '^src/(cli|packaging/conan/test_package)/' |
  ban "the library must not handle signals, print or exit" - \
  "(^|[^_A-Za-z0-9])(sigaction|std::signal|signal)\\(|std::(cout|cerr|clog)|(^|[^_A-Za-z0-9])(std::)?(printf|puts|exit|_exit)\\("

# The packaged Abseil is not instrumented. So the thread sanitizer reports false races on data that absl::Mutex guards.
files src include tests | ban_include "use std::mutex and its relatives, which the thread sanitizer understands" \
  "absl/synchronization" absl-mutex

# ---- Functions that newer versions lack--------------------------------------------------------------
files src include tests examples bench | grep -vE '^(src/transport/grpc/process\.cc|tests/repository/)' |
  ban "gRPC 1.67 has no gpr_log, protobuf 30 no CreateMessage: use SilenceGrpc() and New(&arena)" - \
    "gpr_(set_log_function|log)\\(|Arena::CreateMessage"

# ---- Rules for tests ----- -------------------------------------------------------------------------
{ files tests; find tests -type f -name '*.sh' 2>/dev/null; } | grep -v '^tests/repository/' | sort |
  ban "tests must wait for a condition instead of sleeping" sleep \
    "poll\\(nullptr|sleep_for|sleep_until|absl::SleepFor|(^|[^_A-Za-z0-9])(usleep|nanosleep|clock_nanosleep)\\(|(^|[^_A-Za-z0-9.>])sleep\\(|(^|[;&|({ \t])sleep [0-9\$\"]"
files tests | ban "use ASSERT_OK or EXPECT_OK of tests/support/status.h, which print the error" - \
  "(ASSERT|EXPECT)_TRUE\\([^!|&]*\\.ok\\(\\)\\)(;| <<|$)"

if [ -s "$found" ]; then
  sort -u "$found"
  echo "$(sort -u "$found" | wc -l) violations; tests/repository/check_layers.sh has the rules"
  exit 1
fi
