"""No successor begins while a function still runs under its grant (docs/reference/guarantees.md, Work keeps its grant).

Each test of the table applies one way to stop to all kinds of work at once.
"""
import asyncio
import concurrent.futures
import contextlib
import logging.handlers
import queue
import signal
import threading
import unittest
from unittest import mock

import processes
import tenure
from fixtures import OnCluster, OnMemory, needs
from processes import PATIENCE

DRAIN_TIMEOUT_S = 0.2
TTL_S = 20  # for the longest grace, in which the members must recover from their pause


class Work:
    """One kind of work on a coordinator of its own. Its function ignores its stop until `may_return` is set."""

    def __init__(self, uri, kind, name, drain_timeout):
        self.c, self.name, self.drain_timeout = tenure.open(uri, ttl=TTL_S), name, drain_timeout
        self.began, self.may_return = threading.Event(), threading.Event()
        self.guard = self.worker = None
        self.cancel = lambda: None
        self.thread = threading.Thread(target=self._run, args=(kind,))
        self.thread.start()

    def _run(self, kind):
        with contextlib.suppress(tenure.Error, asyncio.CancelledError):
            kind(self)

    def function(self, guard):
        if not self.began.is_set():
            self.guard = guard
            self.began.set()
        self.may_return.wait()
        raise tenure.Unavailable('gave up')

    async def in_thread(self, guard):
        await asyncio.to_thread(self.function, guard)

    async def leaving_a_thread(self, guard):
        task = asyncio.create_task(self.in_thread(guard))
        await guard.await_stop_async()
        task.cancel()

    def start_and_stop(self, function):
        tasks = []

        async def on_start(guard):
            tasks.append(asyncio.create_task(function(guard)))

        async def on_stop():
            tasks[-1].cancel()
            await asyncio.wait(tasks)
        self.worker = self.c.elector(self.name, on_start=on_start, on_stop=on_stop, **self.options())
        return self.worker

    def run_loop(self, main):
        """The loop goes on after `main`, as that of a service does."""
        async def serve():
            task = asyncio.create_task(main())
            loop = asyncio.get_running_loop()
            self.cancel = lambda: loop.call_soon_threadsafe(task.cancel)
            await asyncio.wait([task])
            task.result()
        asyncio.run(serve())

    def options(self):
        return {'drain_timeout': self.drain_timeout, 'on_error': lambda error: None}

    def elect(self, lead):
        self.worker = self.c.elector(self.name, lead, **self.options())
        return self.worker

    def join(self, work):
        self.worker = self.c.work_group(self.name, work, partitions=1, ttl=TTL_S, **self.options())
        return self.worker

    def keep_async(self, start, function):
        async def main():
            async with start(function) as worker:
                await worker.wait_async()
        self.run_loop(main)


def with_block(work):
    with work.c.lock(work.name) as guard:
        work.function(guard)


def async_with_block(work):
    async def main():
        async with work.c.lock(work.name) as guard:
            await work.in_thread(guard)
    work.run_loop(main)


def with_block_in_a_coroutine(work):
    async def main():
        with work.c.lock(work.name) as guard:
            await work.in_thread(guard)
    work.run_loop(main)


WORKERS = {
    'elector': lambda work: work.elect(work.function),
    'async elector': lambda work: work.keep_async(work.elect, work.in_thread),
    'async elector that leaves a thread': lambda work: work.keep_async(work.elect, work.leaving_a_thread),
    'async on_start': lambda work: work.keep_async(work.start_and_stop, work.in_thread),
    'group': lambda work: work.join(work.function),
    'async group': lambda work: work.keep_async(work.join, work.in_thread),
    'async group that leaves a thread': lambda work: work.keep_async(work.join, work.leaving_a_thread),
}
CALLS = {
    'idempotent': lambda work: work.c.idempotent('s', wait=None).execute(work.name, '', work.function),
    'async idempotent': lambda work: work.run_loop(
        lambda: work.c.idempotent('s', wait=None).execute_async(work.name, '', work.in_thread)),
    'with': with_block,
    'with in a coroutine': with_block_in_a_coroutine,
    'async with': async_with_block,
}


class Table(OnCluster):
    def start_all(self, drain_timeout=PATIENCE):
        logging.disable(logging.WARNING)
        self.addCleanup(logging.disable, logging.NOTSET)
        self.background = concurrent.futures.ThreadPoolExecutor(len(WORKERS) + len(CALLS))
        self.addCleanup(self.background.shutdown)
        self.first = self.start_each(drain_timeout)
        self.await_all(self.first, lambda work: work.began.is_set())
        self.second = self.start_each(drain_timeout)

    def start_each(self, drain_timeout):
        works = {name: Work(self.cluster.uri, kind, f'{self.id()} {name}', drain_timeout)
                 for name, kind in {**WORKERS, **CALLS}.items()}
        self.addCleanup(self.end, works)
        return works

    @staticmethod
    def end(works):
        for work in works.values():
            work.may_return.set()
        for work in works.values():
            work.c.close()
            work.thread.join()

    def await_all(self, works, holds, names=None):
        def missing():
            return [name for name in names or works if not holds(works[name])]
        processes.until(lambda: not missing(), lambda: str(missing()))

    def await_stops(self):
        self.await_all(self.first, lambda work: work.guard.stop.wait(0), WORKERS)

    def check(self):
        """A successor that could begin would do so within a few round trips."""
        self.assertFalse(self.second['with'].began.wait(1))
        self.assertEqual([name for name, work in self.second.items() if work.began.is_set()], [])
        for work in self.first.values():
            work.may_return.set()
            work.c.close()
        self.await_all(self.second, lambda work: work.began.is_set())

    def test_close(self):
        self.start_all()
        closes = [self.background.submit(work.c.close, 2 * PATIENCE) for work in self.first.values()]
        self.await_stops()
        self.assertFalse(concurrent.futures.wait(closes, 0.5).done)
        self.assertTrue(all(work.guard.valid for work in self.first.values()))
        self.check()

    def test_close_past_its_limit(self):
        self.start_all()
        closes = {name: self.background.submit(work.c.close, 0.2) for name, work in self.first.items()}
        for name in CALLS:
            closes[name].result(PATIENCE)
            self.assertFalse(self.first[name].guard.valid, name)
        self.assertFalse(any(closes[name].done() for name in WORKERS))
        self.check()

    def test_end_of_the_workers_block(self):
        self.start_all()
        for name in WORKERS:
            self.background.submit(self.first[name].worker.close)
        self.await_stops()
        self.check()

    def test_drain_timeout(self):
        self.start_all(DRAIN_TIMEOUT_S)
        for name in WORKERS:
            self.background.submit(self.first[name].worker.close)
        self.await_all(self.first, lambda work: not work.guard.valid, WORKERS)
        self.check()

    def test_cancellation(self):
        self.start_all()
        for work in self.first.values():
            work.cancel()
        self.check()

    def test_grace(self):
        self.start_all()
        for member in self.cluster.members.values():
            member.send_signal(signal.SIGSTOP)
        try:
            self.await_stops()
        finally:
            for member in self.cluster.members.values():
                member.send_signal(signal.SIGCONT)
        self.check()


class Blocks(OnMemory):
    async def asyncSetUp(self):
        self.job_began, self.job_may_end = threading.Event(), threading.Event()
        self.addCleanup(self.job_may_end.set)

    def job(self):
        self.job_began.set()
        self.job_may_end.wait()

    async def start_job(self):
        task = asyncio.create_task(asyncio.to_thread(self.job))
        while not self.job_began.is_set():
            await asyncio.sleep(0)
        return task

    async def test_thread_whose_wait_the_block_has_cancelled_keeps_the_lock(self):
        async with self.c.lock('a'):
            (await self.start_job()).cancel()
        self.assertFalse(self.is_free('a'))
        self.job_may_end.set()
        async with self.c.lock('a'):
            pass

    async def test_job_that_waits_in_its_pool_keeps_the_lock_of_a_block_that_raises(self):
        pool = concurrent.futures.ThreadPoolExecutor(1)
        self.addCleanup(pool.shutdown, wait=False)
        pool.submit(self.job)
        with self.assertRaises(KeyError):
            async with self.c.lock('a'):
                queued = pool.submit(int)
                raise KeyError
        self.assertFalse(self.is_free('a'))
        queued.cancel()
        async with self.c.lock('a'):
            pass

    async def test_thread_that_is_meant_to_go_on_does_not_keep_the_lock(self):
        async with self.c.lock('a'):
            task = await self.start_job()
        self.assertTrue(self.is_free('a'))
        self.job_may_end.set()
        await task

    async def test_job_that_waits_for_the_lock_does_not_keep_it(self):
        def flush():
            with self.c.lock('a'):
                return 'flushed'
        with self.assertRaises(KeyError):
            async with self.c.lock('a'):
                job = asyncio.get_running_loop().run_in_executor(None, flush)
                raise KeyError
        self.assertEqual(await asyncio.wait_for(job, PATIENCE), 'flushed')

    async def test_close_async_inside_a_block_waits_for_an_elector(self):
        leads, ended = asyncio.Event(), []

        async def lead(term):
            leads.set()
            await term.await_stop_async()
            ended.append(await asyncio.to_thread(int))
        self.c.elector('e', lead)
        await leads.wait()
        async with self.c.lock('a'):
            await self.c.close_async()
            self.assertTrue(ended)

    async def test_close_does_not_wait_for_its_own_thread(self):
        with self.assertNoLogs('tenure'), self.c.lock('a'):
            self.c.close(None)

    async def test_close_async_does_not_wait_for_its_own_task(self):
        async with self.c.lock('a'):
            await self.c.close_async(None)

    async def test_idempotent_function_that_closes_still_returns_its_result(self):
        def function(attempt):
            self.c.close(None)
            return b'done'
        self.assertEqual(self.c.idempotent('s').execute('k', '', function), b'done')


class Warnings(OnMemory):
    def setUp(self):
        super().setUp()
        for name in 'tenure._pool_jobs._NOTICE_AFTER_S', 'tenure._hold._LONG_WAIT_MS':
            patch = mock.patch(name, 0)
            patch.start()
            self.addCleanup(patch.stop)
        self.records, self.job_began, self.job_may_end = queue.Queue(), threading.Event(), threading.Event()
        handler = logging.handlers.QueueHandler(self.records)
        logging.getLogger('tenure').addHandler(handler)
        self.addCleanup(logging.getLogger('tenure').removeHandler, handler)
        self.addCleanup(self.job_may_end.set)

    def read_orders(self):
        self.job_began.set()
        self.job_may_end.wait()

    async def leave_a_job(self, guard=None, start=asyncio.to_thread):
        task = asyncio.ensure_future(start(self.read_orders))
        await asyncio.to_thread(self.job_began.wait)
        task.cancel()
        await asyncio.sleep(0)

    async def next_warning(self):
        return (await asyncio.to_thread(self.records.get, timeout=PATIENCE)).getMessage()

    async def assert_job_is_named(self, notice):
        try:
            self.assertRegex(await self.next_warning(), rf'{notice}.* thread pool: \S+Warnings.read_orders\. ')
        finally:
            self.job_may_end.set()

    async def test_job_of_a_lead_is_named(self):
        async with self.c.elector('e', self.leave_a_job):
            await self.assert_job_is_named("the elector of 'e' cannot hand over")

    async def test_job_of_on_start_is_named(self):
        async with self.c.elector('e', on_start=self.leave_a_job) as elector:
            await asyncio.to_thread(self.job_began.wait)
            elector.step_down(None)
            await self.assert_job_is_named("the elector of 'e' cannot hand over")

    async def test_job_of_a_partition_is_named(self):
        async with self.c.work_group('g', self.leave_a_job, partitions=1):
            await self.assert_job_is_named("the work group 'g' cannot hand over partition 0")

    async def test_job_of_an_attempt_is_named(self):
        async def fail(attempt):
            await self.leave_a_job()
            raise KeyError
        with self.assertRaises(KeyError):
            await self.c.idempotent('s').execute_async('k', '', fail)
        await self.assert_job_is_named("the operation 'k' of 's' has failed")

    async def assert_job_of_a_block_is_named(self, start):
        with self.assertRaises(KeyError):
            async with self.c.lock('a'):
                await self.leave_a_job(start=start)
                raise KeyError
        await self.assert_job_is_named("the lock 'a' has ended")

    async def test_job_of_run_in_executor_is_named(self):
        await self.assert_job_of_a_block_is_named(lambda job: asyncio.get_running_loop().run_in_executor(None, job))

    @needs('asgiref')
    async def test_job_of_django_is_named(self):
        from asgiref.sync import sync_to_async
        await self.assert_job_of_a_block_is_named(lambda job: sync_to_async(job)())

    @needs('starlette')
    async def test_job_of_fastapi_is_named(self):
        from starlette.concurrency import run_in_threadpool
        await self.assert_job_of_a_block_is_named(run_in_threadpool)

    async def test_wait_of_a_child_task_is_explained(self):
        async with self.c.lock('a'):
            child = asyncio.create_task(self.c.lock('a').acquire_async())
            self.assertRegex(await self.next_warning(), "'a', in a task .* not reentrant")
        (await child).unlock()

    async def test_waits_of_other_tasks_are_not_taken_for_nested_ones(self):
        async def wait(name):
            await is_held.wait()
            with self.assertRaises(tenure.Aborted):
                await self.c.lock(name, wait=0.05).acquire_async()

        is_held = asyncio.Event()
        async with self.c.lock('a'):
            of_ended_block = asyncio.create_task(wait('a'))
        await self.c.lock('b').acquire_async()
        async with self.c.lock('a'):
            is_held.set()
            await asyncio.gather(of_ended_block, wait('b'))
        self.assertTrue(self.records.empty())


class NestedWaits(OnMemory):
    def assert_refused(self):
        return self.assertRaisesRegex(tenure.FailedPrecondition, 'would wait for itself')

    async def test_endless_wait_inside_the_own_block_is_refused(self):
        with self.c.lock('a'):
            for options in {}, {'shared': True}:
                with self.assert_refused():
                    self.c.lock('a', **options).acquire()
                with self.assert_refused():
                    await self.c.lock('a', **options).acquire_async()
        async with self.c.lock('a'):
            with self.assert_refused():
                await self.c.lock('a').acquire_async()
            with self.assert_refused():
                self.c.idempotent('s', wait=None).execute('k', '', lambda attempt: b'', lock='a')
            with self.assert_refused():
                await self.c.idempotent('s', wait=None).execute_async('k', '', asyncio.sleep, lock='a')

    async def test_finite_wait_and_second_share_stay(self):
        with self.c.lock('a'), self.assertRaises(tenure.Aborted):
            self.c.lock('a', wait=0.01).acquire()
        with self.c.lock('a', shared=True), self.c.lock('a', shared=True):
            pass

    async def test_second_share_is_refused_behind_a_writer(self):
        with self.c.lock('a', shared=True):
            writer = asyncio.create_task(self.c.lock('a').acquire_async())
            await asyncio.sleep(0)
            with self.assert_refused():
                self.c.lock('a', shared=True).acquire()
        (await writer).unlock()

    async def test_another_task_and_a_bare_guard_may_wait(self):
        async with self.c.lock('a'):
            waiter = asyncio.create_task(self.c.lock('a').acquire_async())
            await asyncio.sleep(0)
        (await waiter).unlock()
        bare = await self.c.lock('a').acquire_async()
        asyncio.get_running_loop().call_soon(bare.unlock)
        (await self.c.lock('a').acquire_async()).unlock()


if __name__ == '__main__':
    unittest.main()
