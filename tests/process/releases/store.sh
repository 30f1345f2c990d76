# shellcheck shell=bash disable=SC2154
# What frozen data has. Set `tenure` to the release's program. tests/process/frozen.h has the checks.

# The words of COMMAND are its fingerprint. So the tests run the same words, without the variables.
store_outcome() {  # KEY OUTPUT STATUS [FLAG...]
  OUTPUT=$2 STATUS=$3 "$tenure" once "$1" "${@:4}" -- sh -c 'echo "${OUTPUT:-again}"; exit "${STATUS:-0}"' || [ $? = "$3" ]
}

store_values() {
  "$tenure" value set db/primary old
  "$tenure" value set db/primary 10.0.0.5
  "$tenure" value set db/empty ''
  "$tenure" value set db/erased old
  "$tenure" value erase db/erased
}

# A reservation runs on cluster time, which stands still in a frozen file.
store_reservations() {
  "$tenure" lock seats/booked --reservation=booking-7 --reserve-for=24h --value=alice -- true
  "$tenure" lock job/paused --reserve-for=24h -- true
  "$tenure" lock seats/cancelled --reservation=booking-8 --reserve-for=24h -- true
  "$tenure" lock seats/cancelled --reservation=booking-8 --must-be-reserved --reserve-for=0 -- true
}
