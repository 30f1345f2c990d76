#!/bin/bash
# For .ci/debian: installs the Debian packages of the CLI, the C library and Python from /root/files, and uses them.
# Only the command `openssl` comes besides, for the certificates.
set -euo pipefail
apt-get -qq update
DEBIAN_FRONTEND=noninteractive apt-get -qq install -y --no-install-recommends /root/files/{tenure,libtenure-c1,python3-tenure}_*.deb openssl >/dev/null
PYTHONPATH=tests/support python3 -B tests/package/count_in_python.py /usr/bin
