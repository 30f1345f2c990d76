"""This package and the released ones replay each other's keys, on a real cluster. It needs the history of git."""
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
COMMITS = {'0.3.0': '0df26f51', '0.4.0': 'e452658c', '0.5.0': '3bd4a8c1'}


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

    def assert_both_directions(self, group, release):
        self.assert_replay(group, writer=release, reader='current')
        self.assert_replay(group, writer='current', reader=release)

    def test_plain_json(self):
        for release in COMMITS:
            self.assert_both_directions('plain', release)

    def test_types_and_methods(self):
        for release in '0.4.0', '0.5.0':
            self.assert_both_directions('typed', release)

    def test_empty_list_in_the_place_of_a_default(self):
        self.assert_replay('emptied', writer='0.4.0', reader='current')
        self.assert_both_directions('emptied', '0.5.0')

    @needs('pydantic_core')
    def test_models(self):
        for release in '0.4.0', '0.5.0':
            self.assert_both_directions('models', release)

    @needs('sqlmodel')
    def test_rows_whose_fields_are_loaded(self):
        for release in '0.4.0', '0.5.0':
            self.assert_both_directions('rows', release)
        self.assert_replay('rows_with_none', writer='0.4.0', reader='current')
        self.assert_both_directions('rows_with_none', '0.5.0')

    def test_programs_of_040_work_with_that_release(self):
        path = f"{self.trees['0.4.0']}/src/python:{os.environ['PYTHONPATH']}"
        subprocess.run([sys.executable, '-B', ROOT / 'tests/postgres/released_programs_test.py'],
                       env={**os.environ, 'PYTHONPATH': path}, check=True)


unittest.main()
