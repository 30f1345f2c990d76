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

# The values, the reservations, two permits with different totals and the first outcome end up in a snapshot. The last
# outcome and the last reservation are only in the log.
store_outcome paid "paid 42" 0
store_values
store_reservations
"$tenure" lock pool --permits=1/4 --ttl=3s -- "$tenure" lock pool --permits=1/8 --ttl=3s -- \
  sh -c 'touch has_permits; exec sleep infinity' &
until [ -e has_permits ]; do :; done
for i in {1..20}; do store_outcome "filler-$i" "$(printf '%0300d' 0)" 0 >/dev/null; done
store_outcome declined declined 3
"$tenure" lock seats/late --reservation=booking-9 --reserve-for=24h -- true
# The member dies while the lock is held, and leaves SQLite's write-ahead log behind.
"$tenure" lock held --ttl=3s -- sh -c "echo \$TENURE_FENCING_TOKEN >token; kill -KILL $member" || true
wait  # the holders of the permits end with their leases
tar --owner=0 --group=0 -czf "$here/$1.tar.gz" data token
