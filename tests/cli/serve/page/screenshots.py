#!/usr/bin/env python3
"""Plays a small incident on three members, and takes pictures of each view: desktop and phone, light and dark.

    screenshots.py PROGRAMS DIRECTORY

PROGRAMS is the directory with `tenure` and `hold_locks`. DIRECTORY/status_page.png is the picture for the manual.
"""
import contextlib
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[3] / 'support'))
import processes  # noqa: E402
from browser import DESKTOP, PHONE, Browser, Tab  # noqa: E402
from cluster import ADMIN, NAMES, Cluster  # noqa: E402

LOST = 'billing/invoice-run'


def play(cluster):
    cluster.hold('orders-5c8e:212', [f'orders/{number}' for number in range(48210, 48290)])
    cluster.hold('export-91ab:866', ['reports/nightly-export'])
    cluster.tenure('history', '--record=billing/')
    holder = cluster.hold('billing-7f9c:4121', [LOST], ttl_seconds=10)
    successor = cluster.ask_for('billing-2d41:3977', [LOST])
    processes.until(lambda: cluster.read('lock', name=LOST)['waiting'], lambda: 'the first waiter')
    cluster.ask_for('billing-e03b:4410', [LOST])
    cluster.ask_for('export-44d0:871', ['reports/nightly-export'])
    processes.kill(holder)
    successor.stdout.readline()
    cluster.tenure('break', 'lock', 'reports/nightly-export', '--reason=stuck since the deploy')


def main(programs, pictures):
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as directory, \
            contextlib.closing(Cluster(programs, directory)) as cluster, \
            contextlib.closing(Browser(directory)) as browser:
        play(cluster)
        leader = cluster.leader()
        tab, page = Tab(browser, ADMIN), cluster.pages[leader]
        tab.call('Emulation.setScrollbarsHidden', hidden=True)
        tab.look((1280, 563), 'light')
        tab.open(f'{page}#history')
        tab.screenshot(f'{pictures}/status_page.png')

        def take(name, place):
            tab.open(f'{page}#{place}')
            for device, size in ('desktop', DESKTOP), ('phone', PHONE):
                for scheme in 'light', 'dark':
                    tab.look(size, scheme)
                    tab.screenshot(f'{pictures}/{name}-{device}-{scheme}.png')

        for _ in range(2):
            cluster.start_tenure('elect', 'scheduler', '--value=10.0.4.17:8080', '--', 'sleep', '600')
        cluster.start_tenure('once', 'charge-48213', '--scope=payments', '--', 'sleep', '600')
        for view in 'overview', 'history', 'locks', 'sessions', 'elections', 'operations':
            take(view, view)
        cluster.join('mailer-0b7e:530', ['mail/outbox'], 24)
        for weight in 1, 2:
            cluster.start_tenure('work', 'orders', '--partitions=6', f'--weight={weight}',
                                 f'--value=10.0.4.{weight}:8080', '--', 'sleep', '600')
        processes.until(lambda: cluster.read('group', name='orders')['members'] == 2, lambda: 'both members')
        take('groups', 'groups')
        take('group', 'group?name=orders')
        take('unowned', 'group?name=mail/outbox')
        take('lock', f'lock?name={LOST}')
        lost_ms = cluster.read('history', name=LOST, only_losses=1)['records'][0]['time_unix_ms']
        take('time', time.strftime('history?at=%FT%TZ', time.gmtime(lost_ms // 1000)))
        for name in set(NAMES) - {leader}:
            processes.kill(cluster.members[name])
        tab.until_text('#alert', 'no leader')
        take('no_leader', 'overview')


if __name__ == '__main__':
    main(*sys.argv[1:]) if len(sys.argv) == 3 else sys.exit(__doc__)
