"""Drives headless Chromium by its DevTools protocol (https://chromedevtools.github.io/devtools-protocol/).

With --remote-debugging-pipe, Chromium reads commands from descriptor 3 and answers on descriptor 4. Each message is
JSON, and ends with NUL.
"""
import base64
import json
import os
import select
import shutil
import subprocess

import processes

CHROMIUM = shutil.which('chromium')
DESKTOP = (1280, 800)
PHONE = (360, 740)
_FLAGS = [
    '--headless', '--remote-debugging-pipe', '--no-first-run', '--disable-gpu', '--disable-dev-shm-usage',
    '--disable-lcd-text',
    # The sandbox does not start as root, or in most containers.
    '--no-sandbox', '--no-zygote',
    # The test makes its own certificate authority.
    '--ignore-certificate-errors',
    # Chromium reaches nothing but loopback.
    '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1', '--no-proxy-server', '--disable-background-networking',
    '--disable-component-update', '--disable-sync', '--disable-extensions', '--disable-breakpad', '--no-pings',
    # The last three would start processes that only use processor time here.
    '--disable-features=MediaRouter,DnsOverHttps,SpareRendererForSitePerProcess,WebUIOmniboxPopup,WebUIOmniboxAimPopup']
_KEY_CODES = {'Tab': 9, 'Enter': 13, 'Escape': 27}


class Browser:
    def __init__(self, directory):
        self.process = processes.start(
            ['sh', '-c', 'exec "$@" 3<&0 4>&1 </dev/null >&2', 'sh', CHROMIUM, *_FLAGS,
             f'--user-data-dir={directory}/chromium', 'about:blank'],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, bufsize=0,
            env={**os.environ, 'HOME': directory, 'TMPDIR': directory})
        self.tabs = {}
        self._unread = b''
        self._last_id = 0

    def close(self):
        processes.kill(self.process)
        self.process.stdin.close()

    def call(self, method, session=None, **parameters):
        self._last_id += 1
        command = {'id': self._last_id, 'method': method, 'params': parameters}
        if session:
            command['sessionId'] = session
        self.process.stdin.write(json.dumps(command).encode() + b'\0')
        while (message := self._receive()).get('id') != self._last_id:
            if message.get('sessionId') in self.tabs:
                self.tabs[message['sessionId']].on_event(message['method'], message['params'])
        assert 'error' not in message, f'{method}: {message["error"]}'
        return message['result']

    def _receive(self):
        while b'\0' not in self._unread:
            ready, _, _ = select.select([self.process.stdout], [], [], processes.PATIENCE)
            more = ready and self.process.stdout.read(1 << 20)
            assert more, 'Chromium has ended, or does not answer'
            self._unread += more
        message, self._unread = self._unread.split(b'\0', 1)
        return json.loads(message)


class Tab:
    """`requests` has the URL of each request. `faults` has uncaught exceptions and violations of the page's policy."""

    def __init__(self, browser, token=None, zone='Europe/Berlin'):
        self.browser = browser
        self.requests, self.faults = [], []
        self._target = browser.call('Target.createTarget', url='about:blank')['targetId']
        self._session = browser.call('Target.attachToTarget', targetId=self._target, flatten=True)['sessionId']
        browser.tabs[self._session] = self
        for domain in 'Network', 'Runtime', 'Log':
            self.call(f'{domain}.enable')
        self.call('Emulation.setTimezoneOverride', timezoneId=zone)
        self.look(DESKTOP, 'light')
        if token:
            self.call('Network.setExtraHTTPHeaders', headers={'Authorization': f'Bearer {token}'})

    def close(self):
        self.browser.call('Target.closeTarget', targetId=self._target)

    def call(self, method, **parameters):
        return self.browser.call(method, self._session, **parameters)

    def on_event(self, method, event):
        if method == 'Network.requestWillBeSent':
            self.requests.append(event['request']['url'])
        elif method == 'Runtime.exceptionThrown':
            self.faults.append(event['exceptionDetails'])
        elif method == 'Log.entryAdded' and event['entry']['source'] == 'security':
            self.faults.append(event['entry']['text'])

    def look(self, size, scheme):
        self.call('Emulation.setDeviceMetricsOverride', width=size[0], height=size[1], deviceScaleFactor=1,
                  mobile=size[0] == PHONE[0])
        self.call('Emulation.setEmulatedMedia', features=[{'name': 'prefers-color-scheme', 'value': scheme}])

    def run(self, script):
        result = self.call('Runtime.evaluate', expression=script, returnByValue=True, awaitPromise=True)
        assert 'exceptionDetails' not in result, f'{script}: {result["exceptionDetails"]}'
        return result['result'].get('value')

    def texts(self, selector):
        """The visible text of each element that matches."""
        script = f'[...document.querySelectorAll({json.dumps(selector)})].map((each) => each.innerText)'
        return [text.replace('\xa0', ' ') for text in self.run(script)]

    def until(self, condition, what):
        return processes.until(condition, lambda: f'{what}. Faults: {self.faults}. The page:\n{self.texts("body")}')

    def until_text(self, selector, text):
        self.until(lambda: any(text in each for each in self.texts(selector)), f'"{text}" in {selector}')

    def navigate(self, action):
        """Runs action(), and waits until the view to which it leads is shown."""
        self.run('document.getElementById("view")?.removeAttribute("aria-busy")')
        action()
        self.until(lambda: self.run('document.getElementById("view")?.ariaBusy === "false"'), 'the next view')

    def open(self, url):
        self.navigate(lambda: self.call('Page.navigate', url=url))

    def follow(self, label):
        """Follows the link with that text. False if there is none."""
        find = f'[...document.querySelectorAll("a[href]")].find((link) => link.textContent === {json.dumps(label)})'
        if not self.run(f'Boolean({find})'):
            return False
        self.navigate(lambda: self.run(f'{find}.click()'))
        return True

    def press(self, *keys):
        """Each key is a character, or a name such as 'Tab'."""
        for key in keys:
            text = '\r' if key == 'Enter' else key if len(key) == 1 else ''
            code = _KEY_CODES.get(key, 0)
            self.call('Input.dispatchKeyEvent', type='keyDown', key=key, text=text, windowsVirtualKeyCode=code)
            self.call('Input.dispatchKeyEvent', type='keyUp', key=key, windowsVirtualKeyCode=code)

    def screenshot(self, path):
        with open(path, 'wb') as file:
            file.write(base64.b64decode(self.call('Page.captureScreenshot')['data']))
