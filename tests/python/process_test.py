"""What needs a process of its own, or a real cluster: Ctrl-C, the interpreter's lock, fork, and exit."""
import json
import os
import signal
import socket
import subprocess
import sys
import tempfile
import unittest

import processes
import tenure
from fixtures import OnCluster
from processes import PATIENCE


class Process(OnCluster):
    def until_waiting(self, name, count):
        command = [f'{self.cluster.programs}/tenure', 'inspect', 'lock', name, '--json']
        processes.until(lambda: json.loads(subprocess.check_output(command, env=self.cluster.environment))['waiting']
                        == count, lambda: f'{count} waiters')

    def test_ctrl_c_ends_a_wait_and_leaves_the_queue(self):
        with self.c.lock('wanted'):
            waiter = self.start('''
                import signal
                signal.signal(signal.SIGINT, signal.default_int_handler)
                try:
                    c.lock('wanted').acquire()
                except KeyboardInterrupt:
                    print('interrupted')
                    sys.stdin.read()''')
            self.until_waiting('wanted', 1)
            waiter.send_signal(signal.SIGINT)
            self.assertEqual(waiter.stdout.readline(), 'interrupted\n')
            self.until_waiting('wanted', 0)
        self.finish(waiter)

    def test_close_ends_although_its_thread_keeps_a_line_from_the_log(self):
        """As when a signal interrupts a log handler."""
        closer = self.start('''
            import logging, socket, threading
            handler, has_line = logging.StreamHandler(sys.stdout), threading.Event()
            handler.addFilter(lambda record: not has_line.set())
            logging.getLogger('tenure').addHandler(handler)
            with handler.lock, socket.socket() as nobody:
                nobody.bind(('127.0.0.1', 0))
                with tenure.open('tenure://127.0.0.1:%d' % nobody.getsockname()[1]) as lost, lost.elector('e'):
                    has_line.wait()
            for thread in threading.enumerate():
                if thread.name == 'tenure log':
                    thread.join()''')
        self.assertEqual(self.finish(closer).count('calls have to wait'), 1)

    def test_lease_is_renewed_under_the_interpreters_lock(self):
        """Also while an error waits for its callback."""
        holder = self.start('''
            import ctypes
            with c.elector('busy', on_error=id) as elector, c.lock('busy') as guard:
                next(leader for leader in c.observe('busy') if leader)
                print(c.leader('busy').term)
                ctypes.PyDLL(None).getchar()  # keeps the interpreter's lock
                print(guard.valid)''', ttl=3)
        term = holder.stdout.readline().strip()
        self.cluster.tenure('break', 'election', 'busy', f'--token={term}', '--reason=test')
        self.assertRaises(tenure.Aborted, self.c.lock('busy', wait=5).acquire)
        self.assertEqual(self.finish(holder), 'True\n')

    def test_end_of_the_block_raises_a_break(self):
        with self.assertRaises(tenure.Error) as raised, self.c.lock('broken') as guard:
            self.cluster.tenure('break', 'lock', 'broken', f'--token={guard.token}', '--reason=test')
        self.assertTrue(raised.exception.ownership_lost)

    def test_lock_stays_closed_for_its_delay_after_a_break(self):
        guard = self.c.lock('delayed', lock_delay=60).acquire()
        self.cluster.tenure('break', 'lock', 'delayed', f'--token={guard.token}', '--reason=test')
        self.assertTrue(guard.lost.wait(PATIENCE))
        self.assertRaises(tenure.Aborted, self.c.lock('delayed', wait=0).acquire)

    def test_child_connects_anew_and_releases_nothing_of_its_parent(self):
        self.assertEqual(self.finish(self.start('''
            import warnings
            warnings.filterwarnings('ignore', '.*multi-threaded')
            alone = tenure.open('memory:')
            with c.elector('forks') as elector, c.lock('parent') as guard:
                if not (child := os.fork()):
                    with c.lock('child') as own:
                        print(own.valid, guard.valid, elector.is_leader)
                    for refused in c.lock('parent', wait=0), alone.lock('x'):
                        try:
                            refused.acquire()
                        except tenure.Error as error:
                            print(type(error).__name__)
                    sys.exit()
                print(os.waitpid(child, 0)[1])
                guard.unlock()''')), 'True False False\nAborted\nFailedPrecondition\n0\n')

    def test_child_of_a_fork_without_hooks_has_its_own_coordinator_mutexes_and_signals(self):
        """uWSGI forks like this."""
        self.assertEqual(self.finish(self.start('''
            import ctypes, select, threading
            guard, stop = c.lock('hookless').acquire(), tenure.Signal()
            stop.fileno()
            (holder := threading.Thread(target=guard._mutex().acquire)).start()
            holder.join()
            if not (child := ctypes.PyDLL(None).fork()):
                stop.set()
                print(guard.valid, c.lock('hookless/child').acquire().valid)
                os._exit(0)
            print(os.waitpid(child, 0)[1], select.select([stop], [], [], 0)[0])''')), 'False True\n0 []\n')

    def test_exit_leaves_the_lock_of_a_daemon_thread_to_its_lease(self):
        self.finish(self.start('''
            import threading
            inside = threading.Event()
            def work():
                with c.lock('daemon'):
                    inside.set()
                    threading.Event().wait()
            threading.Thread(target=work, daemon=True).start()
            inside.wait()'''))
        self.assertRaises(tenure.Aborted, self.c.lock('daemon', wait=0).acquire)

    def test_exit_outlasts_a_lead_that_ignores_its_stop(self):
        """That thread takes the interpreter's lock while the interpreter ends."""
        self.assertIn('still runs', self.finish(self.start('''
            import time
            leads = tenure.Signal()
            def lead(term):
                leads.set()
                while True:
                    time.sleep(0.0001)
            class Slow:
                def __del__(self, sleep=time.sleep):
                    sleep(0.1)
            sys.slow = Slow()
            c.elector('stubborn', lead, drain_timeout=0)
            leads.wait()''')))

    def test_exit_outlasts_an_on_stop_that_hangs(self):
        self.assertIn('still runs', self.finish(self.start('''
            import threading
            leads = tenure.Signal()
            c.elector('hung', on_start=lambda _: leads.set(), on_stop=threading.Event().wait, drain_timeout=0)
            leads.wait()''')))

    def test_child_that_lead_forks_has_its_own_exit_status(self):
        self.assertEqual(self.finish(self.start('''
            import multiprocessing, queue, threading, warnings
            warnings.simplefilter('ignore', DeprecationWarning)
            statuses = queue.Queue()
            def lead(term):
                threading.current_thread()  # as logging does
                (child := multiprocessing.get_context('fork').Process(target=int)).start()
                child.join()
                statuses.put(child.exitcode)
            with c.elector('parent', lead):
                print(statuses.get())''')), '0\n')

    def test_log_shows_the_control_characters_of_a_name_escaped(self):
        waiter = self.start(r'''
            def lead(term):
                raise tenure.Unavailable('no database')
            c.elector('tenant\x1b[2J\nFORGED', lead).wait()''')
        self.assertIn(r'tenant\u001b[2J\u000aFORGED', waiter.stdout.readline())

    def test_each_call_says_what_to_do_if_openssl_has_no_sha256(self):
        with tempfile.NamedTemporaryFile('w') as settings:
            settings.write('openssl_conf = a\n[a]\nalg_section = b\n[b]\ndefault_properties = fips=yes\n')
            settings.flush()
            for call in ('open("memory:")', 'open("tenure://127.0.0.1:1")', 'partition_of("k", 2)',
                         'start_replica()'):
                ended = subprocess.run([sys.executable, '-Bc', f'import tenure; tenure.{call}'], capture_output=True,
                                       text=True, env={**os.environ, 'OPENSSL_CONF': settings.name,
                                                       'TENURE_CLUSTER': 'memory:'})
                self.assertRegex(ended.stderr, 'FailedPrecondition: OpenSSL offers no SHA-256.*OPENSSL_CONF')

    def test_readiness_is_true_only_if_it_passes_the_probe(self):
        self.assertTrue(self.c.readiness(PATIENCE))
        with socket.socket() as closed:
            closed.bind(('127.0.0.1', 0))
            with tenure.open(f'tenure://127.0.0.1:{closed.getsockname()[1]}') as dead:
                self.assertFalse(dead.readiness(0.05))

    def test_attempt_has_its_unique_key(self):
        key = self.c.idempotent('s').execute('k', '', lambda attempt: attempt.unique_key.encode())
        self.assertEqual(key, b'85e238288c85c3282f1ecb482daf3d8f')
        self.assertEqual(key.decode(), tenure.unique_key('s', 'k'))

    def test_long_waits_are_explained_unless_another_holds_the_lock(self):
        with socket.socket() as closed, self.c.lock('taken'):
            closed.bind(('127.0.0.1', 0))
            port = closed.getsockname()[1]
            nowhere = f'tenure.open("tenure://127.0.0.1:{port}")'
            quiet = self.start('try: c.lock("taken", wait=6).acquire()\nexcept tenure.Aborted: pass')
            waiters = {self.start(code): words for code, words in {
                'with c.lock("nested"), c.lock("nested", wait=600): pass': "'nested'.*not reentrant",
                'import asyncio\nasync def main():\n  async with c.lock("pool"):\n'
                '    await asyncio.to_thread(c.lock("pool").acquire)\nasyncio.run(main())': "'pool'.*not reentrant",
                f'{nowhere}.lock("x").acquire()': f'wait.*{port}',
                f'import asyncio; asyncio.run({nowhere}.idempotent("s").execute_async("k", "", id))': f'wait.*{port}',
            }.items()}
            for waiter, words in waiters.items():
                self.assertRegex(waiter.stdout.readline(), words)
            self.assertRegex(self.finish(quiet), r'\Aslow call: lock taken took .* It first waited for .*\n\Z')

    def test_interruptions_leave_no_lock_and_no_attempt_held(self):
        """It keeps the exceptions, and with them their frames. A swallowed exception is printed, and hangs it."""
        self.assertEqual(self.finish(self.start('''
            import faulthandler, gc, itertools, random, signal, time
            gc.disable()
            random.seed(1)
            signal.signal(signal.SIGALRM, lambda *_: 1 / 0)
            kept, keys = [], itertools.count()
            def block(c, name):
                with c.lock('interrupted', wait=PATIENCE):
                    len('')
            def call(c, name):
                c.idempotent('interrupted', wait=PATIENCE).execute(name, '', lambda _: b'')
            local = tenure.open('memory:')
            for c, step, times in (local, block, 9000), (c, block, 1000), (local, call, 5000):
                took_s = 0.001
                for number in range(times):
                    if number % 100 == 0:
                        faulthandler.dump_traceback_later(PATIENCE, exit=True)
                    name = str(next(keys))
                    try:
                        signal.setitimer(signal.ITIMER_REAL, 1e-6 + random.uniform(0, 2 * min(took_s, 0.005)))
                        for key in keys:
                            step(c, name := str(key))
                    except ZeroDivisionError as interruption:
                        kept.append(interruption)
                    began_s = time.monotonic()
                    step(c, name)
                    took_s = time.monotonic() - began_s
            print(len(kept))
            os._exit(0)'''), timeout_s=None), '15000\n')

    def test_exit_ends_the_work_and_releases_all(self):
        self.assertEqual(self.finish(self.start('''
            import threading
            working = threading.Barrier(3)
            def work(guard):
                working.wait()
                guard.await_stop()
                os.write(1, b'drained\\n')
            guard = c.lock('left').acquire()
            c.elector('left', work)
            c.work_group('left', work, partitions=1, ttl=60)
            working.wait()''')), 'drained\n' * 2)
        self.c.lock('left', wait=0).acquire().unlock()
        self.assertIsNone(self.c.leader('left'))

    def test_library_hides_its_openssl(self):
        self.assertRaises(AttributeError, getattr, tenure._c.lib, 'SSL_new')


unittest.main()
