#!/bin/bash
# Checks the fields of each struct of options in the C++ headers. A duration must take std::chrono too. Each field needs
# a default, or else -Wextra warns of a designated initialiser that leaves it out.
#
#   tests/repository/check_options.sh [ROOT]
set -euo pipefail
cd "${1:-$(dirname "$0")/../..}"

find include/tenure -name '*.h' ! -name c.h ! -name cxx17.h -print0 | xargs -0 awk '
  function breach(why) { printf "%s:%d: %s\n", FILENAME, FNR, why; failed = 1 }
  /^struct [A-Za-z]*Options \{$/ { inside = 1; field = ""; next }
  /^};/ { inside = 0 }
  !inside { next }
  { sub(/ *\/\/.*/, ""); field = field $0 }
  /[;}]$/ {
    if (field ~ /absl::Duration[ >]/) breach("give this duration the type DurationArg")
    if (field !~ / =|^ *(using|friend) |\) const/) breach("give this field a default")
    field = ""
  }
  END { exit failed }'
