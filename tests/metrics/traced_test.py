#!/usr/bin/env python3
"""Runs examples/monitoring/traced.cc on a real member, and reads the spans that OpenTelemetry's exporter prints.

    traced_test.py PROGRAMS

Exits with 77 if `traced` was not built. `tests/setup.sh tools` installs the library.
"""
import re
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / 'support'))
import processes  # noqa: E402


def spans_on(uri):
    """Each span's fields and attributes."""
    output = subprocess.run([PROGRAMS / 'traced', uri], check=True, capture_output=True, text=True,
                            timeout=processes.PATIENCE).stdout
    return [dict(re.findall(r'^\s*([\w.]+) *: (.*)$', span, re.M)) for span in output.split('\n}\n')[:-1]]


class TracedTest(unittest.TestCase):
    def test_each_request_has_its_own_lock_and_unlock_as_children(self):
        address = f'127.0.0.1:{processes.free_ports(1)[0]}'
        member = processes.start([PROGRAMS / 'tenure', 'serve', '--id=a', f'--cluster=a={address}', '--new'],
                                 stderr=subprocess.DEVNULL)
        self.addCleanup(processes.kill, member)
        spans = spans_on(f'tenure://{address}')
        requests = [span for span in spans if span['name'] == 'POST /print']
        self.assertEqual((len(requests), len(spans)), (2, 6))
        locks = []
        for request in requests:
            lock, unlock = (span for span in spans if span['parent_span_id'] == request['span_id'])
            self.assertEqual((lock['name'], unlock['name']), ('tenure lock', 'tenure unlock'))
            for span in lock, unlock:
                self.assertEqual((span['trace_id'], span['tenure.name'], span['tenure.code'], span['tenure.token']),
                                 (request['trace_id'], 'printer', 'OK', lock['tenure.token']))
            locks.append(lock)
        first, second = sorted(locks, key=lambda lock: int(lock['tenure.token']))
        self.assertEqual(float(first['tenure.seconds_in_queue']), 0)
        self.assertGreater(float(second['tenure.seconds_in_queue']), 0)
        self.assertEqual(('tenure.holder' in first, 'tenure.holder' in second), (False, True))


if __name__ == '__main__':
    PROGRAMS = Path(sys.argv.pop(1))
    if not (PROGRAMS / 'traced').exists():
        print('skipped: OpenTelemetry is not installed')
        sys.exit(77)
    unittest.main()
