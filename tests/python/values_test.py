"""Shared values."""
import asyncio
import queue
import unittest

import tenure
from fixtures import OnMemory
from processes import PATIENCE


class Values(OnMemory):
    def test_absent_value_is_false_and_an_empty_one_is_true(self):
        value = self.c.shared_value('v')
        self.assertFalse(value.get())
        revision = value.set('')
        self.assertTrue(value.get())
        self.assertEqual(value.get(), tenure.StoredValue(b'', revision, 'me'))
        value.set(b'a\0\xff')
        value.set(value.get().text)
        self.assertEqual(value.get().data, b'a\0\xff')
        value.erase()
        self.assertFalse(value.get())

    def test_revision_is_compared(self):
        value = self.c.shared_value('v')
        revision = value.set('a', if_revision=0)
        self.assertRaises(tenure.Aborted, value.set, 'x', if_revision=0)
        self.assertRaises(tenure.Aborted, value.erase, if_revision=revision + 1)
        # ctypes would turn each of these into "any revision", or into the present one.
        for wrong in -1, 2**64 - 1, 2**64 + revision:
            self.assertRaises(tenure.InvalidArgument, value.set, 'x', if_revision=wrong)
        self.assertEqual(value.get().text, 'a')

    def test_guard_that_has_ended_writes_nothing(self):
        value = self.c.shared_value('v')
        with self.c.lock('m') as guard:
            value.set('locked', if_held=guard)
        terms = queue.Queue()

        def lead(term):
            value.set('leading', if_held=term)
            terms.put(term)
            term.await_stop()

        with self.c.elector('e', lead):
            term = terms.get(timeout=PATIENCE)
        for ended in guard, term:
            with self.assertRaises(tenure.FailedPrecondition) as raised:
                value.set('x', if_held=ended)
            self.assertTrue(raised.exception.ownership_lost)
        self.assertRaises(TypeError, value.set, 'x', if_held=self.c.lock('m'))
        write = self.c.idempotent('s')(lambda attempt: value.set('x', if_held=attempt))
        self.assertRaisesRegex(tenure.InvalidArgument, 'attempt', write, 'key')
        self.assertEqual(value.get().text, 'leading')

    async def test_cancelled_wait_of_an_observer_loses_no_change(self):
        value = self.c.shared_value('v')
        observer = value.observe()
        self.assertFalse(await anext(observer))
        waiting = asyncio.ensure_future(observer.next_async())
        await asyncio.sleep(0)
        value.set('a')
        waiting.cancel()
        self.assertEqual((await observer.next_async(PATIENCE)).text, 'a')
        await value.set_async('b')
        await value.erase_async()
        self.assertEqual(await anext(observer), await value.get_async())
        self.assertTrue(observer.gap)


class Grace(unittest.TestCase):
    def test_it_reaches_the_session(self):
        with tenure.open('memory:', grace=-1) as c, self.assertRaisesRegex(tenure.InvalidArgument, 'grace'):
            c.lock('m').acquire()


unittest.main()
