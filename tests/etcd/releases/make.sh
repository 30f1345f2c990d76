#!/bin/bash
# Made the snapshots of etcd in this folder, each with the program of its release. Never replace one.
# tests/etcd/released_data_test.cc restores all of them.
#
#   tests/etcd/releases/make.sh COMMIT FREE_PORT     uses that port and the next one
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
tenure=$("$here/../../process/releases/build.sh" "$1")
. "$here/../../process/releases/store.sh"
address=127.0.0.1:$2 peer=http://127.0.0.1:$(($2 + 1))
export TENURE_ENDPOINTS=etcd://$address/app
scratch=$(mktemp -d)
cd "$scratch"
etcd --data-dir=etcd --listen-client-urls="http://$address" --advertise-client-urls="http://$address" \
  --listen-peer-urls="$peer" --initial-advertise-peer-urls="$peer" --initial-cluster="default=$peer" 2>log &
trap 'kill %1; rm -rf "$scratch"' EXIT
until etcdctl --endpoints="$address" endpoint health; do :; done

store_outcome paid "paid 42" 0 --fingerprint=42
store_outcome declined declined 3
store_values
# The snapshot has a held lock, a leader and an attempt.
"$tenure" lock held --ttl=3s --value=holder -- sh -c 'echo $TENURE_FENCING_TOKEN >token; exec "$@"' - \
  "$tenure" elect led --ttl=3s -- "$tenure" once running --fingerprint= --ttl=3s -- etcdctl --endpoints="$address" snapshot save snapshot
tar --owner=0 --group=0 -cJf "$here/$1.tar.xz" snapshot token
