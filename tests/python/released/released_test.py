"""This package replays the keys of all released ones, and the last release replays this one's.

It runs on a real cluster, and needs the history of git.
"""
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest
import uuid

from fixtures import OnCluster, needs
from processes import PATIENCE

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[2]
COMMITS = {'0.3.0': '0df26f51', '0.4.0': 'e452658c', '0.5.0': '3bd4a8c1', '0.6.0': '1a3f9fbd', '0.7.0': '615ebe10',
           '0.8.0': '84acd763'}
LAST = list(COMMITS)[-1]


class Released(OnCluster):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.trees = {'current': ROOT}
        for release, commit in COMMITS.items():
            folder = tempfile.TemporaryDirectory()
            cls.addClassCleanup(folder.cleanup)
            archive = subprocess.check_output(['git', 'archive', commit, 'src/python'], cwd=ROOT)
            subprocess.run(['tar', '-x'], input=archive, cwd=folder.name, check=True)
            cls.trees[release] = folder.name

    def results_of(self, release, scope, group):
        path = f'{self.trees[release]}/src/python'
        output = subprocess.check_output([sys.executable, '-B', HERE / 'calls.py', self.cluster.uri, scope, group],
                                         env={**os.environ, 'PYTHONPATH': path}, text=True, timeout=PATIENCE)
        package, *results = output.splitlines()
        self.assertEqual(package, f'{path}/tenure/__init__.py')
        self.assertTrue(results)
        return results

    def assert_replay(self, group, writer, reader):
        scope = str(uuid.uuid4())
        stored = self.results_of(writer, scope, group)
        self.assertEqual(self.results_of(reader, scope, group), stored)

    def assert_keys_stay(self, group, since):
        for release in list(COMMITS)[list(COMMITS).index(since):]:
            self.assert_replay(group, writer=release, reader='current')
        self.assert_replay(group, writer='current', reader=LAST)

    def test_plain_json(self):
        self.assert_keys_stay('plain', since='0.3.0')

    def test_types_and_methods(self):
        self.assert_keys_stay('typed', since='0.4.0')

    def test_empty_list_in_the_place_of_a_default(self):
        self.assert_keys_stay('emptied', since='0.4.0')

    @needs('pydantic_core')
    def test_models(self):
        self.assert_keys_stay('models', since='0.4.0')

    @needs('sqlmodel')
    def test_rows_whose_fields_are_loaded(self):
        self.assert_keys_stay('rows', since='0.4.0')
        self.assert_keys_stay('rows_with_none', since='0.4.0')


unittest.main()
