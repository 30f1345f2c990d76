"""A copy that crashes or hangs is replaced, and an elector starts and stops existing work."""
import asyncio
import concurrent.futures
import gc
import logging
import os
import queue
import socket
import sys
import threading
import unittest
import unittest.mock
import weakref

import tenure
from fixtures import OnCluster, OnMemory
from processes import PATIENCE

HOUR = 3600
LIMIT = 0.05

logging.getLogger('tenure').setLevel(logging.ERROR)  # each limit that passes is a warning


class Volunteer(unittest.TestCase):
    def test_replica_outlives_its_variable_so_that_the_exit_can_wait_for_a_successor(self):
        with socket.create_server(('127.0.0.1', 0)) as taken:
            settings = {'cluster': f'dns://127.0.0.1:{taken.getsockname()[1]}'}
            replica = weakref.ref(tenure.start_replica(settings, read_environment=False))
            gc.collect()
            self.assertIsNotNone(replica())
            replica().close()


class SessionFile(OnCluster):
    @classmethod
    def setUpClass(cls):
        with unittest.mock.patch.dict(os.environ, TENURE_TTL_MAX='1h'):
            super().setUpClass()

    def replica(self, code, by_variable=False):
        """Runs code that has the replica `r`. All replicas of a test have the same file."""
        path = f'{self.cluster.directory}/{self.id()}'
        settings = {'cluster': self.cluster.uri, 'session-ttl': '1h', **({} if by_variable else {'session-file': path})}
        return self.start(f'''
            import logging, warnings
            warnings.simplefilter('ignore', DeprecationWarning)
            logging.getLogger('tenure').setLevel(logging.ERROR)
            if {by_variable}:
                os.environ['TENURE_SESSION_FILE'] = {path!r}
            r = tenure.start_replica({settings!r})
            {code}
            sys.stdin.read()''')

    def crash_and_restart(self, holder, name, **options):
        holder.kill()
        holder.wait()
        self.assertEqual(len(self.c.holders(name)), 1)
        self.replica('', **options)
        self.c.lock(name, wait=PATIENCE).acquire().unlock()

    def test_restart_frees_the_lock_with_the_variable(self):
        holder = self.replica('print(r.lock("a").acquire().remaining())', by_variable=True)
        self.assertGreater(float(holder.stdout.readline()), HOUR / 2)
        self.crash_and_restart(holder, 'a', by_variable=True)

    def test_restart_ends_the_own_session_of_an_elector_with_the_setting(self):
        holder = self.replica('r.elector("b", ttl=1800, on_start=lambda _: print(r.lock("b").acquire().valid))')
        self.assertEqual(holder.stdout.readline(), 'True\n')
        self.crash_and_restart(holder, 'b')
        leads = tenure.Signal()
        with self.c.elector('b', on_start=lambda _: leads.set()):
            self.assertTrue(leads.wait(PATIENCE))

    def test_child_neither_ends_its_parent_nor_keeps_the_file_nor_ends_with_it(self):
        holder = self.replica('''
            r.lock('parent').acquire()
            if not os.fork():
                print(r.lock('child').acquire().valid)''')
        self.assertEqual(holder.stdout.readline(), 'True\n')
        self.crash_and_restart(holder, 'parent')
        self.assertEqual(len(self.c.holders('child')), 1)
        holder.stdin.close()
        holder.stdout.read()  # until the child has ended


class Locks(OnMemory):
    def test_block_that_hangs_loses_its_lock(self):
        with self.assertRaisesRegex(tenure.Aborted, 'hold limit') as raised:
            with self.c.lock('x', hold_limit=LIMIT) as guard:
                successor = self.c.lock('x', wait=PATIENCE).acquire()
        self.assertTrue(raised.exception.ownership_lost)
        self.assertEqual((guard.remaining(), successor.valid), (0, True))

    async def test_limit_passes_while_the_loop_is_blocked(self):
        guard = await self.c.lock('x', hold_limit=LIMIT).acquire_async()
        with self.c.lock('x', wait=PATIENCE):
            self.assertTrue(guard.lost)
            self.assertRaises(tenure.Aborted, guard.extend, HOUR)

    def test_extension_lasts_until_the_next_one(self):
        with tenure.open('memory:', ttl=60) as c, c.lock('x', hold_limit=20) as guard:
            guard.extend(HOUR)
            self.assertTrue(20 < guard.remaining() <= 60)
            guard.extend()
            self.assertTrue(0 < guard.remaining() <= 20)
        self.assertRaises(tenure.FailedPrecondition, guard.extend)

    def test_attempt_has_a_lease_but_no_limit(self):
        check = self.c.idempotent('s')(lambda attempt: [attempt.extend(), attempt.remaining() > 0])
        self.assertEqual(check('k'), [None, True])

    def test_wrong_limits(self):
        self.assertRaises(tenure.InvalidArgument, self.c.lock, 'x', hold_limit=0)
        self.assertRaises(tenure.InvalidArgument, self.c.elector, 'x', hold_limit=-1)
        self.assertRaisesRegex(tenure.InvalidArgument, 'on_stop', self.c.elector, 'x', on_start=id, hold_limit=1)
        self.assertRaises(tenure.InvalidArgument, self.c.lock('x', hold_limit=1, lock_delay=1).acquire)

    async def test_holders(self):
        self.assertEqual(self.c.holders('x'), [])
        with self.c.lock('x', value='v') as guard:
            self.assertEqual(self.c.holders('x'), [tenure.Holder('v', guard.token, 'me')])
        with self.c.lock('x', shared=True, value='a'), self.c.lock('x', shared=True, value='b'):
            self.assertEqual([each.value for each in await self.c.holders_async('x')], ['a', 'b'])


class HungWork(OnMemory):
    def setUp(self):
        super().setUp()
        self.guards, self.go_on = queue.Queue(), threading.Event()
        self.addCleanup(self.go_on.set)

    def hang(self, guard):
        self.guards.put(guard)
        self.go_on.wait()
        guard.await_stop()

    def elector(self, lead, **options):
        return self.c.elector('e', lead, restart_delay=0, **options)

    def group(self, work, **options):
        return self.c.work_group('g', work, partitions=1, restart_delay=0.01, **options)

    def expect_successor_and_then_a_return(self, join):
        """The hung worker has a limit, so another try of it would show as another guard."""
        try:
            hung, others = self.guards.get(timeout=PATIENCE), queue.Queue()
            for _ in range(3):
                with join(lambda guard: (others.put(hung.valid), guard.await_stop())):
                    self.assertFalse(others.get(timeout=PATIENCE))
            self.assertTrue(hung.lost and hung.stop)
            self.assertTrue(self.guards.empty())
        finally:
            self.go_on.set()
        self.assertGreater(self.guards.get(timeout=PATIENCE).token, hung.token)

    async def expect_replacement(self, join, function):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            checked = pool.submit(self.expect_successor_and_then_a_return, join)
            async with join(function, hold_limit=LIMIT):
                await asyncio.wrap_future(checked)

    async def block_the_loop(self, guard):
        self.hang(guard)

    async def await_a_thread(self, guard):
        await asyncio.to_thread(self.hang, guard)

    async def test_lead_on_a_thread(self):
        await self.expect_replacement(self.elector, self.hang)

    async def test_work_on_a_thread(self):
        await self.expect_replacement(self.group, self.hang)

    async def test_lead_that_blocks_the_loop(self):
        await self.expect_replacement(self.elector, self.block_the_loop)

    async def test_cancelled_lead_whose_thread_goes_on(self):
        await self.expect_replacement(self.elector, self.await_a_thread)

    async def test_cancelled_work_whose_thread_goes_on(self):
        await self.expect_replacement(self.group, self.await_a_thread)

    def test_lead_on_a_stopped_loop_keeps_its_elector_out_until_close(self):
        async def lead(term):
            self.guards.put(term)
            loop.stop()
            await asyncio.Future()

        loop, electors = asyncio.new_event_loop(), []
        self.addCleanup(loop.close)
        loop.call_soon(lambda: electors.append(self.elector(lead, hold_limit=LIMIT)))
        loop.run_forever()
        with electors[0]:
            leaders = self.c.observe('e')
            while leaders.next(PATIENCE):
                pass
            self.assertRaises(tenure.Aborted, leaders.next, 1.5)  # the package looks at the loop each second
        loop.run_until_complete(asyncio.wait(asyncio.all_tasks(loop)))


class StartAndStop(OnMemory):
    def test_stop_waits_for_on_stop_whose_term_is_valid(self):
        terms, seen = queue.Queue(), []

        def on_stop():
            elector.extend()
            seen.extend([term.valid, bool(term.stop), self.c.leader('e').term])

        elector = self.c.elector('e', on_start=terms.put, on_stop=on_stop, ttl=60, hold_limit=20)
        term = terms.get(timeout=PATIENCE)
        self.assertLessEqual(elector.remaining(), 20)
        elector.extend(HOUR)
        self.assertGreater(elector.remaining(), 20)
        elector.stop()
        self.assertEqual(seen, [True, True, term.token])
        self.assertEqual((self.c.leader('e'), elector.remaining(), term.remaining()), (None, 0, 0))
        for ended in elector, term:
            self.assertRaises(tenure.FailedPrecondition, ended.extend)

    def test_both_run_on_one_thread_that_ends_with_the_term(self):
        threads, local, seen = queue.Queue(), threading.local(), []

        def on_start(term):
            local.connection = 'open'
            threads.put(threading.current_thread())

        with self.c.elector('e', on_start=on_start, on_stop=lambda: seen.append(dict(vars(local)))):
            thread = threads.get(timeout=PATIENCE)
        self.assertEqual(seen, [{'connection': 'open'}])
        thread.join(PATIENCE)
        self.assertFalse(thread.is_alive())

    def test_failed_start_gets_its_stop_and_both_are_reported(self):
        errors = queue.Queue()
        with self.assertLogs('tenure'), self.c.elector('e', on_start=lambda _: 1 / 0, on_stop=sys.exit,
                                                       on_error=errors.put, restart_delay=0.01):
            for name in ['ZeroDivisionError', 'SystemExit'] * 2:
                self.assertIn(name, str(errors.get(timeout=PATIENCE)))

    async def test_loss_cancels_neither_coroutine(self):
        steps = asyncio.Queue()

        async def step(name):
            for _ in range(10):
                await asyncio.sleep(0)
            steps.put_nowait(name)

        async def on_start(term):
            await term.lost.wait_async()
            await step('started')

        async def on_stop():
            await step('stopped')

        elector = self.c.elector('e', on_start=on_start, on_stop=on_stop, hold_limit=LIMIT)
        seen = [await asyncio.wait_for(steps.get(), PATIENCE) for _ in range(2)]
        await elector.stop_async()
        self.assertEqual(seen, ['started', 'stopped'])

    def test_lead_excludes_them(self):
        self.assertRaisesRegex(tenure.InvalidArgument, 'either', self.c.elector, 'e', id, on_stop=int)


unittest.main()
