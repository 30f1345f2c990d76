"""What the tests of the package share. They also run on Python 3.10."""
import hashlib
import importlib.util
import os
import subprocess
import sys
import tempfile
import textwrap
import unittest

import processes
import tenure
from cluster import Cluster
from processes import PATIENCE


def needs(module):
    """Removes a test whose module is missing and named in the variable LACKS. Outside CI, it skips such others."""
    missing = not importlib.util.find_spec(module)
    if missing and module in os.environ.get('LACKS', '').split():
        return lambda test: None
    return unittest.skipIf(missing and 'CI' not in os.environ, f'{module} is not installed')


class OnMemory(unittest.IsolatedAsyncioTestCase):
    def setUp(self):
        self.c = tenure.open('memory:', label='me')
        self.addCleanup(self.c.close)

    def echo(self, key, value, **options):
        """Decorates anew, so that a replay has to find its classes."""
        @self.c.idempotent('s', **options)
        def echo(attempt, value):
            return value

        return echo(key, value)

    def store(self, key, arguments, result):
        """Stores these texts in the scope `s`, as another program's function would."""
        fingerprint = hashlib.sha256(arguments.encode()).hexdigest()
        self.c.idempotent('s').execute(key, fingerprint, lambda attempt: result.encode())

    def is_free(self, name):
        try:
            with self.c.lock(name, wait=0):
                return True
        except tenure.Aborted:
            return False


class OnCluster(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = tempfile.TemporaryDirectory()
        cls.addClassCleanup(folder.cleanup)
        cls.cluster = Cluster(os.environ['PROGRAMS'], folder.name)
        cls.addClassCleanup(cls.cluster.close)
        cls.c = tenure.open(cls.cluster.uri)
        cls.addClassCleanup(cls.c.close)

    def start(self, code, ttl=60, first=''):
        """Runs code that has the coordinator `c`, and PATIENCE."""
        head = f'{first}\nimport os, sys, tenure\nc = tenure.open({self.cluster.uri!r}, ttl={ttl})\n'
        head += f'PATIENCE = {PATIENCE}\n'
        process = processes.start([sys.executable, '-uB', '-c', head + textwrap.dedent(code)], text=True,
                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.addCleanup(processes.kill, process)
        self.addCleanup(process.stdin.close)
        return process

    def finish(self, process, timeout_s=PATIENCE):
        output = process.communicate(timeout=timeout_s)[0]
        self.assertEqual(process.returncode, 0, output)
        return output
