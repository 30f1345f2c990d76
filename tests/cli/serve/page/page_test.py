#!/usr/bin/env python3
"""Tests the status page in headless Chromium, against three real members.

    page_test.py PROGRAMS [unittest's arguments]

PROGRAMS is the directory with `tenure`, `replica` and `hold_locks`. Exits with 77 if Chromium is missing. All tests
share one cluster, and run in the order of this file. The last ones drop the history and stop members.
"""
import contextlib
import datetime
import http.server
import json
import random
import secrets
import signal
import subprocess
import sys
import tempfile
import threading
import time
import unittest
import urllib.error
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[3] / 'support'))
import processes  # noqa: E402
from browser import CHROMIUM, DESKTOP, PHONE, Browser, Tab  # noqa: E402
from cluster import ADMIN, GROUP_VIEWER, NAMES, ORDERS_VIEWER, TEAM_VIEWER, Cluster  # noqa: E402

LOST = 'billing/invoice-run'
KILLED, SUCCESSOR = 'billing-7f9c:4121', 'billing-2d41:3977'
MARKUP = '<img src=x onerror=alert(1)>'
# Each name, and the text that the page shows for it.
ODD_NAMES = {
    b'odd/' + MARKUP.encode(): 'odd/' + MARKUP,
    b'odd/</script>"\'&amp;': 'odd/</script>"\'&amp;',
    b'odd/a b+c%41&d=#?': 'odd/a b+c%41&d=#?',
    b'odd/nul\0\n\x1b': r'odd/nul\x00\x0a\x1b',
    b'odd/\xff\xc3': r'odd/\xff\xc3',
    b'odd/\\xff': r'odd/\xff',
    'odd/می\u200cخواهم/👩\u200d💻'.encode(): 'odd/می\u200cخواهم/👩\u200d💻',
    'odd/a\u200db'.encode(): r'odd/a\xe2\x80\x8db',
    'odd/за\u200dказ'.encode(): r'odd/за\xe2\x80\x8dказ',
    'odd/\u202egpj.exe'.encode(): r'odd/\xe2\x80\xaegpj.exe',
    'odd/größe/שלום/🔒'.encode(): 'odd/größe/שלום/🔒',
}
LONG_NAME = b'long/' + b'\xfe' * 4091
# More than a member searches for one request.
BULK = [f'bulk/{i:03}/'.ljust(4096, 'x') for i in range(160)]
# A zone without daylight saving time, and with an offset that no rounding to hours gives.
ZONE, OFFSET = 'Asia/Kolkata', datetime.timezone(datetime.timedelta(hours=5, minutes=30))

# Gives the lowest contrast of any visible text (https://www.w3.org/TR/WCAG22/#dfn-contrast-ratio), and the luminance of
# the page. Unavailable links are exempt.
CONTRAST = r'''(() => {
  const luminance = (colour) => colour.match(/[\d.]+/g).slice(0, 3).map((each) => each / 255)
      .map((c) => c <= 0.04045 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4)
      .reduce((sum, c, i) => sum + c * [0.2126, 0.7152, 0.0722][i], 0);
  const behind = (element) => {
    const colour = getComputedStyle(element).backgroundColor;
    return colour === 'rgba(0, 0, 0, 0)' ? behind(element.parentElement) : luminance(colour);
  };
  const ratios = [...document.querySelectorAll('body *:not(a:not([href]))')]
      .filter((each) => each.checkVisibility() && [...each.childNodes].some((node) => node instanceof Text))
      .map((each) => [luminance(getComputedStyle(each).color) + 0.05, behind(each) + 0.05])
      .map(([a, b]) => Math.max(a / b, b / a));
  return [Math.min(...ratios), behind(document.body)];
})()'''


def await_applied():
    """Waits until all members have applied what the leader has committed."""
    commit = cluster.read('status', cluster.leader())['commit']
    for name in NAMES:
        def applied():
            return next(each['applied'] for each in cluster.read('status', name)['members'] if each['name'] == name)
        processes.until(lambda: applied() >= commit, lambda: f'{name} to catch up')


def setUpModule():
    global browser, cluster, tab, bases, loss
    directory = tempfile.TemporaryDirectory(ignore_cleanup_errors=True)
    unittest.addModuleCleanup(directory.cleanup)
    browser = Browser(directory.name)
    unittest.addModuleCleanup(browser.close)
    cluster = Cluster(PROGRAMS, directory.name)
    unittest.addModuleCleanup(cluster.close)

    processes.kill(cluster.hold(KILLED, [LOST], ttl_seconds=2))
    successor = cluster.ask_for(SUCCESSOR, [LOST])
    cluster.hold('orders-1:77', ['orders/1', 'orders/2'])
    cluster.ask_for('orders-2:78', ['orders/1'])
    cluster.hold(MARKUP, [*ODD_NAMES, LONG_NAME])
    cluster.tenure('history', '--record=bulk/')
    assert successor.stdout.readline() == 'held\n'
    cluster.hold('bulk:1', BULK)
    tab, bases = Tab(browser, ADMIN, ZONE), list(cluster.pages.values())
    await_applied()
    loss = cluster.read('history', name=LOST)['records'][0]


def proxy_with_path(token):
    """Starts a reverse proxy that serves n1's page under /tenure/, and adds the token or the certificate."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            if not self.path.startswith('/tenure/'):
                return self.send_error(404)
            try:
                answer = cluster.get(self.path.removeprefix('/tenure/'), token=token)
            except urllib.error.HTTPError as error:
                answer = error
            with answer:
                self.send_response_only(answer.status)
                for header in answer.headers.items():
                    self.send_header(*header)
                self.end_headers()
                self.wfile.write(answer.read())

        def log_message(self, *_):
            pass

    server = http.server.ThreadingHTTPServer(('127.0.0.1', 0), Handler)
    threading.Thread(target=server.serve_forever, args=[0.05], daemon=True).start()
    return server


class StatusPageTest(unittest.TestCase):
    def tearDown(self):
        """Checks that the page had no fault, and asked for nothing outside its own path."""
        tab.run('true')
        faults, requests, tab.faults, tab.requests = tab.faults, tab.requests, [], []
        self.assertEqual(faults, [])
        self.assertEqual([url for url in requests if not url.startswith(tuple(bases))], [])

    def open(self, place, member='n1'):
        tab.open(cluster.pages[member] + place)

    def await_updates(self, updates, viewer):
        def polls():
            return viewer.run('true') and sum(url.endswith('api/status') for url in viewer.requests)
        before = polls()
        viewer.until(lambda: polls() >= before + updates, f'{updates} updates')

    def rows(self, section=None, viewer=None):
        """The texts of the cells in each row of the view, or of one section."""
        selector = json.dumps(f'[data-key={section}] tbody tr' if section else 'tbody tr')
        return (viewer or tab).run(
            f'[...document.querySelectorAll({selector})].map((row) => [...row.cells].map((cell) => cell.innerText))')

    def assert_shows_loss(self):
        when, event, name, holder, why, successor = tab.texts('tr.loss td')[:6]
        local = datetime.datetime.fromtimestamp(loss['time_unix_ms'] // 1000, OFFSET)
        self.assertIn(local.strftime('%H:%M:%S'), when)
        self.assertEqual((event, name), ('Lost: expired', LOST))
        self.assertIn(KILLED, holder)
        self.assertIn('no renewal for 2s', why)
        self.assertIn('not counting time without a leader', why)
        self.assertIn(SUCCESSOR, successor)

    def test_keyboard_alone_finds_who_lost_a_lock_at_a_time_and_why_and_who_got_it_next(self):
        self.open('')
        self.assert_shows_loss()
        tab.press('Tab')
        self.assertEqual(tab.run('document.activeElement.textContent'), LOST)
        minute = datetime.datetime.fromtimestamp(loss['time_unix_ms'] // 1000, OFFSET).strftime('%H:%M')
        tab.navigate(lambda: tab.press('2'))
        tab.navigate(lambda: tab.press('/', *'invoice', 'Tab', *minute, 'Enter'))
        self.assert_shows_loss()
        self.assertIn(f'{minute}:00', tab.texts('tr.asked')[0])
        self.assertIn('UTC+05:30', tab.texts('tr.day')[0])
        self.assertEqual(set(tab.texts('td.name')), {LOST})
        # The URL alone leads to the same records.
        tab.navigate(lambda: tab.call('Page.reload'))
        self.assert_shows_loss()
        self.assertEqual(tab.run('document.forms[0].q.value'), 'invoice')

    def test_overview_shows_storage_and_limits_and_a_session_its_locks_and_an_expiry_takes_one_row(self):
        self.open('')
        self.assertEqual([row[4] for row in self.rows('Members') if 'serves' in row[0]], ['memory'])
        self.assertIn(['key_memory_bytes', '0\xa0B', '4\xa0GiB', '0\xa0%'], self.rows('Limits'))
        self.assertTrue(tab.follow('Sessions'))
        self.assertIn(['orders-1:77', 'orders/1\norders/2'], [[row[0], row[2]] for row in self.rows()])
        self.open(f'#history?q={KILLED[:-1]}')
        self.assertEqual(sum(KILLED in ''.join(row) for row in self.rows()), 1)

    def test_page_of_a_replica_shows_its_voters_and_has_one_count_of_locks_beside_a_group(self):
        secret = Path(self.enterContext(tempfile.TemporaryDirectory())) / 'secret'
        secret.write_text(secrets.token_hex(32))
        port, http_port = processes.free_ports(2)
        variables = {'TENURE_CLUSTER': f'dns://localhost:{port}', 'TENURE_SECRET_FILE': str(secret)}
        own = {'TENURE_ADDRESS': f'127.0.0.1:{port}', 'TENURE_ZONE': 'west', 'TENURE_HTTP': f'127.0.0.1:{http_port}'}
        replica = processes.start([f'{PROGRAMS}/replica', '127.0.0.1:0'], env=variables | own,
                                  stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(processes.kill, replica)
        subprocess.run([f'{PROGRAMS}/tenure', 'init'], env=variables, check=True, stdout=subprocess.DEVNULL)
        viewer = Tab(browser)
        self.addCleanup(viewer.close)
        viewer.open(f'http://127.0.0.1:{http_port}/')
        viewer.until_text('[data-key=Members] td', 'west')
        self.assertEqual(dict(zip(viewer.texts('dt'), viewer.texts('dd'), strict=True))['Volunteers'], '0')

        for words in ('lock', 'printer'), ('work', 'mail', '--partitions=6'):
            client = processes.start([f'{PROGRAMS}/tenure', *words, '--', 'sleep', '600'], env=variables,
                                     stdin=subprocess.DEVNULL)
            self.addCleanup(client.wait)
            self.addCleanup(client.terminate)
        self.assertTrue(viewer.follow('Groups'))
        viewer.until(lambda: self.rows(viewer=viewer) == [['mail', '6', '1', '0']], 'the group')
        self.assertTrue(viewer.follow('Locks'))
        viewer.until(lambda: viewer.texts('td.title') == ['printer'], 'the lock')
        self.assertTrue(viewer.follow('Overview'))
        self.assertEqual(viewer.texts('dl [data-key=Locks] dd'), ['1'])
        self.assertEqual(viewer.faults, [])

    def test_value_is_shown_with_its_size_and_revision_but_without_its_bytes(self):
        cluster.tenure('value', 'set', 'db/paused', 'secret')
        cluster.tenure('value', 'set', 'other', '')
        await_applied()
        self.open('')
        self.assertTrue(tab.follow('Values'))
        listed = cluster.read('values')
        self.assertEqual([(row[0], *row[2:]) for row in self.rows()],
                         [('db/paused', str(listed['rows'][0]['revision']), '6\xa0B'),
                          ('other', str(listed['rows'][1]['revision']), '0\xa0B')])
        self.assertNotIn('secret', json.dumps(listed))

    def test_viewer_with_a_certificate_sees_what_its_rule_allows_and_keeps_its_prefix_across_tabs(self):
        cluster.hold('db:1', ['db/vacuum'])
        await_applied()
        proxy = proxy_with_path(None)
        self.addCleanup(proxy.server_close)
        self.addCleanup(proxy.shutdown)
        with contextlib.closing(Tab(browser)) as viewer:
            viewer.open(f'http://127.0.0.1:{proxy.server_port}/tenure/#locks?prefix=db/')
            self.assertEqual(viewer.texts('td.title'), ['db/vacuum'])
            self.assertTrue(viewer.follow('Values'))
            viewer.until(lambda: viewer.texts('td.title') == ['db/paused'], 'the value')
            self.assertTrue(viewer.follow('Overview'))
            self.assertIn('with those of work groups', viewer.texts('dl [data-key=Locks] dd')[0])
            self.assertEqual(viewer.faults, [])
        with self.assertRaisesRegex(urllib.error.HTTPError, '403'):
            cluster.get('api/values', token=None)
        tab.call('Page.bringToFront')

    def test_long_names_that_differ_in_the_middle_show_their_difference(self):
        names = [f'alike/{"a" * 100}/{middle}/{"z" * 100}' for middle in ('customer-17', 'customer-18', 'customer-180')]
        cluster.hold('alike:1', names)
        await_applied()
        self.open('#locks?prefix=alike/')
        for shown, name in zip(tab.texts('td.title'), names, strict=True):
            self.assertIn(f'/{name.split("/")[2]}/', shown)
            self.assertLess(len(shown), 120)

    def test_reservation_is_shown_without_its_id(self):
        cluster.tenure('lock', 'reserved/1', '--reservation=secret', '--reserve-for=1h', '--value=row 7', '--', 'true')
        self.addCleanup(cluster.tenure, 'break', 'lock', 'reserved/1', '--reservation')
        await_applied()
        self.open('#locks?prefix=reserved/')
        self.assertIn('reserved by', self.rows()[0][1])
        self.open('#lock?name=reserved/1')
        self.assertIn('row 7', self.rows('Reservation')[0][0])
        self.assertNotIn('secret', json.dumps(cluster.read('lock', name='reserved/1')) + tab.texts('body')[0])

    def test_search_for_a_holder_passes_empty_pages_and_finds_the_next_holder(self):
        first = cluster.read('history', contains=KILLED, newest_first=1)
        self.assertEqual(first['records'], [])
        self.assertNotEqual(first['next'], 0)
        self.open(f'#history?q={KILLED}')
        self.assert_shows_loss()

    def test_times_are_read_in_each_documented_form_and_nonsense_is_refused(self):
        self.open('#history')

        def parse(text):
            return tab.run(f'import("./time.js").then((time) => time.parseTime({json.dumps(text)}) || null)')
        instant = int(datetime.datetime(2026, 3, 1, 3, 12, 40, tzinfo=OFFSET).timestamp() * 1000)
        for text in '2026-03-01 03:12:40', '2026-02-28T21:42:40Z', '2026-02-28 22:42:40+01:00':
            self.assertEqual(parse(text), instant, text)
        before = tab.run('Date.now()')
        two_hours_ago, last_0312 = parse('2h ago'), parse('3:12')
        after = tab.run('Date.now()')
        self.assertTrue(before <= two_hours_ago + 7_200_000 <= after)
        self.assertTrue(before - 86_400_000 < last_0312 <= after)
        self.assertEqual((last_0312 - instant + 40_000) % 86_400_000, 0)
        for text in 'soon', '25:00', '2026-13-01', 'T', '12':
            self.assertIsNone(parse(text), text)
        tab.press('/', 'Tab', *'soon', 'Enter')
        self.assertIn('Write a time', tab.run('document.forms[0].at.validationMessage'))

    def test_history_pages_show_each_record_once_in_both_directions(self):
        self.open('#history?prefix=bulk/')

        def numbers():
            return [int(name.split('/')[1]) for name in tab.texts('td.name')]
        pages = [numbers()]
        while tab.follow('Older'):
            pages.append(numbers())
        granted = cluster.read('history', prefix='bulk/', newest_first=1)['records']
        self.assertEqual(pages[0], [int(record['name'].split('/')[1]) for record in granted])
        self.assertEqual(sorted(sum(pages, [])), list(range(len(BULK))))
        for page in reversed(pages[:-1]):
            self.assertTrue(tab.follow('Newer'))
            self.assertEqual(numbers(), page)
        self.assertFalse(tab.follow('Newer'))

    def test_odd_names_stay_text_and_their_links_lead_to_their_locks(self):
        self.open('#locks?prefix=odd/')
        self.assertEqual(tab.texts('td.title'), [ODD_NAMES[name] for name in sorted(ODD_NAMES)])
        for shown in ODD_NAMES.values():
            self.assertTrue(tab.follow(shown))
            self.assertEqual((tab.texts('h1 bdi'), tab.texts('td.title')), ([shown], [MARKUP]))
            self.assertEqual(tab.run('document.querySelectorAll("img, body script").length'), 0)
            tab.navigate(lambda: tab.run('history.back()'))
        self.open('#locks?prefix=long/')
        tab.navigate(lambda: tab.press('Tab', 'Tab', 'Tab', 'Enter'))
        self.assertEqual((tab.texts('h1 bdi'), tab.texts('td.title')), (['long/' + r'\xfe' * 4091], [MARKUP]))

    def test_search_takes_a_backslash_as_it_is_typed(self):
        name = r'C:\xdata\file'
        cluster.hold('windows:1', [name])
        await_applied()
        self.open('#locks')
        tab.navigate(lambda: tab.press('/', *name, 'Enter'))
        self.assertEqual(tab.texts('td.title'), [name])
        self.assertEqual(tab.run('document.forms[0].prefix.value'), name)
        self.assertEqual(tab.texts('.byte'), [])

    def test_pages_of_random_names_show_each_lock_once(self):
        generator = random.Random(36)
        names = {b'random/\xff' + generator.randbytes(generator.randrange(1, 12)).replace(b'\\', b'/')
                 for _ in range(130)}
        cluster.hold('random:1', names)
        await_applied()
        self.open(r'#locks?prefix=random/\xff')
        pages = [tab.texts('td.title')]
        while tab.follow('Next'):
            pages.append(tab.texts('td.title'))
        self.assertEqual([len(page) for page in pages], [50, 50, len(names) - 100])
        self.assertEqual([text.encode().decode('unicode_escape').encode('latin-1') for text in sum(pages, [])],
                         sorted(names))
        self.assertTrue(tab.follow('Previous'))
        self.assertEqual(tab.texts('td.title'), pages[1])

    def test_update_keeps_focus_and_selection_and_scroll_position(self):
        cluster.hold('live:1', [f'live/b{i:02}' for i in range(40)])
        self.open('#locks?prefix=live/')
        tab.until(lambda: len(tab.texts('td.title')) == 40, 'all locks')
        earlier = len(tab.requests)
        tab.run('''window.link = document.querySelectorAll('td.title a')[20];
                   link.focus(); link.scrollIntoView({block: 'center'}); getSelection().selectAllChildren(link)''')
        state = '[document.activeElement === link, getSelection().toString(), link.getBoundingClientRect().top]'
        _, _, top = tab.run(state)
        cluster.hold('live:2', ['live/a1', 'live/a2', 'live/a3'])
        tab.until_text('td.title', 'live/a3')
        focused, selected, top_after = tab.run(state)
        self.assertEqual((focused, selected), (True, 'live/b20'))
        self.assertAlmostEqual(top_after, top, delta=1)
        self.assertEqual({url.split('api/')[1].split('?')[0] for url in tab.requests[earlier:]}, {'status', 'locks'})

    def test_paused_page_asks_for_nothing_until_it_is_resumed(self):
        self.open('#locks?prefix=paused/')
        tab.run('document.getElementById("pause").click()')
        cluster.hold('paused:1', ['paused/1'])
        await_applied()
        self.assertIn('Paused', tab.texts('#freshness')[0])
        requests = len(tab.requests)
        # The event asks for an update at once, as the timer would later.
        tab.run('document.dispatchEvent(new Event("visibilitychange")); fetch("api/sessions").then(() => true)')
        self.assertEqual(tab.requests[requests:], [cluster.pages['n1'] + 'api/sessions'])
        tab.run('document.getElementById("pause").click()')
        tab.until_text('td.title', 'paused/1')

    def test_break_appears_live_and_hidden_tab_asks_for_nothing_until_it_is_shown(self):
        self.open('#history?prefix=orders/&at=2020-01-01T00:00:00Z')
        cluster.tenure('break', 'lock', 'orders/2', '--reason=first')
        tab.until_text('tr.loss', 'none recorded so far')
        # The other viewer gives its token as a person does: as a password.
        other = Tab(browser)
        other.open(cluster.pages['n2'].replace('//', f'//viewer:{ORDERS_VIEWER}@') + '#lock?name=orders/1')
        self.assertEqual(other.texts('td.title'), ['orders-1:77', 'orders-2:78'])
        self.assertTrue(tab.run('document.hidden'))
        requests = len(tab.requests)
        cluster.tenure('break', 'lock', 'orders/1', '--reason=stuck since the deploy')
        other.until_text('tr.loss', 'stuck since the deploy')
        self.assertIn('orders-2:78', other.texts('tr.loss td')[5])
        other.until(lambda: other.texts('td.title') == ['orders-2:78'], 'the next holder')
        self.await_updates(1, other)
        self.assertEqual(len(tab.requests), requests)
        other.close()
        tab.call('Page.bringToFront')
        tab.until_text('tr.loss', 'orders-2:78')
        self.assertEqual(tab.texts('tr.loss td.name'), ['orders/1', 'orders/2'])

    def test_elections_and_sharers_and_operations_are_shown_without_outcome_or_fingerprint(self):
        for value in 'a:80', 'b:80':
            cluster.start_tenure('elect', 'scheduler', f'--value={value}', '--ttl=60s', '--', 'sleep', '600')
            cluster.start_tenure('lock', 'config', '--shared', '--ttl=60s', '--', 'sleep', '600')
        cluster.start_tenure('once', 'running', '--scope=pay', '--fingerprint=secret', '--ttl=60s', '--', 'sleep',
                             '600')
        cluster.tenure('once', 'done', '--scope=pay', '--fingerprint=secret', '--', 'echo', 'secret')
        for path, has_settled in (('election?name=scheduler', lambda it: it['waiters']),
                                  ('lock?name=config', lambda it: it['shares'] == 2),
                                  ('operations', lambda it: [row['key'] for row in it['rows']] == ['running'])):
            processes.until(lambda: has_settled(json.load(cluster.get(f'api/{path}'))), lambda: path)
        self.open('#elections')
        self.assertTrue(tab.follow('scheduler'))
        self.assertEqual(sorted(tab.texts('td.title .below')), ['value a:80', 'value b:80'])
        self.open('#lock?name=config')
        self.assertEqual(len(tab.texts('td.title')), 2)
        self.assertIn('shared by 2', tab.texts('.note'))
        self.assertTrue(tab.follow('Sessions'))
        self.assertIn(SUCCESSOR, tab.texts('td.title'))
        self.assertTrue(tab.follow('Operations'))
        self.assertEqual(tab.texts('td.title'), ['pay/running'])
        for path in 'operations', 'sessions':
            self.assertNotIn('secret', json.dumps(cluster.read(path)))

    def test_list_counts_the_holders_of_permits(self):
        for _ in range(3):
            cluster.start_tenure('lock', 'pool', '--permits=1/3', '--ttl=60s', '--', 'sleep', '600')
        self.open('#locks?prefix=pool')
        tab.until_text('td.text', ' and 2 more · 3 of 3 permits taken')

    def test_operation_without_a_scope_leads_to_its_history(self):
        cluster.tenure('history', '--record=bulk/', '--record=unscoped')
        once = cluster.start_tenure('once', 'unscoped', '--ttl=60s', '--', 'sleep', '600')
        self.open('#operations')
        tab.until(lambda: 'unscoped' in tab.texts('td.title'), 'the operation')
        self.assertTrue(tab.follow('unscoped'))
        self.assertEqual(tab.texts('td.name'), ['operation unscoped'])
        once.terminate()
        once.wait()

    def test_keyboard_leads_to_a_group_with_its_shares_and_owners_and_a_dead_member_leaves(self):
        def work(*flags):
            return cluster.start_tenure('work', 'orders', '--partitions=4', *flags, '--', 'sleep', '600')
        work('--weight=3', f'--value={MARKUP}', '--ttl=60s')
        light = work('--value=b:80', '--ttl=2s')
        self.open('')
        tab.navigate(lambda: tab.press('7'))
        tab.until(lambda: self.rows() == [['orders', '4', '2', '0']], 'the group')
        tab.navigate(lambda: tab.press('Tab', 'Tab', 'Tab', 'Enter'))

        def members():
            return sorted((row[0].split('\n')[-1], *row[2:]) for row in self.rows('Members'))
        tab.until(lambda: members() == [(f'value {MARKUP}', '3', '3', '3'), ('value b:80', '1', '1', '1')], 'shares')
        self.assertEqual(tab.run('document.querySelectorAll("img").length'), 0)
        holders = [cluster.read('lock', name=f'groups/orders:{number}')['holder'] for number in range(4)]
        self.assertEqual(self.rows('Partitions'), [[str(number), holder['label'], str(holder['session']),
                                                    str(holder['token'])] for number, holder in enumerate(holders)])
        processes.kill(light)
        tab.until(lambda: members() == [(f'value {MARKUP}', '3', '4', '4')], 'the takeover')
        for place in '', '#group?name=orders':
            self.open(place)
            tab.until_text('tr.loss', 'groups/orders:')
            self.assertRegex(tab.texts('tr.loss td.name')[0], r'^groups/orders:\d')
            self.assertNotRegex(''.join(tab.texts('td.name')), ':(members|memos|size)')

    def test_session_of_a_worker_shows_its_partitions(self):
        cluster.join('mailer:1', ['mail'], 3)
        processes.until(lambda: cluster.read('group', name='mail')['unowned'] == 0, lambda: 'the owners')
        self.open('#sessions')
        holds, = (row[2] for row in self.rows() if row[0] == 'mailer:1')
        self.assertEqual(holds.split('\n'), ['member of group mail', 'partition 0', 'partition 1', 'partition 2'])

    def test_search_in_groups_hides_nothing_in_other_views(self):
        self.open('#groups')
        tab.navigate(lambda: tab.press('/', *'mail', 'Enter'))
        self.assertTrue(tab.follow('Elections'))
        self.assertEqual(tab.texts('td.title'), ['scheduler'])
        self.assertTrue(tab.follow('Overview'))
        self.assertIn('groups/orders:', tab.texts('tr.loss td.name')[0])

    def test_link_to_a_holders_session_shows_that_session_and_then_its_end(self):
        holder = cluster.hold('ending:1', ['ending'], ttl_seconds=2)
        cluster.hold('later:0', ['later'])
        await_applied()
        self.open('#lock?name=ending')
        self.assertTrue(tab.follow(str(cluster.read('lock', name='ending')['holder']['session'])))
        self.assertEqual([(row[0], row[2]) for row in self.rows()], [('ending:1', 'ending')])
        processes.kill(holder)
        tab.until_text('.empty', 'This session has ended')
        self.assertEqual(self.rows(), [])
        self.assertTrue(tab.follow('Search the history of ending:1'))
        self.assertEqual(tab.texts('tr.loss td.name'), ['ending'])

    def test_list_of_locks_leaves_out_those_of_groups(self):
        cluster.hold('after-groups:1', ['guard'])
        await_applied()
        self.open('#locks?prefix=g')
        self.assertEqual(tab.texts('td.title'), ['guard'])
        self.open('#locks?prefix=groups')
        self.assertIn('apart from those of work groups', tab.texts('.empty')[0])

    def test_lock_of_a_group_leads_to_the_group_from_each_view(self):
        for place in 'history?prefix=groups/', 'locks?prefix=groups/', 'lock?name=groups/orders:2':
            self.open(f'#{place}')
            self.assertTrue(tab.follow('group orders'), place)
            self.assertEqual((tab.texts('h1 bdi'), tab.texts('[aria-current]')), (['orders'], ['Groups']))
        self.open('#group?name=absent')
        self.assertIn('No process is in this group.', tab.texts('.empty'))

    def test_pages_of_groups_show_each_once_and_pass_other_locks_and_odd_names_stay_text(self):
        # The locks of "g1" sort after those of "g10".
        names = [f'many/g{i}' for i in range(55)]
        cluster.join('many:1', names, 1)
        cluster.join(MARKUP, ODD_NAMES, 1)
        cluster.hold('by-hand:1', ['groups/many/g1;', 'groups/many/g2x:0', *(f'groups/many/g3-{i}' for i in range(40))])
        await_applied()
        self.open('#groups')
        tab.navigate(lambda: tab.press('/', *'many/', 'Enter'))
        first = tab.texts('td.title')
        self.assertTrue(tab.follow('Next'))
        self.assertEqual(first + tab.texts('td.title'), sorted(names, key=lambda name: name + ':'))
        self.assertFalse(tab.follow('Next'))
        self.assertTrue(tab.follow('Previous'))
        self.assertEqual(tab.texts('td.title'), first)
        self.open('#groups?prefix=groups/odd/')
        self.assertCountEqual(tab.texts('td.title'), ODD_NAMES.values())
        for shown in ODD_NAMES.values():
            self.assertTrue(tab.follow(shown))
            self.assertEqual((tab.texts('h1 bdi'), tab.texts('td.title')), ([shown], [MARKUP]))
            self.assertEqual(tab.run('document.querySelectorAll("img, body script").length'), 0)
            tab.navigate(lambda: tab.run('history.back()'))

    def test_one_request_for_groups_passes_a_bounded_number_of_other_locks(self):
        cluster.hold('by-hand:2', [f'groups/stray/{i}:0' for i in range(200)])
        cluster.join('stray:1', ['stray/last'], 1)
        await_applied()
        self.open('#groups?prefix=groups/stray/')
        self.assertIn('Go on with Next', tab.texts('.empty')[0])
        self.assertTrue(tab.follow('Next'))
        self.assertEqual(tab.texts('td.title'), ['stray/last'])

    def test_partitions_are_paged_by_number_and_those_without_an_owner_stand_out(self):
        cluster.join('large:1', ['team-a/large'], 1100)
        cluster.join('small:1', ['team-a/small'], 20)
        for name, unowned in ('team-a/large', 110), ('team-a/small', 2):
            processes.until(lambda: cluster.read('group', name=name)['unowned'] == unowned, lambda: name)
        self.open('#groups?prefix=groups/team-a/')
        self.assertEqual(self.rows(), [['team-a/large', '1,100', '1', 'not counted'], ['team-a/small', '20', '1', '2']])
        self.assertTrue(tab.follow('team-a/large'))
        self.assertEqual(tab.texts('.facts dd'), ['1,100', '1', '110'])
        self.assertEqual(self.rows('Members')[0][2:], ['1', '1,100', '990'])

        def numbers():
            return [int(row[0]) for row in self.rows('Partitions')]
        self.assertEqual(numbers(), list(range(50)))
        self.assertEqual(tab.texts('tr.unowned td:first-child'), ['7', '17', '27', '37', '47'])
        self.assertTrue(tab.follow('Next'))
        self.assertEqual(numbers(), list(range(50, 100)))
        self.assertEqual(tab.run('document.activeElement.textContent'), 'Partitions')
        tab.navigate(lambda: tab.press('/', *'1080', 'Enter'))
        self.assertEqual(numbers(), list(range(1080, 1100)))
        self.assertFalse(tab.follow('Next'))
        tab.navigate(lambda: tab.run('document.forms[0].unowned.click()'))
        self.assertEqual(numbers(), [1087, 1097])
        self.assertTrue(tab.follow('Previous'))
        self.assertEqual(numbers(), list(range(587, 1087, 10)))

    def test_viewer_with_a_rule_for_some_groups_sees_those_and_no_others(self):
        for token, entered, names in ((GROUP_VIEWER, 'orders', ['orders']),
                                      (GROUP_VIEWER, 'groups/orders:', ['orders']),
                                      (TEAM_VIEWER, 'team-a/', ['team-a/large', 'team-a/small'])):
            with self.subTest(entered), contextlib.closing(Tab(browser, token)) as viewer:
                viewer.open(cluster.pages['n1'] + '#groups')
                self.assertIn('Rules can limit you to some groups', viewer.texts('#view')[0])
                viewer.navigate(lambda: viewer.press('/', *entered, 'Enter'))
                viewer.until(lambda: viewer.texts('td.title') == names, 'the groups')
                self.assertTrue(viewer.follow(names[-1]))
                self.assertTrue(self.rows('Partitions', viewer))
                self.assertIn(f'groups/{names[-1]}:', viewer.texts('[data-key=History]')[0])
                # The prefix goes along as one of locks.
                self.assertTrue(viewer.follow('Locks'))
                self.assertIn(f'groups/{names[0]}:0', viewer.texts('td.title > a'))
                self.assertEqual(viewer.faults, [])
                for path in 'groups', 'groups?prefix=many/', 'group?name=many/g1':
                    with self.assertRaisesRegex(urllib.error.HTTPError, '403'):
                        cluster.get(f'api/{path}', token=token)
        tab.call('Page.bringToFront')

    def test_operations_are_listed_while_members_observe_their_groups(self):
        self.assertEqual([row['key'] for row in cluster.read('operations')['rows']], ['running'])

    def test_each_view_fits_a_phone_and_has_contrast_in_dark_and_light(self):
        for place in ('overview', 'history?at=2020-01-01T00:00:00Z', 'locks', 'elections', 'operations', 'sessions',
                      f'lock?name={BULK[0]}', 'election?name=scheduler', 'groups', 'group?name=team-a/small', 'values'):
            self.open(f'#{place}')
            for size, scheme in (PHONE, 'dark'), (DESKTOP, 'light'):
                with self.subTest(place=place[:30], scheme=scheme):
                    tab.look(size, scheme)
                    self.assertLessEqual(tab.run('document.documentElement.scrollWidth'), size[0])
                    contrast, luminance = tab.run(CONTRAST)
                    self.assertGreaterEqual(contrast, 4.5)
                    self.assertEqual(luminance < 0.5, scheme == 'dark')

    def test_viewer_with_a_prefix_is_told_why_and_can_enter_it_under_the_path_of_a_proxy(self):
        proxy = proxy_with_path(ORDERS_VIEWER)
        self.addCleanup(proxy.server_close)
        self.addCleanup(proxy.shutdown)
        bases.append(f'http://127.0.0.1:{proxy.server_port}/tenure/')
        tab.open(bases[-1] + '#locks')
        self.assertIn('Enter a prefix that your rules cover', tab.texts('#view')[0])
        self.await_updates(2, tab)
        self.assertEqual(sum('api/locks' in url for url in tab.requests), 1)
        tab.navigate(lambda: tab.press('/', *'orders/', 'Enter'))
        self.assertEqual(tab.texts('td.title'), ['orders/1'])
        tab.navigate(lambda: tab.press('Escape', '2'))
        self.assertEqual(set(tab.texts('td.name')), {'orders/1', 'orders/2'})
        self.assertNotIn('bulk/', tab.texts('body')[0])
        self.assertTrue(tab.follow('Sessions'))
        self.assertIn('needs a rule with the prefix *', tab.texts('#view')[0])
        for path in ('sessions', 'locks', 'elections', 'operations', 'history', 'history?contains=orders/',
                     f'lock?name={LOST}', 'election?name=scheduler', f'history?name={LOST}&prefix=orders/'):
            with self.subTest(path), self.assertRaisesRegex(urllib.error.HTTPError, '403'):
                cluster.get(f'api/{path}', token=ORDERS_VIEWER)

    def test_answers_forbid_sniffing_and_framing_and_caching_and_bad_requests_are_refused(self):
        for path in '', 'app.js', 'api/status':
            with cluster.get(path) as answer:
                self.assertRegex(answer.headers['Content-Security-Policy'],
                                 "default-src 'none'.*frame-ancestors 'none'")
                self.assertEqual(answer.headers.get_all('X-Content-Type-Options'), ['nosniff'])
                self.assertEqual(answer.headers.get_all('Cache-Control'), ['no-store'])
        for path, status in (('api/sessions?after=x', 400), ('api/history?limit=-1', 400), ('api/lock', 400),
                             ('api/group', 400), ('api/group?name=a:b', 400), ('api/group?name=a&from=x', 400),
                             ('api/operation?scope=pay&key=done', 404)):
            with self.subTest(path), self.assertRaisesRegex(urllib.error.HTTPError, str(status)):
                cluster.get(path)
        with self.assertRaisesRegex(urllib.error.HTTPError, '401'):
            cluster.get('api/status', token='unknown')

    def test_outage_is_the_reason_only_for_a_holder_that_did_not_renew_after_it(self):
        def stalls():
            records = cluster.read('history', since_unix_ms=began_ms)['records']
            return any(each['event'] == 'stalled' for each in records)
        earlier = cluster.hold('earlier:1', ['outage/earlier'], ttl_seconds=10)
        began_ms = time.time_ns() // 1_000_000
        for member in cluster.members.values():
            member.send_signal(signal.SIGSTOP)
        processes.kill(earlier)
        time.sleep(3)  # the outage
        for member in cluster.members.values():
            member.send_signal(signal.SIGCONT)
        processes.until(stalls, lambda: 'the record of the outage')
        processes.kill(cluster.hold('later:1', ['outage/later'], ttl_seconds=2))
        for name, names_outage in ('outage/later', False), ('outage/earlier', True):
            self.open(f'#history?prefix={name}')
            tab.until_text('tr.loss', 'no renewal')
            self.assertEqual('no working leader' in tab.texts('tr.loss')[0], names_outage, name)

    def test_dropped_records_are_reported(self):
        self.open('#history?losses=1&prefix=billing/')
        self.assertNotIn('Dropped', tab.texts('#view')[0])
        cluster.tenure('history', '--bytes=256KiB')
        tab.until_text('.note', 'Dropped to save space')
        self.assertEqual(tab.texts('td.name').count(LOST), 1)

    def test_page_says_when_its_member_has_no_leader_and_when_it_stops(self):
        leader = cluster.leader()
        follower, other = (name for name in NAMES if name != leader)
        self.open('', leader)
        self.assertNotIn('unknown', tab.texts('table')[0])
        self.open('', follower)
        self.assertCountEqual([row[1] for row in self.rows('Members')], ['leader', 'follower', 'follower'])
        self.assertIn(f'Only the leader knows the lag of the other members. Open the page of {leader}',
                      tab.texts('#view')[0])
        self.assertEqual(tab.texts('#freshness'), ['Live'])
        for name in leader, other:
            processes.kill(cluster.members[name])
        tab.until_text('#alert', f'{follower} knows no leader, so what you see may be old')
        tab.until_text('#alert code', 'tenure member recover')
        self.assertNotIn('`', tab.texts('#alert')[0])
        self.assertEqual(tab.texts('#alert p')[0], 'no leader is known')
        tab.until_text('table .bad', 'no')
        self.assertTrue(tab.follow('Locks'))
        cluster.members[follower].send_signal(signal.SIGSTOP)
        tab.until_text('#alert', f'{follower} does not answer')
        self.assertEqual(tab.texts('#freshness'), ['Not live'])
        self.assertIn(LOST, tab.texts('td.title'))
        cluster.members[follower].send_signal(signal.SIGCONT)
        tab.until_text('#alert', f'{follower} knows no leader')

    def test_member_that_has_restarted_alone_says_that_it_knows_nothing_yet(self):
        for member in cluster.members.values():
            processes.kill(member)
        cluster.members['n1'] = processes.start(cluster.members['n1'].args, stderr=subprocess.DEVNULL)

        def answers():
            with contextlib.suppress(OSError):
                return cluster.read('status')
        processes.until(answers, lambda: 'n1')
        self.open('')
        for fact in 'Sessions', 'Locks', 'Cluster':
            self.assertEqual(tab.texts(f'[data-key={fact}] dd'), ['not known yet'])
        self.assertIn('knows nothing yet', tab.texts('.empty')[0])
        self.assertTrue(tab.follow('Locks'))
        self.assertIn('n1 has no state', tab.texts('#view')[0])


if __name__ == '__main__':
    if CHROMIUM is None:
        print('skipped: chromium is not installed')
        sys.exit(77)
    PROGRAMS = sys.argv.pop(1)
    loader = unittest.TestLoader()

    def line_of(name):
        return getattr(StatusPageTest, name).__code__.co_firstlineno
    loader.sortTestMethodsUsing = lambda a, b: line_of(a) - line_of(b)
    unittest.main(testLoader=loader, verbosity=2)
