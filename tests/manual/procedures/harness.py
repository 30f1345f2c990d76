"""Real members, with a holder, a fenced counter and stored outcomes beside them."""
import json
import os
import re
import shlex
import signal
import socket
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
sys.path.insert(0, str(ROOT / 'tests/support'))
import processes  # noqa: E402
from processes import PATIENCE  # noqa: E402

PROGRAMS = Path(sys.argv[1]).resolve()
TTL = '8s'
# A loopback address of this process alone, so that no other test takes the port of a stopped member.
HOST = socket.inet_ntoa((0x7f400000 + os.getpid()).to_bytes(4, 'big'))
_ports = set()


def free_address():
    while True:
        with socket.create_server((HOST, 0)) as server:
            port = server.getsockname()[1]
        if port not in _ports:
            _ports.add(port)
            return f'{HOST}:{port}'


class Cluster:
    """A method that takes names applies to all members if it gets none."""

    def __init__(self, test, size=3):
        self.test, self.members, self.ttl_max = test, {}, TTL
        self.addresses = {f'n{number + 1}': free_address() for number in range(size)}
        self.data = {name: test.new_folder() for name in self.addresses}
        self.logs = test.new_folder()
        self.client_variables = {}

    def endpoints(self, *names):
        return ','.join(self.addresses[name] for name in names or self.addresses)

    def settings(self, name):
        members = ','.join(map('='.join, self.addresses.items()))
        return f'--id={name} --cluster={members}' + (f' --data={self.data[name]}' if name in self.data else '')

    def spawn(self, command, at=(), **options):
        environment = {'PATH': f'{PROGRAMS}:{os.environ["PATH"]}', 'TENURE_ENDPOINTS': self.endpoints(*at),
                       **self.client_variables}
        options = {'stdin': subprocess.DEVNULL, 'stdout': subprocess.PIPE, 'stderr': subprocess.STDOUT, **options}
        process = processes.start(shlex.split(command), env=environment, cwd=self.test.folder, text=True, **options)
        self.test.addCleanup(processes.kill, process)
        return process

    def attempt(self, command, at=()):
        process = self.spawn(command, at)
        output = process.communicate(timeout=2 * PATIENCE)[0]
        return process.returncode, output

    def run(self, command, at=(), status=0):
        found, output = self.attempt(command, at)
        self.test.assertEqual(found, status, f'{command}: {output}')
        return output

    def obey(self, message, beginning, at=(), **placeholders):
        """Runs the command with this beginning as the message prints it."""
        advice = re.search(f'[`(]({beginning}[^`)]*)', message)
        self.test.assertTrue(advice, f'no `{beginning}` in: {message}')
        return self.run(re.sub(r'\b[A-Z]+\b', lambda word: str(placeholders[word[0]]), advice[1]), at)

    def says(self, pattern, at=(), command='tenure status'):
        """Waits until the command's output has the pattern, and returns all of it."""
        output = ''

        def matches():
            nonlocal output
            output = self.attempt(command, at)[1]
            return re.search(pattern, output)
        processes.until(matches, lambda: f'"{pattern}" in:\n{output}\n' + ''.join(map(self.log, self.members)))
        return output

    def status(self, *at):
        return json.loads(self.says(r'^\{', at, 'tenure status --json'))

    def log(self, name):
        return (self.logs / name).read_text()

    def start(self, *names, flags='', wait=True):
        for name in names or self.addresses:
            with open(self.logs / name, 'w') as log:
                self.members[name] = self.spawn(
                    f'tenure serve {self.settings(name)} --spin=0 --ttl-max={self.ttl_max} {flags}', stdout=log)
        for name in (names or self.addresses) if wait else ():
            processes.until(lambda: 'serves on' in self.log(name), lambda: f'the start of {name}: {self.log(name)}')

    def is_refused(self, name, status):
        """Starts a member that must exit, and returns its log."""
        self.start(name, wait=False)
        self.test.assertEqual(self.members[name].wait(PATIENCE), status, self.log(name))
        return self.log(name)

    def send(self, number, *names):
        for name in names or self.addresses:
            self.members[name].send_signal(number)

    def stop(self, *names, how=signal.SIGKILL):
        self.send(how, *names)
        for name in names or self.addresses:
            self.members[name].wait(PATIENCE)

    def move_aside(self, *names):
        """Stops the members, and returns where their files are now."""
        self.stop(*names)
        aside = {name: self.test.new_folder() for name in names or self.addresses}
        for name, folder in aside.items():
            for file in list(self.data[name].iterdir()):
                file.rename(folder / file.name)
        return aside

    def await_whole(self):
        """Waits until all members vote, and have every change that was acknowledged."""
        self.says('One member may be stopped' if len(self.addresses) > 2 else r'leader +n\d')
        commit = self.status()['commit']

        def follows(name):
            own = self.status(name)
            return own['leader'] and own['applied'] >= commit
        processes.until(lambda: all(map(follows, self.addresses)), lambda: f'all members: {self.status()}')

    def form(self, flags=''):
        self.start(flags=f'--new {flags}')
        self.await_whole()
        return self

    def recover_alone(self):
        """Recovers n2, while the others are down."""
        self.says('a leader needs 2 of 3')
        self.run(f'tenure member recover n2 --lost=n1,n3 --timeout={PATIENCE}s')

    def restore(self, file):
        aside = self.move_aside()
        self.run(f'tenure restore {file} {self.settings("n1")}')
        self.start()
        return aside

    def _once(self, key, at):
        return self.run(f'tenure once {key} --ttl={TTL} --wait={PATIENCE}s -- mktemp -p .', at).splitlines()[-1]

    def runs(self, key, at=()):
        """Asserts that the cluster has no outcome for the key, and stores one."""
        outcome = self._once(key, at)
        self.test.assertNotIn(outcome, self.test.outcomes.setdefault(key, []), f'{key} did not run again')
        self.test.outcomes[key].append(outcome)

    def replays(self, key, at=()):
        self.test.assertEqual(self._once(key, at), self.test.outcomes[key][0], f'{key} ran again')


class Holder:
    """Holds the lock until release(). A file lock tells whether the command of another holder still ran."""

    def __init__(self, cluster, at=()):
        self.process = cluster.spawn(
            f'tenure lock counter --ttl={TTL} --wait={PATIENCE}s -- '
            "sh -c 'exec 9>held; flock -n 9; echo holds $TENURE_FENCING_TOKEN $?; exec cat'", at, stdin=subprocess.PIPE)
        cluster.test.addCleanup(self.process.stdin.close)
        output = ''
        while not (line := self.process.stdout.readline()).startswith('holds '):
            cluster.test.assertTrue(line, f'no grant: {output}')
            output += line
        self.token, self.had_rival = map(int, line.split()[1:])

    def release(self):
        self.process.stdin.close()
        return self.process.wait(PATIENCE)


class FencedCounter:
    def __init__(self):
        self.fence = self.value = 0

    def increment(self, token):
        if token < self.fence:
            return False
        self.fence, self.value = token, self.value + 1
        return True


class Procedures(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.outcomes, self.counter = {}, FencedCounter()

    def new_folder(self):
        return Path(tempfile.mkdtemp(dir=self.folder))

    def begin(self, cluster=None, flags=''):
        """Returns a cluster with a holder and the outcome `paid`."""
        self.cluster = (cluster or Cluster(self)).form(flags)
        self.cluster.runs('paid')
        self.next_holder()
        self.cluster.await_whole()
        return self.cluster

    def next_holder(self, at=()):
        last, self.holder = self.counter.fence, Holder(self.cluster, at)
        self.assertFalse(self.holder.had_rival, 'two holders at once')
        self.assertTrue(self.counter.increment(self.holder.token), f'token {self.holder.token} follows {last}')
        self.assertFalse(self.counter.increment(last), 'the counter still admits the earlier holder')

    def assert_lock_lost(self, at=()):
        earlier = self.holder
        self.next_holder(at)
        self.assertEqual(earlier.process.wait(PATIENCE), 76)

    def assert_nothing_lost(self):
        self.cluster.run('tenure lock counter --try -- true', status=75)
        self.assertEqual(self.holder.release(), 0)
        self.next_holder()
        self.cluster.replays('paid')

    def assert_outage_ends_lease(self):
        self.assertEqual(self.holder.process.wait(PATIENCE), 76)


def main():
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
