#!/bin/bash
# Tests check_layers.sh. It must report each `breach` line below, and accept each `ok` line.
set -uo pipefail
check=$(cd "$(dirname "$0")" && pwd)/check_layers.sh
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
failures=0

# Writes each text into its own file. All files are in one tree.
wanted=() planted=() texts=()
plant() {  # breach|ok, file, text
  local file=${2%.*}_${#planted[@]}.${2##*.}
  mkdir -p "$scratch/tree/$(dirname "$file")"
  printf '%b\n' "$3" >"$scratch/tree/$file"
  wanted+=("$1") planted+=("$file") texts+=("$3")
}

plant breach src/groups/a.cc '#include "base/on_loop.h"'
plant ok src/groups/a.cc '#include "base/require.h"\n#include "base/threads/require_thread.h"'
plant breach src/raft/a.cc '#include "machine/machine.h"'
plant breach src/raft/a.cc '#include "tenure/v1/log.pb.h"'
plant breach src/raft/a.cc '#include "tenure/loop.h"'
plant breach src/raft/a.cc '#include <thread>'
plant breach src/raft/a.cc 'auto t = absl::Now();'
plant breach src/raft/a.cc 'int r = rand();'
plant ok src/raft/a.cc '#include "raft/log.h"\n#include "tenure/raft_types.h"\n#include "absl/types/span.h"'
plant ok src/raft/a.cc 'core.set_time(now);  // absl::Now() decides nothing'
plant breach src/storage/a.cc '#include "tenure/v1/log.pb.h"'
plant breach src/config/a.cc '#include "member/node.h"'
plant breach src/backends/a.cc '#include "config/setting.h"'
plant breach src/backends/k8s/a.cc '#include "base/require.h"'
plant breach src/backends/k8s/a.cc '#include "tenure/internal/cancellation.h"'
plant ok src/backends/k8s/a.cc '#include "tenure/own_backend.h"'
plant breach src/backends/etcd/backend/a.cc '#include "base/close_down.h"'
plant breach src/base/a.cc '#include "raft/log.h"'
plant breach src/base/a.cc '#include "protocol/refusals.h"'
plant breach src/protocol/a.cc '#include "machine/machine.h"'
plant breach src/groups/a.cc '#include "protocol/refusals.h"'
plant ok src/groups/a.cc '#include "protocol/grace.h"'
plant breach src/member/access/a.cc '#include "member/membership/members.h"'
plant ok src/member/access/a.cc '#include "member/replies/responder.h"'
plant breach src/cli/io/a.cc '#include "cli/output/json.h"'
plant breach src/transport/net/a.cc '#include "transport/grpc/grpc_loop.h"'
plant breach src/transport/streams/a.cc '#include "transport/http2/epoll_loop.h"'
plant breach src/transport/tls/a.cc '#include "transport/streams/stream.h"'
plant breach src/transport/grpc/a.cc '#include "transport/http2/epoll_loop.h"'
plant ok src/transport/grpc/a.cc '#include <grpcpp/grpcpp.h>\n#include "transport/streams/stream.h"'
plant breach src/transport/http2/a.cc '#include "transport/grpc/grpc_loop.h"'
plant breach src/transport/http2/a.cc '#include "transport/fields.h"'
plant ok src/transport/http2/a.cc '#include "transport/http2/grpc_protocol.h"\n#include "tenure/wire.h"'
plant breach src/transport/streams/a.cc '#include <grpcpp/grpcpp.h>'
plant breach src/transport/tls/a.cc '#include <grpc/grpc_security.h>'
plant breach src/backends/http2/a.cc '#include "backends/remote/remote_backend.h"'
plant breach src/backends/http2/a.cc '#include "tenure/grpc/connect.h"'
plant ok src/backends/http2/a.cc '#include "tenure/remote.h"\n#include "transport/http2/epoll_loop.h"'
plant breach src/machine/a.cc '#include "raft/core.h"'
plant breach src/machine/a.cc '#include "tenure/backend.h"'
plant breach src/machine/a.cc 'std::mutex m;'
plant ok src/member/a.cc '#include "raft/core.h"\n#include "machine/machine.h"\n#include "tenure/storage.h"'
plant breach src/member/actor/a.cc '#include "client/session.h"'
plant ok src/member/a.cc '#include "client/session.h"'
plant breach src/backends/local/a.cc '#include "member/node.h"'
plant breach src/client/waiting/a.cc '#include "client/session/call.h"'
plant breach src/member/a.cc '#include <grpcpp/grpcpp.h>'
plant ok src/client/a.cc '#include "tenure/backend.h"\n#include "tenure/mutex.h"'
plant breach src/client/a.cc '#include "tenure/link.h"'
plant breach src/client/a.cc '#include "tenure/transport.h"'
plant breach src/client/a.cc '#include "tenure/v1/client.pb.h"'
plant ok src/backends/a.cc '#include "client/session.h"'
plant breach src/backends/a.cc '#include "cli/flags/flags.h"'
plant breach include/tenure/a.h '#include <grpcpp/grpcpp.h>'
plant breach include/tenure/a.h '#include "tenure/v1/log.pb.h"'
plant breach include/tenure/a.h '#include "raft/core.h"'
plant breach include/tenure/a.h '#include "tenure/grpc/transport.h"'
plant breach include/tenure/a.h '#include "tenure/http2/connect.h"'
plant breach include/tenure/http2/a.h '#include <grpcpp/grpcpp.h>'
plant ok include/tenure/http2/a.h '#include "tenure/http2/transport.h"'
plant ok include/tenure/grpc/a.h '#include <grpcpp/grpcpp.h>'
plant breach src/member/a.cc 'auto t = absl::Now();'
plant breach src/member/a.cc 'auto t = absl::Now();  // wall-clock:'
plant ok src/member/a.cc 'auto t = absl::Now();  // wall-clock: a log line for people'
plant ok src/member/a.cc '// wall-clock: a log line for people\nauto t = absl::Now();'
plant breach src/member/a.cc 'std::cerr << 1;'
plant ok src/cli/a.cc 'std::cerr << 1;'
plant breach src/client/a.cc '#include "gtest/gtest.h"'
plant breach src/loop/a.cc '#include "absl/synchronization/mutex.h"'
plant breach examples/a.cc 'gpr_set_log_function(f);'
plant breach src/machine/a.cc 'auto* a = pb::Arena::CreateMessage<A>(&arena);'
plant breach tests/a/a_test.cc 'std::this_thread::sleep_for(x);'
plant ok tests/a/a_test.cc 'usleep(10);  // sleep: the poll of a process that tells nobody when it is up'
plant breach tests/a/a_test.cc 'ASSERT_TRUE(mutex.Lock().ok());'
plant ok tests/a/a_test.cc 'ASSERT_TRUE(Eventually([&] { return mutex.Lock().ok(); }));'
plant breach tests/a/a.sh 'start; sleep 1'
plant ok tests/a/a.sh 'start  # do not sleep 1'

if "$check" "$scratch/tree" >"$scratch/out" 2>&1; then
  echo "check_layers.sh exits with 0 despite violations"
  failures=1
fi
for i in "${!planted[@]}"; do
  if grep -q "^${planted[i]}:" "$scratch/out"; then verdict=breach; else verdict=ok; fi
  if [ "$verdict" != "${wanted[i]}" ]; then
    echo "want ${wanted[i]}, got $verdict: ${planted[i]}: ${texts[i]}"
    grep "^${planted[i]}:" "$scratch/out"
    failures=$((failures + 1))
  fi
done
[ "$failures" = 0 ] || { echo "$failures failed"; exit 1; }
