#!/usr/bin/python3 -B
"""Checks a built site: its links, its classes, and in Chromium its search and its width.

    tests/site/site_test.py SITE [DIRECTORY_FOR_SCREENSHOTS]
"""
import functools
import html
import http.server
import os
import re
import sys
import tempfile
import threading
import unittest
import urllib.parse
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / 'tests/support'))
import browser  # noqa: E402

SITE = Path(sys.argv[1]).resolve()
PICTURES = sys.argv[2:]


@functools.cache
def anchors(page):
    return set(re.findall(r' (?:id|name)="([^"]*)"', page.read_text()))


class FilesTest(unittest.TestCase):
    def test_each_link_has_its_target_and_nothing_is_loaded_from_outside(self):
        wrong = []
        for page in SITE.rglob('*.html'):
            for tag, target in re.findall(r'<(\w+) [^<>]*?\b(?:href|src)="([^"]*)"', page.read_text()):
                url = urllib.parse.urlsplit(html.unescape(target))
                if page.name == '404.html' or url.scheme == 'javascript' or (url.scheme and tag == 'a'):
                    continue
                if url.fragment == 'nested-classes':  # Doxygen links to that section even if all of them are private
                    continue
                file = (page.parent / urllib.parse.unquote(url.path)).resolve() if url.path else page
                if url.netloc or not file.is_file() or (url.fragment and url.fragment not in anchors(file)):
                    wrong.append(f'{page.relative_to(SITE)}: {target}')
        self.assertFalse(wrong, '\n'.join(wrong))

    def test_each_item_of_a_list_row_of_a_table_and_block_of_code_is_shown_as_one(self):
        for page in (ROOT / 'docs').glob('*/*.md'):
            text, blocks = re.subn(r'^ *```.*?^ *```', '', page.read_text(), flags=re.M | re.S)
            shown = (SITE / page.relative_to(ROOT).with_suffix('.html')).read_text().partition('<article')[2]
            with self.subTest(page=page):
                self.assertEqual(shown.count('<li>'), len(re.findall(r'^ *(-|\d+\.) ', text, re.M)))
                self.assertEqual(shown.count('<tr>'), len(re.findall(r'^\|(?!-)', text, re.M)))
                self.assertEqual(shown.count('<div class="highlight">'), blocks)

    def test_each_public_class_has_a_page(self):
        listed = set(re.findall(r'target="_self">(\w+)', (SITE / 'api/annotated.html').read_text()))
        declared = set()
        for header in (ROOT / 'include/tenure').rglob('*.h'):
            public = re.sub(r'^namespace \S*internal \{\n.*?^\}  // namespace \S*internal', '', header.read_text(),
                            flags=re.M | re.S)
            if 'internal' not in header.parts:
                declared.update(re.findall(r'^(?:class|struct) (?:\[\[\w+\]\] )?(\w+)[^;\n]*\{', public, re.M))
        self.assertGreater(len(declared), 100)
        self.assertEqual(declared - listed, set())


class QuietHandler(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


@unittest.skipUnless('CI' in os.environ or browser.CHROMIUM, 'chromium is missing')
class BrowserTest(unittest.TestCase):
    def setUp(self):
        server = http.server.ThreadingHTTPServer(('127.0.0.1', 0), functools.partial(QuietHandler, directory=SITE))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        self.url = f'http://127.0.0.1:{server.server_port}/'
        chromium = browser.Browser(self.enterContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True)))
        self.addCleanup(chromium.close)
        self.tab = browser.Tab(chromium)

    def tearDown(self):
        self.assertEqual(self.tab.faults, [])
        self.assertEqual([url for url in self.tab.requests if not url.startswith((self.url, 'data:'))], [])

    def open(self, page):
        self.tab.call('Page.navigate', url=self.url + page)
        self.until(f'location.href == "{self.url}{page}" && document.readyState == "complete"')

    def until(self, script):
        self.tab.until(lambda: self.tab.run(script), script)

    def photograph(self, name):
        for folder in PICTURES:
            self.tab.screenshot(f'{folder}/{name}.png')

    def open_search(self):
        self.open('index.html')
        self.until('!document.querySelector(".md-search-result__meta").textContent.includes("Initial")')
        self.tab.run('document.querySelector(".md-search__input").focus()')

    def search(self, word, target):
        self.open_search()
        self.tab.press(*word)
        self.until(f'document.querySelector(".md-search-result a[href*={target}]") != null')
        self.photograph(word)

    def test_search_finds_an_alert(self):
        self.search('TenureDiskNearlyFull', 'runbook')

    def test_search_finds_the_row_of_an_error_message(self):
        for words in 'begun with another fingerprint', 'no cluster answered within':
            with self.subTest(words):
                self.open_search()
                self.tab.call('Input.insertText', text=words[:-1])  # so no shorter text is searched
                self.tab.press(words[-1])
                self.until('document.querySelector(".md-search-result a[href*=message-]") != null')

    def test_search_finds_the_class_of_a_method(self):
        self.search('BreakAttempt', '_1Admin')

    def test_no_page_is_wider_than_the_screen(self):
        for size in browser.DESKTOP, browser.PHONE:
            self.tab.look(size, 'light')
            for page in 'index', 'docs/index', 'docs/start/choosing', 'api/classtenure_1_1Mutex':
                self.open(f'{page}.html')
                self.assertLessEqual(self.tab.run('document.documentElement.scrollWidth'), size[0], page)
                self.photograph(f'{page.replace("/", "_")}_{size[0]}')


if __name__ == '__main__':
    unittest.main(argv=sys.argv[:1])
