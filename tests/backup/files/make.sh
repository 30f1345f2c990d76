#!/bin/bash
# Made the backups in this folder. Never replace one: each shows that later releases restore it. Add one for each
# release. tests/process/released_data_test.cc restores all of them.
#
#   tests/backup/files/make.sh PROGRAM FREE_PORT FILE
set -euo pipefail
tenure=$1
. "$(dirname "$0")/../../process/releases/store.sh"
export TENURE_ENDPOINTS=127.0.0.1:$2
"$tenure" serve --listen="$TENURE_ENDPOINTS" &
member=$!
trap 'kill $member' EXIT
"$tenure" init
"$tenure" limit sessions=4321
"$tenure" quota names orders/ --locks=12
store_outcome paid "paid 42" 0
store_outcome declined declined 3
store_values
store_reservations
# The backup has a held lock, a leader and an attempt.
"$tenure" lock held -- "$tenure" elect led -- "$tenure" once running -- "$tenure" backup "$3"
