"""Blocks that share one Lock, and tenure.testing."""
import asyncio
import contextlib
import contextvars
import gc
import queue
import unittest
from concurrent.futures import ThreadPoolExecutor
from multiprocessing.pool import ThreadPool
from unittest import mock

import tenure.testing
from fixtures import OnMemory
from processes import PATIENCE


def statement(lock):
    with lock as guard:
        yield guard


def exit_stack(lock):
    with contextlib.ExitStack() as stack:
        yield stack.enter_context(lock)


def by_hand(lock):
    looked_up = lock.__exit__
    guards = [lock.__enter__()]
    del looked_up
    yield guards.pop()
    lock.__exit__(None, None, None)


class Blocks(OnMemory):
    def test_each_block_ends_its_own_share(self):
        lock = self.c.lock('x', shared=True)
        blocks = [form(lock) for form in (statement, exit_stack, by_hand, exit_stack, statement)]
        guards, running = list(map(next, blocks)), [True] * 5
        for ending in 1, 0, 2, 4, 3:
            running[ending] = next(blocks[ending], False)
            self.assertEqual([each.valid for each in guards], running)

    async def test_so_does_each_async_block(self):
        async def block(lock):
            async with lock as guard:
                yield guard

        lock, stack = self.c.lock('x', shared=True), contextlib.AsyncExitStack()
        first, last = block(lock), block(lock)
        guards = [await anext(first), await stack.enter_async_context(lock), await anext(last)]
        await asyncio.create_task(stack.aclose())
        await anext(first, None)
        self.assertEqual([each.valid for each in guards], [False, False, True])

    async def test_async_exit_stacks_end_their_own_shares(self):
        lock = self.c.lock('x', shared=True)
        async with contextlib.AsyncExitStack() as outer:
            kept = await outer.enter_async_context(lock)
            async with contextlib.AsyncExitStack() as inner:
                ended = await inner.enter_async_context(lock)
            self.assertEqual((kept.valid, ended.valid), (True, False))

    async def test_autospec_supports_both_statements(self):
        of_class = mock.create_autospec(tenure.Lock, instance=True)
        of_instance = mock.create_autospec(self.c.lock('x'))
        for lock in of_class, of_instance:
            with lock:
                lock.__enter__.assert_called_once()
            async with lock:
                lock.__aenter__.assert_awaited_once()
            lock.__exit__.assert_called_once()
            lock.__aexit__.assert_awaited_once()

    def test_block_that_has_lost_the_lock_is_told_and_spares_the_next(self):
        for form in statement, exit_stack, by_hand:
            with self.subTest(form.__name__), tenure.testing.fresh_state() as state:
                lock = self.c.lock('x')
                first, second = form(lock), form(lock)
                next(first)
                state.lose_lock('x')
                guard = next(second)
                self.assertRaises(tenure.Error, next, first)
                self.assertTrue(guard.valid)
                with contextlib.suppress(*[tenure.Error] * (form is by_hand)):
                    next(second, None)
                self.assertTrue(self.is_free('x'))

    def test_blocks_by_hand_hold_until_the_last_and_stay_few(self):
        lock = self.c.lock('x', shared=True)
        guard = next(longest := by_hand(lock))
        for _ in range(200):
            all(map(bool, by_hand(lock)))
        self.assertTrue(guard.valid)
        self.assertLess(len(lock._by_hand), 100)
        next(longest, None)
        self.assertTrue(self.is_free('x'))

    def test_exit_stack_that_is_dropped_keeps_its_lock(self):
        contextlib.ExitStack().enter_context(self.c.lock('x'))
        self.assertFalse(self.is_free('x'))

    def test_finalizer_can_read_guards_that_are_collected_with_it(self):
        class Cycle(list):
            def __del__(self):
                seen.extend(each.valid for each in self[1:])

        seen, guards = [], list(statement(self.c.lock('x')))
        self.c.idempotent('s')(lambda attempt: guards.append(attempt))('k')
        cycle = Cycle([guards.pop(), guards.pop()])
        cycle.insert(0, cycle)
        del cycle
        gc.collect()
        self.assertEqual(seen, [False, False])


class OwnShare(OnMemory):
    """A blocking caller that would wait for its own share is refused. Any other caller waits."""

    def write(self, wait=0.01):
        self.c.lock('x', wait=wait).acquire().unlock()

    def execute(self, key):
        return self.c.idempotent('s', wait=0.01).execute(key, '', lambda attempt: b'paid', lock='x')

    def assert_refused(self, function, *arguments):
        with self.assertRaisesRegex(tenure.FailedPrecondition, 'release it first') as raised:
            function(*arguments)
        self.assertTrue(raised.exception.transient_conflict)

    def test_thread_is_refused_until_its_last_share_has_ended(self):
        outer = self.c.lock('x', shared=True).acquire()
        with self.c.lock('x', shared=True):
            outer.unlock()
            self.assert_refused(self.write)
            self.assert_refused(self.execute, 'k')
            self.assertRaises(tenure.Aborted, self.write, 0)
            self.c.lock('y').acquire().unlock()
            tenure.open('memory:').lock('x').acquire().unlock()
        self.write(PATIENCE)

    def test_thread_with_a_share_gets_a_stored_outcome(self):
        self.execute('k')
        with self.c.lock('x', shared=True):
            self.assertEqual(self.execute('k'), b'paid')

    def test_another_context_of_the_thread_waits(self):
        contextvars.copy_context().run(next, reader := statement(self.c.lock('x', shared=True)))
        self.assertRaises(tenure.Aborted, self.write)
        reader.close()
        with self.c.lock('x', shared=True):
            self.assertRaises(tenure.Aborted, contextvars.copy_context().run, self.write)
            self.assert_refused(self.write)

    def test_another_thread_in_the_same_context_waits(self):
        context = contextvars.copy_context()
        share = context.run(self.c.lock('x', shared=True).acquire)
        with ThreadPoolExecutor(1) as pool:
            self.assertRaises(tenure.Aborted, pool.submit(context.run, self.write).result)
        share.unlock()

    def test_next_job_of_a_pool_thread_waits(self):
        def upgrade():
            with self.c.lock('x', shared=True):
                self.write()

        with ThreadPoolExecutor(1) as pool:
            self.assert_refused(pool.submit(upgrade).result)
            share = pool.submit(self.c.lock('x', shared=True).acquire).result()
            self.assertRaises(tenure.Aborted, pool.submit(self.write).result)
        share.unlock()

    def test_next_job_of_a_multiprocessing_thread_pool_waits(self):
        with ThreadPool(1) as pool:
            share = pool.apply(self.c.lock('x', shared=True).acquire)
            self.assertRaises(tenure.Aborted, pool.apply, self.write)
        share.unlock()

    def test_callback_of_a_job_waits(self):
        go, errors = queue.Queue(), queue.Queue()

        def write(_):
            with self.assertRaises(tenure.Error) as raised:
                self.write()
            errors.put(raised.exception)

        with ThreadPoolExecutor(1) as pool:
            job = pool.submit(lambda: go.get() and self.c.lock('x', shared=True).acquire())
            job.add_done_callback(write)
            go.put(True)
            self.assertIsInstance(errors.get(timeout=PATIENCE), tenure.Aborted)
        job.result().unlock()

    def test_coroutine_waits(self):
        async def upgrade():
            async with self.c.lock('x', shared=True), self.c.lock('x', wait=0.01):
                pass

        self.assertRaises(tenure.Aborted, asyncio.run, upgrade())


class FreshState(OnMemory):
    def test_function_from_before_has_new_keys_each_time_and_its_own_afterwards(self):
        runs = iter(range(9))
        function = self.c.idempotent('s')(lambda attempt: next(runs))
        results = [function('k')]
        for _ in range(2):
            with tenure.testing.fresh_state() as state:
                results += [function('k'), function('k')]
                state.forget_key('s', 'k')
                results.append(function('k'))
                self.c.close()
        self.assertEqual([*results, function('k')], [0, 1, 1, 2, 3, 3, 4, 0])

    def test_all_coordinators_contend_and_close_alone(self):
        with self.c.lock('x'), tenure.testing.fresh_state() as state:
            self.assertRaises(tenure.NotFound, state.lose_lock, 'x')
            with tenure.start_replica() as other:
                other.lock('x').acquire()
                self.assertFalse(self.is_free('x'))
            self.assertTrue(self.is_free('x'))

    def test_coordinator_from_a_test_connects_after_it(self):
        with tenure.testing.fresh_state():
            late = tenure.open('memory:')
        with late, late.lock('x') as guard:
            self.assertTrue(guard.valid)

    def test_lost_term_is_followed_by_another_until_the_end(self):
        terms = queue.Queue()
        with tenure.testing.fresh_state() as state:
            elector = self.c.elector('e', lambda term: terms.put(term) or term.await_stop(), restart_delay=0,
                                     on_error=id)
            first = terms.get(timeout=PATIENCE)
            state.lose_term('e')
            self.assertTrue(first.lost.wait(PATIENCE))
            self.assertGreater(terms.get(timeout=PATIENCE).token, first.token)
        self.assertTrue(elector.wait(0))


unittest.main()
