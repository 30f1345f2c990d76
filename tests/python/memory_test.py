"""The package's calls, on `memory:`."""
import asyncio
import datetime
import gc
import hashlib
import os
import queue
import resource
import threading
import unittest

import processes
import tenure
from fixtures import OnMemory
from processes import PATIENCE


class Locks(OnMemory):
    def test_block_holds_the_lock_also_until_an_exception(self):
        with self.assertRaises(KeyError), self.c.lock('x') as guard:
            self.assertTrue(guard.valid)
            self.assertFalse(guard.lost)
            self.assertFalse(self.is_free('x'))
            raise KeyError
        self.assertFalse(guard.valid)
        self.assertTrue(self.is_free('x'))

    async def test_reserved_lock_is_granted_only_to_its_id(self):
        with self.c.lock('x', reservation='b') as guard:
            guard.reserve(datetime.timedelta(hours=1))
        self.assertRaises(tenure.FailedPrecondition, guard.reserve, 60)
        self.assertFalse(self.is_free('x'))
        async with self.c.lock('x', reservation='b', must_be_reserved=True) as guard:
            await guard.reserve_async(0)
        self.assertTrue(self.is_free('x'))
        self.assertRaises(tenure.NotFound, self.c.lock('x', reservation='b', must_be_reserved=True).acquire)

    def test_readers_share_the_lock_and_its_fence(self):
        with self.c.lock('x', shared=True) as first:
            second = self.c.lock('x', shared=True, wait=0).acquire()
            self.assertLess(first.token, second.token)
            self.assertEqual(first.fence, second.fence)

    def test_unlock_inside_the_block_is_no_loss(self):
        with self.c.lock('x') as guard:
            guard.unlock()

    def test_acquire_holds_until_unlock_and_is_an_owner_of_its_own(self):
        self.c.lock('x', shared=True).acquire()
        self.assertFalse(self.is_free('x'))
        guard = self.c.lock('y').acquire()
        guard.unlock()
        self.assertRaisesRegex(tenure.FailedPrecondition, 'released already', guard.unlock)

    async def test_wait_works_at_the_limit_of_open_files(self):
        guard = self.c.lock('x').acquire()
        limits = resource.getrlimit(resource.RLIMIT_NOFILE)
        self.addCleanup(resource.setrlimit, resource.RLIMIT_NOFILE, limits)
        resource.setrlimit(resource.RLIMIT_NOFILE, (0, limits[1]))
        asyncio.get_running_loop().call_soon(guard.unlock)
        self.assertTrue((await self.c.lock('x').acquire_async()).valid)

    def test_close_is_a_loss_that_the_end_of_the_block_raises(self):
        with self.assertRaises(tenure.Error) as raised, self.c.lock('x') as guard:
            self.c.close()
            self.assertTrue(guard.lost.wait(PATIENCE))
        self.assertTrue(raised.exception.ownership_lost)
        self.assertRaises(tenure.Cancelled, self.c.lock('x').acquire)

    def test_threads_share_one_lock_object_in_both_modes(self):
        writing, reading = self.c.lock('x'), self.c.lock('x', shared=True)
        tokens = []

        def work():
            for _ in range(50):
                with writing as guard:
                    tokens.append(guard.token)
                with reading as guard:
                    guard.check()

        threads = [threading.Thread(target=work) for _ in range(4)]
        [each.start() for each in threads]
        [each.join() for each in threads]
        self.assertEqual(tokens, sorted(set(tokens)))
        self.assertEqual(len(tokens), 200)

    def test_wait_ends(self):
        cancel = tenure.Signal()
        cancel.set()
        with self.c.lock(b'a\0\xff'):
            self.assertTrue(self.is_free('a'))
            self.assertRaises(tenure.Aborted, self.c.lock('a\0\udcff', wait=datetime.timedelta(0, 0, 1)).acquire)
            self.assertRaises(tenure.Cancelled, self.c.lock(b'a\0\xff', cancel=cancel).acquire)

    def test_wrong_arguments(self):
        self.assertRaises(TypeError, self.c.lock, 7)
        self.assertRaises(tenure.InvalidArgument, self.c.lock, 'x', wait=float('nan'))
        self.assertRaises(tenure.InvalidArgument, self.c.lock('x', wait=-0.0001).acquire)
        self.assertRaises(tenure.InvalidArgument, self.c.elector, 'x', priority=2**32)
        self.assertRaisesRegex(tenure.InvalidArgument, '^(?!.*etcd).*tenure://', tenure.open, 'redis://x')
        self.assertRaisesRegex(tenure.Unimplemented, 'C library', tenure.open, 'etcd://127.0.0.1:1')
        self.assertRaisesRegex(tenure.InvalidArgument, 'no setting', tenure.start_replica, {'clutser': 'memory:'})

    async def test_cancelled_tasks_leave_the_queue_and_only_the_loops_descriptor(self):
        async def take():
            async with self.c.lock('x'):
                pass

        before = len(os.listdir('/proc/self/fd'))
        async with self.c.lock('x'):
            tasks = [asyncio.create_task(take()) for _ in range(40)]
            await asyncio.sleep(0)
            [each.cancel() for each in tasks[::2]]
        results = await asyncio.gather(*tasks, return_exceptions=True)
        self.assertEqual(results[1::2], [None] * 20)
        self.assertTrue(self.is_free('x'))
        processes.until(lambda: len(os.listdir('/proc/self/fd')) <= before + 1, lambda: 'closed descriptors')


class Elections(OnMemory):
    def test_close_waits_for_lead_whose_term_stays_valid(self):
        terms, leaders = queue.Queue(), self.c.observe('e')
        self.assertIsNone(next(leaders))

        def lead(term):
            terms.put(term)
            term.await_stop()
            terms.put(term.valid)

        with self.c.elector('e', lead, value='here') as elector:
            term = terms.get(timeout=PATIENCE)
            self.assertEqual(next(leaders), tenure.Leader('here', term.token, 'me'))
            self.assertEqual(self.c.leader('e').term, elector.term)
            self.assertFalse(elector.wait(0))
        self.assertIs(terms.get_nowait(), True)
        self.assertIsNone(self.c.leader('e'))
        self.assertFalse(term.valid or elector.is_leader)
        self.assertTrue(term.stop)

    def test_exception_of_lead_is_reported_and_the_next_term_begins(self):
        errors = queue.Queue()
        with self.assertLogs('tenure') as logs, self.c.elector('e', lambda _: 1 / 0, restart_delay=0.01,
                                                               on_error=errors.put):
            for _ in range(2):
                self.assertIn('ZeroDivisionError', str(errors.get(timeout=PATIENCE)))
        self.assertIn('Traceback', logs.output[0])

    def test_wait_raises_what_ended_it(self):
        with self.c.elector('', on_error=id) as elector:
            self.assertRaises(tenure.InvalidArgument, elector.wait, PATIENCE)

    async def test_wait_raises_it_without_on_error_too(self):
        with self.c.elector('') as first, self.c.elector('e', ttl=-1) as second:
            self.assertRaises(tenure.InvalidArgument, first.wait, PATIENCE)
            with self.assertRaisesRegex(tenure.InvalidArgument, 'TTL'):
                await second.wait_async(PATIENCE)

    def test_lead_closes_its_elector(self):
        electors = queue.Queue()
        elector = self.c.elector('e', lambda _: electors.get().close())
        electors.put(elector)
        self.assertTrue(elector.wait(PATIENCE))

    def test_two_leads_close_the_coordinator(self):
        both = threading.Barrier(2)
        electors = [self.c.elector(name, lambda _: (both.wait(), self.c.close())) for name in 'ab']
        self.assertTrue(all(each.wait(PATIENCE) for each in electors))

    async def test_async_lead_closes_the_coordinator(self):
        closed = []

        async def lead(term):
            closed.append(await self.c.close_async())

        self.assertTrue(await self.c.elector('e', lead, drain_timeout=None).wait_async(PATIENCE))
        self.assertEqual(closed, [None])

    async def test_async_lead_is_cancelled_when_its_term_is_lost(self):
        began, cancelled = asyncio.Event(), []

        async def lead(term):
            began.set()
            try:
                await asyncio.Future()
            except asyncio.CancelledError:
                cancelled.append(term.valid)
                raise

        async with self.c.elector('e', lead, drain_timeout=0.01, on_error=id):
            await began.wait()
        self.assertEqual(cancelled, [False])


class Groups(OnMemory):
    def test_two_members_share_and_the_rest_goes_to_the_last(self):
        owners = {}

        def member(name):
            def work(partition):
                owners[partition.number] = name
                partition.await_stop()
            return self.c.work_group('g', work, partitions=4)

        def until_owned_by(names):
            processes.until(lambda: ''.join(sorted(owners.copy().values())) == names, lambda: owners)

        with member('a'):
            with member('b'):
                until_owned_by('aabb')
            until_owned_by('aaaa')
            wrong = self.c.work_group('g', id, partitions=5, on_error=id)
            self.assertRaises(tenure.FailedPrecondition, wrong.wait, PATIENCE)

    async def test_async_work(self):
        numbers = asyncio.Queue()

        async def work(partition):
            numbers.put_nowait(partition.number)
            await partition.await_stop_async()

        async with self.c.work_group('g', work, partitions=2):
            self.assertEqual({await numbers.get(), await numbers.get()}, {0, 1})

    async def test_async_work_takes_no_thread_and_no_descriptor(self):
        numbers = asyncio.Queue()

        async def work(partition):
            asyncio.get_running_loop().call_soon(numbers.put_nowait, partition.number)
            await partition.await_stop_async()

        def costs():
            return [len(os.listdir(f'/proc/self/{kind}')) for kind in ('task', 'fd')]

        before = costs()
        async with self.c.work_group('g', work, partitions=500):
            self.assertEqual({await numbers.get() for _ in range(500)}, set(range(500)))
            self.assertLess(max(now - earlier for now, earlier in zip(costs(), before)), 5)

    async def test_error_of_async_work_is_reported_and_the_work_runs_again(self):
        tokens, errors = asyncio.Queue(), asyncio.Queue()

        async def work(partition):
            tokens.put_nowait(partition.token)
            raise tenure.Unavailable('no database')

        async with self.c.work_group('g', work, partitions=1, restart_delay=0.01, on_error=errors.put):
            self.assertLess(await tokens.get(), await tokens.get())
            self.assertIn('no database', str(await errors.get()))

    async def test_close_waits_for_async_work_that_has_outlasted_its_drain_timeout(self):
        began, cancelled, may_end = asyncio.Event(), asyncio.Event(), asyncio.Event()

        async def work(partition):
            began.set()
            try:
                await asyncio.Event().wait()
            finally:
                cancelled.set()
                await may_end.wait()

        group = self.c.work_group('g', work, partitions=1, drain_timeout=0.01, on_error=id)
        await began.wait()
        closing = asyncio.create_task(group.close_async())
        await cancelled.wait()
        closed_early, _ = await asyncio.wait([closing], timeout=0.3)
        may_end.set()
        await closing
        self.assertFalse(closed_early)

    async def test_error_of_async_work_is_logged_if_the_group_has_left(self):
        began = asyncio.Event()

        async def work(partition):
            began.set()
            try:
                await asyncio.Event().wait()
            except asyncio.CancelledError:
                await asyncio.to_thread(processes.until, lambda: group._has_left, lambda: group)
                raise tenure.Unavailable('no rollback') from None

        with self.assertLogs('tenure', 'WARNING') as logs:
            async with self.c.work_group('g', work, partitions=1, drain_timeout=0.01, on_error=id) as group:
                await began.wait()
        self.assertIn('no rollback', logs.output[-1])

    async def test_async_work_runs_again_after_an_exception_without_a_repr(self):
        runs = asyncio.Semaphore(0)

        class Detached(Exception):
            def __repr__(self):
                raise RuntimeError

        async def work(partition):
            runs.release()
            raise Detached

        with self.assertLogs('tenure', 'ERROR'):
            async with self.c.work_group('g', work, partitions=1, restart_delay=0.01, on_error=id):
                for _ in range(2):
                    await asyncio.wait_for(runs.acquire(), PATIENCE)

    async def test_stray_cancellation_of_async_work_or_lead_is_a_failure(self):
        async def work(guard):
            other = asyncio.get_running_loop().create_future()
            other.cancel()
            await other

        for start in (lambda: self.c.work_group('g', work, partitions=1, on_error=errors.put),
                      lambda: self.c.elector('e', work, on_error=errors.put)):
            errors = asyncio.Queue()
            with self.assertLogs('tenure', 'ERROR'):
                async with start():
                    self.assertIn('was cancelled', str(await asyncio.wait_for(errors.get(), PATIENCE)))

    def test_group_and_elector_end_with_their_loop_and_report_nothing(self):
        errors = []

        async def main():
            began = asyncio.Semaphore(0)

            async def work(guard):
                began.release()
                await asyncio.Event().wait()

            group = self.c.work_group('g', work, partitions=1, on_error=errors.append)
            elector = self.c.elector('e', work, on_error=errors.append)
            await began.acquire()
            await began.acquire()
            return group, elector

        group, elector = asyncio.run(main())
        with group, elector:
            self.assertTrue(group.wait(PATIENCE))
            with self.c.elector('e') as successor:
                processes.until(lambda: successor.is_leader, lambda: 'a successor')
        self.assertEqual(errors, [])

    def test_loop_that_ends_closes_its_descriptor(self):
        before = set(os.listdir('/proc/self/fd'))
        for _ in range(3):
            self.assertFalse(asyncio.run(tenure.Signal().wait_async(0.001)))
        gc.collect()
        self.assertLessEqual(set(os.listdir('/proc/self/fd')), before)

    def test_partition_is_that_of_the_manual(self):
        digest = hashlib.sha256(b'key').digest()
        self.assertEqual(tenure.partition_of('key', 1000), int.from_bytes(digest[:8], 'big') % 1000)


unittest.main()
