#!/bin/bash
# Runs a command in which Tenure loads LIBRARY, and not Debian's libcurl on GnuTLS.
#
#   with_libcurl.sh LIBRARY COMMAND...
set -euo pipefail
[ -e "$1" ] || { echo "$1 is missing: run tests/setup.sh ci tools"; exit 77; }
links=$(mktemp -d)
trap 'rm -rf "$links"' EXIT
ln -s "$1" "$links/libcurl-gnutls.so.4"
# conda-forge's libraries look for each other beside the link. OpenSSL stays that of the system.
ldd "$1" | awk '$3 ~ /build\/tools/ && $1 !~ /^lib(stdc|gcc|ssl|crypto)/ { print $3 }' | xargs -r ln -s -t "$links"
ldd "$links/libcurl-gnutls.so.4" | grep libssl
LD_LIBRARY_PATH=$links "${@:2}"
