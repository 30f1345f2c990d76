"""Which class a replayed result gets."""
import concurrent.futures
import gc
import importlib
import pathlib
import sys
import tempfile
import threading
import typing
import unittest
from unittest import mock

import tenure
from fixtures import OnMemory
from processes import PATIENCE

PAID = 'import enum\nclass Verdict(enum.Enum):\n    PAID = 1\n'
DECLINED = 'import enum\nclass Verdict(enum.Enum):\n    DECLINED = 1\n'


class Classes(OnMemory):
    """The module `invoices` is loaded, and has a namesake of the stored class."""

    def setUp(self):
        super().setUp()
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        sys.path.append(folder.name)
        self.addCleanup(sys.path.remove, folder.name)
        gc.collect()  # the classes of the earlier tests
        self.load('invoices', PAID)

    def write(self, module, code):
        (self.folder / f'{module}.py').write_text(code)
        importlib.invalidate_caches()
        self.addCleanup(sys.modules.pop, module, None)

    def load(self, module, code):
        self.write(module, code)
        return importlib.import_module(module)

    def replay(self, stored_name='billing:Verdict', returns=None):
        """The name of the enum's member that a retry gets."""
        def function(attempt: 'OnlyForTypeCheckers'):  # noqa: F821
            self.fail('the function runs again')

        if returns:
            function.__annotations__['return'] = returns
        self.store('k', '{}', ' {"%s":1}' % stored_name)
        return self.c.idempotent('s')(function)('k').name

    def assert_asks_for(self, module, **options):
        with self.assertRaisesRegex(tenure.Internal, f'import the module {module} '):
            self.replay(**options)

    def test_module_that_is_not_loaded_is_asked_for(self):
        self.write('billing', DECLINED)
        self.assert_asks_for('billing')
        self.assert_asks_for('billing', returns='billing.Verdict')
        self.assertNotIn('billing', sys.modules)
        importlib.import_module('billing')
        self.assertEqual(self.replay(), 'DECLINED')

    def test_package_is_not_imported_to_look_into_it(self):
        self.write('shop', '')
        self.assert_asks_for('shop.billing', stored_name='shop.billing:Verdict')
        self.assertNotIn('shop', sys.modules)

    def test_module_can_keep_an_alias_by_getattr(self):
        self.load('billing', DECLINED + 'def __getattr__(name):\n    return getattr(Aliases, name)\n'
                                        'class Aliases:\n    Earlier = Verdict')
        self.assertEqual(self.replay('billing:Earlier'), 'DECLINED')

    def test_module_can_be_the_main_one_here(self):
        with mock.patch.dict(globals(), Verdict=self.load('billing', DECLINED).Verdict):
            self.assertEqual(self.replay('classes_test:Verdict'), 'DECLINED')

    def test_stored_module_wins_over_the_annotation(self):
        self.load('billing', DECLINED)
        self.assertEqual(self.replay(returns=sys.modules['invoices'].Verdict), 'DECLINED')

    def test_class_has_left_its_module(self):
        self.load('billing', '')
        self.assertEqual(self.replay(), 'PAID')

    def test_module_is_gone(self):
        self.assertEqual(self.replay(), 'PAID')

    def test_annotation_chooses_among_namesakes(self):
        cards = self.load('cards', DECLINED)
        self.assert_asks_for('billing')
        with mock.patch.dict(globals(), cards=cards):
            for annotation in cards.Verdict, list[cards.Verdict], 'dict[str, cards.Verdict]':
                self.assertEqual(self.replay(returns=annotation), 'DECLINED')
        self.assert_asks_for('billing', returns=tuple[cards.Verdict, sys.modules['invoices'].Verdict])
        self.assert_asks_for('billing', returns=typing.Any)

    def test_class_of_a_function_that_has_not_run_has_not_moved(self):
        code = 'import enum\ndef make():\n    class Local(enum.Enum):\n        %s = 1\n    return Local\n'
        self.load('cards', code % 'PAID' + 'kept = make()')
        billing = self.load('billing', code % 'DECLINED')
        self.assert_asks_for('billing', stored_name='billing:make.<locals>.Local')
        billing.kept = billing.make()
        self.assertEqual(self.replay('billing:make.<locals>.Local'), 'DECLINED')

    def test_class_that_another_thread_is_importing_has_not_moved(self):
        gate = self.load('gate', '')
        gate.reached = threading.Event()
        gate.opened = threading.Event()
        self.write('billing', 'import gate\ngate.reached.set()\ngate.opened.wait()\n' + DECLINED)
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            pool.submit(importlib.import_module, 'billing')
            gate.reached.wait(PATIENCE)
            replay = pool.submit(self.replay)
            concurrent.futures.wait([replay], timeout=0.2)  # time for a wrong answer
            gate.opened.set()
            self.assertEqual(replay.result(), 'DECLINED')

    if sys.version_info >= (3, 14):
        def test_annotation_can_name_what_is_not_imported(self):
            @self.c.idempotent('s')
            def function(attempt) -> billing.Verdict:  # noqa: F821
                return 1

            self.assertEqual(function('k'), 1)


unittest.main()
