#!/bin/bash
# Tests report.awk on a report in the format of ctest 3.25. It must list only failed tests, with their failure output,
# and count each case of a process that ran several.
set -euo pipefail
cd "$(dirname "$0")"
report=$(mktemp)
trap 'rm -f "$report"' EXIT
cat >"$report" <<'XML'
<testsuite name="x" tests="4" failures="3">
	<testcase name="a.Passes" classname="a.Passes" time="0.1" status="run">
		<system-out>a.cc:1: Failure
</system-out>
	</testcase>
	<testcase name="b.Fails/x  # GetParam() = &quot;x&quot;" classname="b" time="0.1" status="fail">
		<failure message=""/>
		<system-out>noise
b.cc:7: Failure
Expected: 1 &lt; 0
</system-out>
	</testcase>
	<testcase name="c.Hangs" classname="c" time="120.1" status="fail">
		<failure message=""/>
		<system-out></system-out>
	</testcase>
	<testcase name="d.sh" classname="d" time="0.1" status="fail">
		<failure message=""/>
		<system-out>what a script
says at its end
</system-out>
	</testcase>
	<testcase name="e.0" classname="e.0" time="0.1" status="fail">
		<failure message=""/>
		<system-out>[ RUN      ] Suite.Fails
e.cc:7: Failure
[  FAILED  ] Suite.Fails (0 ms)
e.cc:9: Skipped
this machine has no IPv6
[==========] 23 tests from 2 test suites ran. (20 ms total)
[  PASSED  ] 20 tests.
[  SKIPPED ] 2 tests, listed below:
[  SKIPPED ] Suite.Skipped
[  FAILED  ] 1 test, listed below:
[  FAILED  ] Suite.Fails
</system-out>
	</testcase>
	<testcase name="f" classname="f" time="0" status="notrun">
		<skipped message="SKIP_RETURN_CODE=77"/>
	</testcase>
	<testcase name="g.0" classname="g.0" time="0.1" status="run">
		<system-out>[==========] Running 3 tests from 1 test suite.
[ RUN      ] Suite.CallsExit
</system-out>
	</testcase>
	<testcase name="h.py" classname="h.py" time="0.1" status="run">
		<system-out>Ran 20 tests in 0.1s
OK (skipped=13)
</system-out>
	</testcase>
</testsuite>
XML
said=$(env -u CI awk -f report.awk "$report")
expect() { grep -qF -- "$1" <<<"$said" || { echo "missing: $1"; echo "$said"; exit 1; }; }
expect 'FAILED: b.Fails/x  # GetParam() = "x" (0.1 s)'
expect '    b.cc:7: Failure'
expect '    Expected: 1 < 0'
expect 'FAILED: c.Hangs (120.1 s)'
expect 'FAILED: g.0 (it exited'
expect '    what a script'
expect '    says at its end'
expect '    [  FAILED  ] Suite.Fails (0 ms)'
[ "$(tail -n 1 <<<"$said")" = "21 5 16" ] || { echo "counted: $(tail -n 1 <<<"$said")"; exit 1; }
for not in a.Passes a.cc noise; do
  if grep -qF "$not" <<<"$said"; then echo "unexpected: $not"; echo "$said"; exit 1; fi
done
said=$(CI=true awk -f report.awk "$report")
expect 'FAILED: f (skipped)'
expect 'Skipped 1: this machine has no IPv6'
expect 'FAILED: e.0 (skipped)'
expect 'FAILED: h.py (skipped)'
expect '21 21 0'
