"""Which jobs of thread pools the retry of a cancelled idempotent coroutine waits for."""
import asyncio
import concurrent.futures
import sys
import threading
import unittest
from unittest import mock

import tenure
from fixtures import OnMemory, needs
from processes import PATIENCE


class Jobs(OnMemory):
    async def asyncSetUp(self):
        self.loop = asyncio.get_running_loop()
        self.attempt_began = asyncio.Event()
        self.job_began = asyncio.Event()
        self.job_may_end = threading.Event()
        self.pool = concurrent.futures.ThreadPoolExecutor(1)
        self.addCleanup(self.pool.shutdown)
        self.addCleanup(self.job_may_end.set)

    def job(self):
        self.loop.call_soon_threadsafe(self.job_began.set)
        self.job_may_end.wait()

    async def call(self, step=None, *arguments, wait=PATIENCE):
        """Awaits step(*arguments) in an attempt, and returns the attempt's number."""
        @self.c.idempotent('s', wait=wait)
        async def function(attempt):
            self.attempt_began.set()
            if step:
                await step(*arguments)
            return attempt.number

        return await function('k')

    async def start(self, step, *arguments):
        task = asyncio.create_task(self.call(step, *arguments))
        await self.attempt_began.wait()
        return task

    async def cancel_during_job(self, task):
        await self.job_began.wait()
        task.cancel()
        await asyncio.wait([task])

    async def assert_retry_waits(self, step, *arguments):
        await self.cancel_during_job(await self.start(step, *arguments))
        with self.assertRaises(tenure.Aborted):
            await self.call(wait=0.2)
        self.job_may_end.set()
        self.assertEqual(await self.call(), 2)

    async def test_waits_for_to_thread(self):
        await self.assert_retry_waits(asyncio.to_thread, self.job)

    async def test_waits_for_run_in_executor(self):
        await self.assert_retry_waits(self.loop.run_in_executor, self.pool, self.job)

    async def test_waits_for_the_job_of_a_child_task(self):
        await self.assert_retry_waits(asyncio.gather, asyncio.to_thread(self.job))

    async def test_waits_for_a_job_that_it_only_began(self):
        async def submit():
            self.pool.submit(self.job)
            await asyncio.Future()

        await self.assert_retry_waits(submit)

    async def test_waits_for_a_job_that_it_only_awaited(self):
        job = self.pool.submit(self.job)
        await self.job_began.wait()
        await self.assert_retry_waits(asyncio.wrap_future, job)

    async def test_waits_for_the_job_of_an_inner_function(self):
        @self.c.idempotent('inner')
        async def inner(attempt):
            await asyncio.to_thread(self.job)

        await self.assert_retry_waits(inner, 'k')

    @needs('starlette')
    async def test_waits_for_the_pool_of_fastapi(self):
        from starlette.concurrency import run_in_threadpool
        await self.assert_retry_waits(run_in_threadpool, self.job)

    @needs('anyio')
    async def test_waits_for_run_sync_of_an_anyio_with_other_internals(self):
        import anyio.to_thread

        async def run_sync(func):
            threading.Thread(target=func).start()
            await asyncio.Future()

        tenure._pool_jobs._wrap_anyio.cache_clear()
        self.addCleanup(tenure._pool_jobs._wrap_anyio.cache_clear)
        with mock.patch.dict(sys.modules, {'anyio._backends._asyncio': None}):
            with mock.patch.object(anyio.to_thread, 'run_sync', run_sync):
                await self.assert_retry_waits(lambda: anyio.to_thread.run_sync(self.job))

    @needs('asgiref')
    async def test_waits_for_the_pool_of_django(self):
        from asgiref.sync import sync_to_async
        await self.assert_retry_waits(asyncio.shield, sync_to_async(self.job)())

    async def test_ignores_the_job_of_another_task(self):
        first = await self.start(asyncio.Future)
        self.loop.run_in_executor(None, self.job)
        await self.cancel_during_job(first)
        self.assertEqual(await self.call(), 2)

    async def test_ignores_its_job_that_never_left_the_queue(self):
        self.pool.submit(self.job)
        first = await self.start(self.loop.run_in_executor, self.pool, self.job)
        await self.cancel_during_job(first)
        self.assertEqual(await self.call(), 2)

    @needs('anyio')
    async def test_ignores_its_job_that_got_no_thread_of_anyio(self):
        import anyio.to_thread
        limiter = anyio.CapacityLimiter(1)

        async def run_job():
            await anyio.to_thread.run_sync(self.job, limiter=limiter)

        other = asyncio.create_task(run_job())
        await self.job_began.wait()
        await self.cancel_during_job(await self.start(run_job))
        self.assertEqual(await self.call(), 2)
        self.job_may_end.set()
        await other

    @needs('anyio')
    async def test_job_of_anyio_keeps_its_result_and_its_exception(self):
        import anyio.to_thread

        async def parse():
            self.assertEqual(await anyio.to_thread.run_sync(int, '7'), 7)
            await anyio.to_thread.run_sync(int, 'seven')

        with self.assertRaises(ValueError):
            await self.call(parse)

    async def test_shield_around_the_call_prevents_a_second_attempt(self):
        first = await self.start(asyncio.to_thread, self.job)
        with self.assertRaises(asyncio.TimeoutError):
            await asyncio.wait_for(asyncio.shield(first), 0)
        self.job_may_end.set()
        self.assertEqual(await self.call(), 1)


unittest.main()
