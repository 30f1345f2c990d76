#!/bin/sh
# Builds the site of the manual into build/site, with Debian's MkDocs and Doxygen.
set -eu
cd "$(dirname "$0")/../../.."
tests/setup.sh site
exec /usr/bin/python3 -B src/packaging/site/make_site.py build/site
