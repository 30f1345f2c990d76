# Summarises ctest's JUnit report. Prints each failed test with its time and the output lines that show the failure. If
# there are no such lines, prints the last ten lines of the output. The last line has the numbers of passed, failed and
# skipped tests. If a process ran several GoogleTest cases, each case is counted. In CI, it also prints the reasons for skips.
/<testcase / {
  bad = /status="fail"/
  skips = /status="(notrun|disabled|skipped)"/
  quoted = follow = lines = cases = began = 0
  name = attribute("name")
  if (bad) print "FAILED: " name " (" attribute("time") " s)"
}
# A script skips itself if it lacks a program. In CI, that is a failure.
/<skipped message="SKIP_RETURN_CODE/ && "CI" in ENVIRON { bad = 1; print "FAILED: " name " (skipped)" }
{ sub(/^[\t ]*<system-out>/, "") }
/^\[==========\] Running [0-9]+ tests? from/ { began = 1 }
/^\[==========\] [0-9]+ tests? from .* ran\./ { cases = 1; failures = 0 }
cases && /^\[  PASSED  \] [0-9]+ test/ { passed += $4 }
cases && /^\[  SKIPPED \] [0-9]+ test/ { skipped += $4 }
cases && /^\[  FAILED  \] [0-9]+ test/ { failed += failures = $4 }
/<\/testcase>/ {
  if (!bad && began && !cases) { bad = 1; print "FAILED: " name " (it exited before its last case)" }
  if (bad && quoted == 0) for (i = lines > 10 ? lines - 10 : 0; i < lines; ++i) quote(line[i])
  if (bad && !failures) ++failed
  else if (!cases && skips) ++skipped
  else if (!cases && !bad) ++passed
  failures = 0
}
after_skip { ++skipped_for[clear($0)] }
{ after_skip = /: Skipped$/ }
/<.*>/ { next }
bad { line[lines++] = $0 }
/Failure$|ERROR: |WARNING: ThreadSanitizer|runtime error:|SUMMARY: |terminate called|Assertion/ { follow = 8 }
bad && (follow-- > 0 || /^\[  FAILED  \] .* ms\)$/) && quoted < 60 { quote($0) }
END {
  if ("CI" in ENVIRON) for (why in skipped_for) print "Skipped " skipped_for[why] ": " why
  print passed + 0, failed + 0, skipped + 0
}

function attribute(key,    text) {
  text = $0
  sub(".* " key "=\"", "", text); sub(/".*/, "", text)
  return clear(text)
}
function quote(text) {
  print "    " substr(clear(text), 1, 200)
  ++quoted
}
function clear(text) {
  gsub(/&lt;/, "<", text); gsub(/&gt;/, ">", text); gsub(/&quot;/, "\"", text)
  gsub(/&#x9;/, "\t", text); gsub(/&amp;/, "\\&", text)
  return text
}
