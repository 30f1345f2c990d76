#!/bin/bash
# Made the data directories in this folder, each with the program of its release. Never replace one: it shows that later
# releases open it. tests/process/released_data_test.cc opens all of them.
#
#   tests/process/releases/make_data.sh COMMIT FREE_PORT
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
tenure=$("$here/build.sh" "$1")
. "$here/store.sh"
export TENURE_ENDPOINTS=127.0.0.1:$2
scratch=$(mktemp -d)
cd "$scratch"
"$tenure" serve --id=n1 --cluster="n1=$TENURE_ENDPOINTS" --new --data=data --snapshot-log-bytes=4096 &
member=$!
trap 'kill -KILL $member 2>/dev/null || true; rm -rf "$scratch"' EXIT

# The values and the first outcome end up in a snapshot. The last outcome is only in the log.
store_outcome paid "paid 42" 0
store_values
for i in {1..20}; do store_outcome "filler-$i" "$(printf '%0300d' 0)" 0 >/dev/null; done
store_outcome declined declined 3
# The member dies while the lock is held, and leaves SQLite's write-ahead log behind.
"$tenure" lock held --ttl=3s -- sh -c "echo \$TENURE_FENCING_TOKEN >token; kill -KILL $member" || true
wait $member || true
tar --owner=0 --group=0 -czf "$here/$1.tar.gz" data token
