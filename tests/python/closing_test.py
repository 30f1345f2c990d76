"""What the coordinator's close() waits for, and what it cancels."""
import asyncio
import concurrent.futures
import contextlib
import contextvars
import queue
import select
import signal
import subprocess
import threading
import unittest

import tenure.testing
from fixtures import OnCluster, OnMemory
from processes import PATIENCE


class WaitsOfWorkers(OnMemory):
    """A worker's function waits for the lock `report`, which the test holds."""

    def setUp(self):
        super().setUp()
        self.began, self.outcomes = threading.Event(), queue.Queue()
        self.background = concurrent.futures.ThreadPoolExecutor()
        self.addCleanup(self.background.shutdown, wait=False)

    def write_report(self, *ignored):
        self.began.set()
        try:
            with self.c.lock('report', wait=PATIENCE):
                self.outcomes.put('written')
        except tenure.Error as error:
            self.outcomes.put(type(error).__name__)

    async def in_thread(self, guard):
        await asyncio.to_thread(self.write_report)

    async def assert_close_cancels(self, start, function):
        self.c.lock('report').acquire()
        worker = start('w', function, drain_timeout=0.05, on_error=id)
        await asyncio.to_thread(self.began.wait)
        waiter = asyncio.create_task(worker.wait_async())
        with self.assertLogs('tenure') as logs:
            await self.c.close_async()
        self.assertEqual(self.outcomes.get_nowait(), 'Cancelled')
        self.assertRegex(logs.output[0], "'w' still runs.*cancelled all waits")
        self.assertTrue(await waiter)

    def join(self, name, work, **options):
        return self.c.work_group(name, work, partitions=1, **options)

    async def test_close_cancels_the_wait_of_a_blocking_lead(self):
        await self.assert_close_cancels(self.c.elector, self.write_report)

    async def test_close_cancels_the_wait_in_the_thread_of_an_async_lead(self):
        await self.assert_close_cancels(self.c.elector, self.in_thread)

    async def test_close_cancels_the_wait_of_blocking_work(self):
        await self.assert_close_cancels(self.join, self.write_report)

    async def test_close_cancels_the_wait_in_the_thread_of_async_work(self):
        await self.assert_close_cancels(self.join, self.in_thread)

    def test_end_of_a_fresh_state_cancels_the_wait(self):
        with self.assertLogs('tenure'), tenure.testing.fresh_state():
            self.c.lock('report').acquire()
            self.c.elector('e', self.write_report, drain_timeout=0.05, on_error=id)
            self.began.wait()
        self.assertEqual(self.outcomes.get_nowait(), 'Cancelled')

    def start_overdue_elector(self):
        """Returns its term, whose function waits for the lock. It is lost as soon as it is told to stop."""
        terms = queue.Queue()
        self.elector = self.c.elector('overdue', lambda term: self.write_report(terms.put(term)), drain_timeout=0,
                                      on_error=id)
        return terms.get(timeout=PATIENCE)

    def assert_wait_goes_on(self, term, closing):
        self.assertTrue(term.lost.wait(PATIENCE))
        self.assertFalse(concurrent.futures.wait([closing], 0.2).done)
        self.assertTrue(self.outcomes.empty())

    def test_leader_within_its_drain_timeout_can_lock_beside_an_overdue_one(self):
        leads, may_write = threading.Event(), threading.Event()
        self.addCleanup(may_write.set)

        def lead(term):
            leads.set()
            may_write.wait()
            with self.c.lock('last write'):
                self.outcomes.put('last write')

        self.c.lock('report').acquire()
        term = self.start_overdue_elector()
        self.c.elector('patient', lead, drain_timeout=None)
        leads.wait()
        closing = self.background.submit(self.c.close)
        self.assert_wait_goes_on(term, closing)
        with self.assertLogs('tenure'):
            may_write.set()
            closing.result(PATIENCE)
        self.assertEqual(list(self.outcomes.queue), ['last write', 'Cancelled'])

    def test_close_of_one_elector_cancels_nothing(self):
        with self.c.lock('report'):
            term = self.start_overdue_elector()
            closing = self.background.submit(self.elector.close)
            self.assert_wait_goes_on(term, closing)
        closing.result(PATIENCE)
        self.assertEqual(self.outcomes.get_nowait(), 'written')


class BlocksThatOutlastClose(unittest.TestCase):
    @contextlib.contextmanager
    def coordinator(self):
        """It shares an empty state with `self.other`."""
        with tenure.testing.fresh_state() as self.state:
            self.other = tenure.open('memory:')
            yield tenure.open('memory:')

    def close_past_its_limit(self, c):
        with self.assertLogs('tenure'), concurrent.futures.ThreadPoolExecutor() as pool:
            pool.submit(c.close, 0.01).result()

    def test_idempotent_function_around_the_block_pays_once(self):
        payments = []

        def pay(attempt):
            with c.lock('account'):
                payments.append(attempt.number)
                self.close_past_its_limit(c)
                self.assertRaises(tenure.Aborted, self.other.lock('account', wait=0).acquire)
            return b'paid'

        with self.coordinator() as c:
            for caller in c, self.other:
                self.assertEqual(caller.idempotent('s').execute('k', '', pay), b'paid')
        self.assertEqual(payments, [1])

    def test_async_block_succeeds_also_if_it_leaves_a_thread(self):
        async def block(leaves_a_thread):
            began, may_end = threading.Event(), threading.Event()
            try:
                async with c.lock('a'):
                    self.close_past_its_limit(c)
                    if leaves_a_thread:
                        job = asyncio.get_running_loop().run_in_executor(None, lambda: began.set() or may_end.wait())
                        began.wait()
                        job.cancel()
            finally:
                may_end.set()

        for leaves_a_thread in False, True:
            with self.coordinator() as c:
                asyncio.run(block(leaves_a_thread))
                self.other.lock('a', wait=PATIENCE).acquire()

    def test_blocks_that_are_entered_by_hand_succeed(self):
        with self.coordinator() as c:
            lock = c.lock('a', shared=True)
            lock.__enter__()
            lock.__enter__()
            self.close_past_its_limit(c)
            lock.__exit__(None, None, None)
            lock.__exit__(None, None, None)

    def looks(self):
        return {'valid': lambda guard: guard.valid, 'check': lambda guard: guard.check(),
                'extend': lambda guard: guard.extend(), 'remaining': lambda guard: guard.remaining(),
                'await_stop': lambda guard: guard.await_stop(0),
                'await_stop_async': lambda guard: asyncio.run(guard.await_stop_async(0)),
                'lost': lambda guard: bool(guard.lost), 'stop': lambda guard: guard.stop.wait(0),
                'wait_async': lambda guard: asyncio.run(guard.lost.wait_async(0))}

    def test_block_that_has_only_seen_its_guard_valid_succeeds(self):
        with self.coordinator() as c, c.lock('a') as guard:
            for look in self.looks().values():
                look(guard)
            self.close_past_its_limit(c)

    def test_block_that_has_seen_its_guard_invalid_raises(self):
        looks = {**self.looks(), 'fileno': lambda guard: select.select([guard.lost], [], [], 0),
                 'cancel': lambda guard: self.other.lock('a', cancel=guard.stop).acquire()}
        for name, look in looks.items():
            with self.subTest(name), self.coordinator() as c:
                with self.assertRaises(tenure.Aborted) as raised, c.lock('a') as guard:
                    self.close_past_its_limit(c)
                    with contextlib.suppress(tenure.Error):
                        look(guard)
                self.assertTrue(raised.exception.ownership_lost)

    def test_function_that_has_seen_its_attempt_invalid_inside_a_block_stores_no_success(self):
        def pay_all(attempt):
            with c.lock('payroll'):
                self.close_past_its_limit(c)
                with contextlib.suppress(tenure.Error):
                    look(attempt)
            return b'half paid'

        for name, look in self.looks().items():
            with self.subTest(name), self.coordinator() as c:
                self.assertRaises(tenure.Aborted, c.idempotent('s').execute, 'k', '', pay_all)
                self.assertEqual(self.other.idempotent('s').execute('k', '', lambda _: b'all paid'), b'all paid')

    def test_block_that_has_seen_the_guard_of_another_lock_invalid_raises(self):
        with self.coordinator() as c, self.assertRaises(tenure.Aborted), c.lock('a'):
            beside = c.lock('b').acquire()
            self.close_past_its_limit(c)
            self.assertFalse(beside.valid)

    def test_guard_that_was_invalid_earlier_or_is_seen_by_other_work_fails_no_block(self):
        with self.coordinator() as c, c.lock('a'):
            released, beside = c.lock('b').acquire(), c.lock('c').acquire()
            released.unlock()
            self.assertFalse(released.valid)
            self.close_past_its_limit(c)
            self.assertFalse(contextvars.Context().run(lambda: beside.valid))

    def test_block_whose_lock_is_lost_raises_although_it_has_not_looked(self):
        with self.coordinator() as c, self.assertRaises(tenure.Error) as raised, c.lock('a'):
            self.state.lose_lock('a')
            self.close_past_its_limit(c)
        self.assertTrue(raised.exception.ownership_lost)

    def test_block_whose_lock_is_lost_after_the_close_raises(self):
        with self.coordinator() as c, self.assertRaises(tenure.Error) as raised, c.lock('a', hold_limit=0.5):
            self.close_past_its_limit(c)
            self.other.lock('a', wait=PATIENCE).acquire()
        self.assertTrue(raised.exception.ownership_lost)


class CloseInsideWork(OnCluster):
    def test_close_inside_a_block_is_quiet_and_the_blocks_end_releases_all(self):
        c = tenure.open(self.cluster.uri, ttl=60)
        beside = c.lock('beside the block').acquire()
        with self.assertNoLogs('tenure'), c.lock('block'):
            handle = c._get()
            c.close()
            self.assertFalse(contextvars.Context().run(lambda: beside.valid))  # unseen by the block
            self.assertRaises(tenure.Aborted, self.c.lock('beside the block', wait=0).acquire)
            with self.assertRaises(tenure.FailedPrecondition):  # the answer that close() has kept to itself
                tenure._c.call(tenure._c.lib.tenure_shutdown, handle, 1000)
        self.c.lock('beside the block', wait=PATIENCE / 2).acquire().unlock()

    def test_close_inside_an_idempotent_function_of_a_replica_is_quiet(self):
        c = tenure.start_replica({'cluster': 'memory:'}, read_environment=False)
        with self.assertNoLogs('tenure', 'WARNING'):
            self.assertEqual(c.idempotent('s').execute('k', '', lambda attempt: c.close() or b'done'), b'done')

    def test_close_inside_a_block_still_warns_of_another_threads_work(self):
        c, inside, may_end = tenure.open('memory:'), threading.Event(), threading.Event()

        def work():
            with c.lock('of another thread'):
                inside.set()
                may_end.wait()

        with concurrent.futures.ThreadPoolExecutor() as pool, contextlib.ExitStack() as undo:
            undo.callback(may_end.set)
            pool.submit(work)
            inside.wait()
            with self.assertLogs('tenure') as logs, c.lock('own'):
                c.close(0.01)
        self.assertIn('of another thread', logs.output[0])


class CloseAfterAnInterruption(OnCluster):
    """A process ends right after close(), and its last release or outcome was sent while the members were paused."""

    def assert_close_waits(self, work):
        closer = self.start(f'''
            import asyncio, contextlib
            def until_members_pause(*ignored):
                print('inside')
                sys.stdin.readline()
            c.lock({self.id()!r}).acquire()
            with contextlib.suppress(SystemExit, asyncio.CancelledError):
                {work}
            print('closing')
            c.close(PATIENCE)
            os._exit(0)''')
        self.assertEqual(closer.stdout.readline(), 'inside\n')
        for member in self.cluster.members.values():
            member.send_signal(signal.SIGSTOP)
        try:
            print(file=closer.stdin, flush=True)
            self.assertEqual(closer.stdout.readline(), 'closing\n')
            self.assertRaises(subprocess.TimeoutExpired, closer.wait, 0.3)
        finally:
            for member in self.cluster.members.values():
                member.send_signal(signal.SIGCONT)
        self.finish(closer)
        self.assertEqual(self.c.holders(self.id(), timeout=PATIENCE), [])

    def test_close_waits_for_the_release_of_an_interrupted_block(self):
        self.assert_close_waits('''
                with c.lock('interrupted'):
                    until_members_pause()
                    sys.exit()''')

    def test_close_waits_for_the_release_of_a_cancelled_block(self):
        self.assert_close_waits('''
                async def main():
                    async with c.lock('cancelled'):
                        until_members_pause()
                        asyncio.current_task().cancel()
                        await asyncio.Future()
                asyncio.run(main())''')

    def test_close_waits_for_the_outcome_of_a_cancelled_caller(self):
        self.assert_close_waits('''
                async def pay(attempt):
                    until_members_pause()
                    asyncio.current_task().cancel()  # takes effect in the wait for the outcome
                    return b'paid'
                asyncio.run(c.idempotent('s').execute_async('k', '', pay))''')
        self.assertEqual(self.c.idempotent('s').execute('k', '', lambda attempt: b'paid again'), b'paid')


class Exit(OnCluster):
    def test_exit_cancels_the_wait_of_a_lead_and_resigns(self):
        with self.c.lock('report'):
            self.finish(self.start('''
                leads = tenure.Signal()
                c.elector('stuck', lambda term: leads.set() or c.lock('report').acquire(), drain_timeout=0)
                leads.wait()'''))
        self.assertIsNone(self.c.leader('stuck'))


if __name__ == '__main__':
    unittest.main()
