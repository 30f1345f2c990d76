"""What the tests of the package share. They also run on Python 3.10."""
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

PATIENCE = processes.TIMEOUT_SECONDS


def needs(module):
    return unittest.skipUnless('CI' in os.environ or importlib.util.find_spec(module), f'{module} is not installed')


class OnMemory(unittest.IsolatedAsyncioTestCase):
    def setUp(self):
        self.c = tenure.open('memory:', label='me')
        self.addCleanup(self.c.close)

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
        """Runs code that has the coordinator `c`."""
        head = f'{first}\nimport os, sys, tenure\nc = tenure.open({self.cluster.uri!r}, ttl={ttl})\n'
        process = processes.start([sys.executable, '-uB', '-c', head + textwrap.dedent(code)], text=True,
                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.addCleanup(processes.kill, process)
        self.addCleanup(process.stdin.close)
        return process

    def finish(self, process, timeout_s=PATIENCE):
        output = process.communicate(timeout=timeout_s)[0]
        self.assertEqual(process.returncode, 0, output)
        return output
