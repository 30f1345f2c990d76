#!/bin/bash
# For .ci/debian: installs Python and the wheel, and nothing else. Then uses it.
set -euo pipefail
apt-get -qq update
apt-get -qq install -y --no-install-recommends python3-venv >/dev/null
python3 -m venv /root/venv
/root/venv/bin/pip install --no-index /root/files/*.whl
PYTHONPATH=tests/support /root/venv/bin/python -B tests/package/count_in_python.py /root/venv/bin
