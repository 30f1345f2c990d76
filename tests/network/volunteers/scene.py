"""What the tests of replicas under dns:// share: a platform, and the state that must survive on it.

Each file of tests takes these arguments: DIRECTORY_OF_PROGRAMS [TEST...]
"""
import functools
import json
import re
import subprocess
import sys
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
sys.path[1:1] = [str(ROOT / 'tests/network'), str(ROOT / 'tests/support')]
import namespaces  # noqa: E402
import pods  # noqa: E402
import processes  # noqa: E402
from manual import block  # noqa: E402

_network = functools.cache(pods.Network)


def rows(**table):
    """Makes a test of each row. The row's name ends the test's name, and its value is the test's argument."""
    def mark(test):
        test.rows = table
        return test
    return mark


def _with_argument(test, argument):
    return lambda self: test(self, argument)


class Scene(unittest.TestCase):
    outside_client = 'tenure'

    def __init_subclass__(cls):
        super().__init_subclass__()
        for name, test in list(vars(cls).items()):
            if hasattr(test, 'rows'):
                delattr(cls, name)
                for row, argument in test.rows.items():
                    setattr(cls, f'{name}_{row}', _with_argument(test, argument))

    def setUp(self):
        self.platform = self.enterContext(pods.Platform(_network(), Path(sys.argv[1])))
        self.platform.variables = dict(line.split('=') for line in block('volunteer_variables').split())

    def begin(self, count, variables={}):
        self.platform.first_start(count, variables)
        self.create_state()

    def create_state(self):
        """Stores a key, and lets an outside client take a lock."""
        self.cluster = self.platform.status()['cluster']
        self.pay()
        self.take_lock()

    def assert_nothing_lost(self):
        """Waits for all voters first. The scene may go on afterwards."""
        self.platform.settle()
        self.assert_orderly_stops()
        self.assert_one_cluster()
        self.assertEqual(self.pay(), 1, 'the key was lost')
        self.assert_lock_is_kept()
        self.take_lock()

    def assert_orderly_stops(self):
        for pod in self.platform.deleted:
            if pod.is_terminating:
                self.assertEqual(pod.process.returncode, 0, pod.log())

    def assert_one_cluster(self):
        self.assertEqual(self.platform.status()['cluster'], self.cluster)
        logs = ''.join(pod.log() for pod in self.platform.deleted + self.platform.pods)
        self.assertEqual(set(re.findall(r'entered cluster (\w+)', logs)), {self.cluster})

    # ---- The key

    def pay(self):
        """Returns how often the payment has run."""
        self.platform.run('tenure', 'once', 'payment', '--', 'sh', '-c', 'echo paid >>payments')
        return (self.platform.folder / 'payments').read_text().count('paid')

    # ---- The lock

    def take_lock(self):
        # The long lease lets a slow machine pass.
        words = [self.outside_client, 'lock', 'held', '--ttl=60s', '--',
                 'sh', '-c', 'echo $TENURE_FENCING_TOKEN; exec cat']
        self.holder = self.platform.spawn(words, {'TENURE_CLUSTER': pods.OUTSIDE_URI}, stdin=subprocess.PIPE,
                                          stdout=subprocess.PIPE)
        self.addCleanup(self.holder.stdin.close)
        self.token = int(self.holder.stdout.readline())

    def inspect_lock(self):
        return json.loads(self.platform.run('tenure', 'inspect', 'lock', 'held', '--json'))

    def assert_lock_is_kept(self):
        """Ends the holder, because only its release shows that it still reaches the cluster."""
        self.assertIsNone(self.holder.poll(), 'the holder has lost its lock')
        lock = self.inspect_lock()
        self.assertTrue(lock['held'], lock)
        self.assertEqual(lock['holder']['token'], self.token)
        self.holder.communicate(timeout=processes.PATIENCE)
        self.assertEqual(self.holder.returncode, 0)
        self.assertFalse(self.inspect_lock()['held'], 'the release has not reached the cluster')


def main():
    namespaces.enter()
    unittest.main(argv=sys.argv[:1] + sys.argv[2:], verbosity=2)
