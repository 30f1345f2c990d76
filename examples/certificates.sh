#!/bin/bash
# Creates a certificate authority and certificates for members and clients, for those who have none. If you
# have an authority, it should issue them (docs/operate/security.md). Without rules, a secret is simpler.
#
#   examples/certificates.sh DIR [--domain=DOMAIN] [--host=HOST]... [--days=N] [MEMBER]... [--client=NAME]...
#     MEMBER      gets DIR/MEMBER.pem and DIR/MEMBER.key
#     --client    the same for a client; a member cannot use this certificate
#     --domain    the suffix of the names, as in n1.DOMAIN; the same for all members of a cluster. tenure.internal by default
#     --host      a name or an address at which clients reach the members; localhost and 127.0.0.1 are always included
#
# Members and clients trust DIR/ca.pem. An existing authority in DIR is reused. Keep DIR/ca.key secret.
set -euo pipefail
fail() { echo "certificates.sh: $1" >&2; exit 64; }

directory= domain=tenure.internal days=365 hosts=(localhost 127.0.0.1) names=()
declare -A is_client
while [ $# -gt 0 ]; do
  case $1 in
    --domain=?*) domain=${1#*=} ;;
    --host=?*) hosts+=("${1#*=}") ;;
    --client=?*) names+=("${1#*=}"); is_client[${1#*=}]=1 ;;
    --days=?*) days=${1#*=} ;;
    --help|-h) sed -n '2,12s/^# \{0,1\}//p' "$0"; exit 0 ;;
    -*) fail "unknown option '$1'; see --help" ;;
    *) if [ -z "$directory" ]; then directory=$1; else names+=("$1"); fi ;;
  esac
  shift
done
[ ${#names[@]} -gt 0 ] || fail "give a directory and at least one name; see --help"
command -v openssl >/dev/null || fail "there is no openssl; install it"

umask 077
mkdir -p "$directory"
cd "$directory"
quietly() { local said; said=$("$@" 2>&1) || { echo "$said" >&2; exit 1; }; }
new_key=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes)

[ -e ca.key ] || quietly openssl req -x509 "${new_key[@]}" -days 3650 -subj "/CN=Tenure's trial authority" \
  -addext basicConstraints=critical,CA:TRUE -addext keyUsage=critical,keyCertSign -keyout ca.key -out ca.pem

for name in "${names[@]}"; do
  alternatives=DNS:$name.$domain
  for host in "${hosts[@]}"; do
    if [[ $host =~ ^[0-9.]+$|: ]]; then alternatives+=,IP:$host; else alternatives+=,DNS:$host; fi
  done
  use=serverAuth,clientAuth
  [ -z "${is_client[$name]:-}" ] || alternatives=DNS:$name.$domain use=clientAuth
  quietly openssl req "${new_key[@]}" -subj "/CN=$name.$domain" -keyout "$name.key.new" -out "$name.csr"
  quietly openssl x509 -req -in "$name.csr" -CA ca.pem -CAkey ca.key -CAcreateserial -days "$days" \
    -extfile <(printf '%s\n' "subjectAltName=$alternatives" "extendedKeyUsage=$use") -out "$name.pem.new"
  # Replaces each file atomically, because running processes may read it.
  mv "$name.key.new" "$name.key"
  mv "$name.pem.new" "$name.pem"
  rm "$name.csr"
done
chmod 644 ./*.pem
echo "$directory has ca.pem, and .pem and .key for: ${names[*]}"
