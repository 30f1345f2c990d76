# Summarises ctest's JUnit report. Prints each failed test with its time and the output lines that show the failure. If
# there are no such lines, prints the last ten lines of the output. The last line has the numbers of passed, failed and
# skipped tests. If a process ran several GoogleTest cases, each case is counted. In CI, each skip is a failure.
/<testcase / {
  bad = /status="fail"/
  skips = /status="(notrun|disabled|skipped)"/
  quoted = follow = lines = cases = began = 0
  name = attribute("name")
  if (bad) print "FAILED: " name " (" attribute("time") " s)"
}
{ sub(/^[\t ]*<system-out>/, "") }
/^\[==========\] Running [0-9]+ tests? from/ { began = 1 }
/^\[==========\] [0-9]+ tests? from .* ran\./ { cases = 1; failures = 0 }
cases && /^\[  PASSED  \] [0-9]+ test/ { passed += $4 }
cases && /^\[  SKIPPED \] [0-9]+ test/ { skipped += $4; skips = 1 }
cases && /^\[  FAILED  \] [0-9]+ test/ { failed += failures = $4 }
/^OK \(skipped=[0-9]+/ { skipped += substr($2, 10); skips = cases = 1 }  # Python's unittest
/<\/testcase>/ {
  if (skips && "CI" in ENVIRON) print "FAILED: " name " (skipped)"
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
  if ("CI" in ENVIRON) {
    for (why in skipped_for) print "Skipped " skipped_for[why] ": " why
    failed += skipped
    skipped = 0
  }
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
