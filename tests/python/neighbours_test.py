"""The package under real FastAPI, Celery, gevent and eventlet."""
import concurrent.futures
import contextlib
import http.client
import unittest

from fixtures import OnCluster, needs
from processes import PATIENCE


class Neighbours(OnCluster):
    @needs('fastapi')
    def test_requests_share_the_locks_of_their_dependencies(self):
        server = self.start("""
            import fastapi, socket, uvicorn
            app = fastapi.FastAPI()
            locks = {True: c.lock('web', shared=True), False: c.lock('web')}
            def locked(shared: bool):
                with locks[shared] as guard:
                    yield guard
            @app.get('/')
            def handle(guard=fastapi.Depends(locked)):
                return not guard.await_stop(0.02)
            listener = socket.create_server(('127.0.0.1', 0))
            print(listener.getsockname()[1])
            uvicorn.Server(uvicorn.Config(app, log_level='critical')).run([listener])""")
        port = int(server.stdout.readline())

        def get(number):
            with contextlib.closing(http.client.HTTPConnection('127.0.0.1', port, timeout=PATIENCE)) as connection:
                connection.request('GET', f'/?shared={number % 10 != 0}')
                return connection.getresponse().read()

        with concurrent.futures.ThreadPoolExecutor(16) as clients:
            self.assertEqual(list(clients.map(get, range(100))), [b'true'] * 100)
        self.c.lock('web', wait=PATIENCE).acquire().unlock()

    @needs('celery')
    def test_soft_time_limits_leave_no_lock_held(self):
        worker = self.start("""
            import celery, celery.exceptions
            app = celery.Celery(broker='memory://')
            app.conf.update(worker_prefetch_multiplier=0, broker_connection_retry_on_startup=True)
            @app.task(soft_time_limit=0.5)
            def work(name):
                local = tenure.open('memory:')  # so that the limit rarely falls into a wait
                try:
                    with c.lock(name):
                        while True:
                            with local.lock(name):
                                len('')
                except celery.exceptions.SoftTimeLimitExceeded:
                    local.lock(name, wait=PATIENCE).acquire()
                    os.write(1, f'{name}\\n'.encode())
            for number in range(24):
                work.delay(f'task/{number}')
            app.worker_main(['--quiet', 'worker', '--concurrency=8', '--loglevel=error'])""")
        ends = (line.strip() for line in worker.stdout if line.startswith('task/') or 'raised' in line)
        for _ in range(24):
            self.assertNotIn('raised', name := next(ends))
            self.c.lock(name, wait=PATIENCE).acquire().unlock()

    @needs('eventlet')
    def test_green_threads_contend(self):
        for patch, elector in (('import gevent as green, gevent.monkey as m; m.patch_all()', 'refused'),
                               ('import gevent as green, gevent.monkey as m; m.patch_all(thread=False)', 'runs'),
                               ('import eventlet as green; green.monkey_patch()', 'refused')):
            with self.subTest(patch):
                self.assertEqual(self.finish(self.start("""
                    lock, ended = c.lock('green'), [tenure.Signal() for _ in range(3)]
                    def work(signal):
                        with lock as guard:
                            guard.await_stop(0.01)
                        signal.set()
                    [green.spawn(work, each) for each in ended]
                    [each.wait() for each in ended]
                    try:
                        c.elector('green')
                        print('runs')
                    except tenure.Unimplemented:
                        print('refused')""", first=f'import os; os.environ["EVENTLET_NO_GREENDNS"] = "yes"; {patch}'
                                                        )).split()[-1], elector)


unittest.main()
