#!/usr/bin/env python3
"""Fills three members with locks and a large work group, and prints how long the status page takes to show its views.

    large_state.py PROGRAMS [LOCKS]

PROGRAMS is the directory with `tenure` and `hold_locks`. LOCKS is 1000000 by default.
"""
import contextlib
import statistics
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[3] / 'support'))
from browser import Browser, Tab  # noqa: E402
from cluster import ADMIN, Cluster  # noqa: E402


def median_ms(action, before=lambda: None):
    times = []
    for _ in range(5):
        before()
        start = time.monotonic()
        action()
        times.append(time.monotonic() - start)
    return f'{statistics.median(times) * 1000:6.1f} ms'


def main(programs, locks='1000000'):
    def name(i):
        return f'orders/{i:08}'
    middle = name(int(locks) // 2)
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as directory, \
            contextlib.closing(Cluster(programs, directory)) as cluster:
        cluster.tenure('history', '--record=orders/')
        start = time.monotonic()
        cluster.hold('filler:1', map(name, range(int(locks))))
        cluster.join('worker:1', ['large'], 65536)
        leader = cluster.leader()
        print(f'{cluster.read("status", leader)["locks"]} locks after {time.monotonic() - start:.1f} s')
        for path, query in (('status', {}), ('locks', {'after': middle}), ('history', {'newest_first': 1}),
                            ('history', {'contains': 'absent'}), ('groups', {}), ('group', {'name': 'large'})):
            print(median_ms(lambda: cluster.read(path, leader, **query)), f'api/{path}', query)
        with contextlib.closing(Browser(directory)) as browser:
            tab, page = Tab(browser, ADMIN), cluster.pages[leader]
            tab.open(page)
            for place in ('overview', 'locks', f'locks?after={middle}', f'locks?prefix={middle[:-1]}',
                          f'lock?name={middle}', 'history', 'history?q=absent', 'groups', 'group?name=large'):
                print(median_ms(lambda: tab.open(f'{page}#{place}'), before=lambda: tab.open(f'{page}#elections')),
                      f'#{place}, {len(tab.texts("tbody tr"))} rows')


if __name__ == '__main__':
    main(*sys.argv[1:]) if len(sys.argv) in (2, 3) else sys.exit(__doc__)
