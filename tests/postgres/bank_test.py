"""The services of examples/bank and examples/orders book and decline through faults. TRANSFERS sets how often."""
import collections
import concurrent.futures
import contextlib
import http.client
import os
import random
import signal
import socket
import sys
import tempfile
import unittest

import orders_client
import processes
import psycopg
from cluster import Cluster
from postgres import ROOT, Postgres

PROGRAMS = os.environ['PROGRAMS']
TRANSFERS = int(os.environ.get('TRANSFERS', 6000))
HOST = socket.inet_ntoa((0x7f400000 + os.getpid()).to_bytes(4, 'big'))  # no other test takes a killed worker's port
DECLINED = 'declined'
WITHOUT_KIT = """
import tenure.http as h, tenure.postgres
h.complete = tenure.postgres.fence = lambda *_: None
for name in 'AsgiMiddleware', 'WsgiMiddleware':
    setattr(h, name, lambda *given, database, plain=getattr(h, name), **options: plain(*given, **options))
"""
# While the test holds an advisory lock, transactions wait: for 1 inside COMMIT, and for 2 at their last write.
GATES = """
CREATE FUNCTION gate() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  PERFORM pg_advisory_lock_shared(TG_ARGV[0]::int), pg_advisory_unlock_shared(TG_ARGV[0]::int); RETURN NULL; END $$;
CREATE CONSTRAINT TRIGGER one AFTER INSERT ON transfers INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION gate(1);
CREATE TRIGGER two AFTER INSERT ON transfers FOR EACH ROW EXECUTE FUNCTION gate(2)
"""


def cxx(port):
    return [f'{PROGRAMS}/bank', HOST, str(port)]


def orders(port):
    return [f'{PROGRAMS}/orders', f'{HOST}:{port}']


def fastapi(port, first='', module='on_fastapi'):
    return [sys.executable, '-Bc', f'{first}from uvicorn import main; main()', f'--host={HOST}', f'--port={port}',
            '--no-access-log', f'{module}:app']


def sqlalchemy(port):
    return fastapi(port, module='on_sqlalchemy')


def django(port, first=''):
    return [sys.executable, '-Bc', f'{first}from gunicorn.app.wsgiapp import run; run()', f'--bind={HOST}:{port}',
            '--preload', '--workers=4', 'on_django:application']


def request(port, *parts, timeout_s=3):
    with contextlib.closing(http.client.HTTPConnection(HOST, port, timeout=timeout_s)) as connection:
        try:
            connection.request(*parts)
            return (answer := connection.getresponse()).status, answer.read()
        except (OSError, http.client.HTTPException):
            return None, b''


def cents_of(number):
    """Each transfer has another amount. The money does not suffice for all withdrawals."""
    return -10 * number if number % 7 == 0 else number


def post(port, number, **options):
    return request(port, 'POST', '/transfers', str(cents_of(number)).encode(),
                   {'X-Customer': f'c{number % 20}', 'Idempotency-Key': f'k{number}'}, **options)


def call_orders(port, number, timeout_s=3):
    return orders_client.book(f'{HOST}:{port}', f'c{number % 20}', f'k{number}', cents_of(number), timeout_s)


class Bank(unittest.TestCase):
    def setUp(self):
        self.database = self.enterContext(Postgres(PROGRAMS))
        self.database.query((ROOT / 'examples/bank/schema.sql').read_text() + GATES)
        self.database.query((ROOT / 'examples/orders/schema.sql').read_text())
        self.send = post
        self.cluster = Cluster(PROGRAMS, self.enterContext(tempfile.TemporaryDirectory()))
        self.addCleanup(self.cluster.close)
        self.cluster.tenure('limit', 'ttl_max_ns=3s')
        self.log = self.enterContext(tempfile.NamedTemporaryFile('a+'))
        self.workers = {}  # by port
        self.answers = collections.defaultdict(set)  # by number: receipts, and DECLINED
        self.clients = concurrent.futures.ThreadPoolExecutor(12)
        self.addCleanup(self.clients.shutdown, cancel_futures=True)

    def until(self, condition):
        return processes.until(condition, lambda: self.log.seek(0) or self.log.read()[-3000:])

    def start(self, service):
        with socket.create_server((HOST, 0)) as free:
            port = free.getsockname()[1]
        database = f'{self.database.pooled} application_name={port}'
        if service is sqlalchemy:  # its prepared statements do not pass this PgBouncer
            self.database.add_user(f'worker{port}', application_name=port)
            database = f'postgresql+asyncpg://worker{port}@/app?host={self.database.folder}'
        self.workers[port] = processes.start(
            service(port), cwd=ROOT / 'examples/bank', stderr=self.log,
            env={**os.environ, 'TENURE_CLUSTER': self.cluster.uri, 'DATABASE': database})
        self.addCleanup(processes.kill, self.workers[port])
        if service is orders:
            self.until(lambda: orders_client.is_serving(f'{HOST}:{port}'))
        else:
            self.until(lambda: request(port, 'GET', '/readyz')[0] in (200, 404))
        return port

    def transfer(self, number):
        def answered():
            answer = self.send(random.choice(list(self.workers)), number)
            return answer[0] not in (None, 409, 503) and answer
        status, receipt = self.until(answered)
        self.assertIn(status, (201, 402), receipt)
        self.answers[number].add(int(receipt) if status == 201 else DECLINED)

    @contextlib.contextmanager
    def closed_gate(self, number):
        """Yields a function that returns the port of a worker whose transaction waits there."""
        with psycopg.connect(self.database.direct) as connection:
            connection.execute('SELECT pg_advisory_xact_lock(%s)', [number])
            yield lambda: int(self.until(lambda: self.database.query(
                "SELECT application_name FROM pg_stat_activity WHERE wait_event = 'advisory'"))[0][0])

    def book(self, service, count=TRANSFERS, faults=('commit', 'write', 'pause', 'leader', 'database', 'commit')):
        for _ in range(2):
            self.start(service)
        for place, fault in enumerate(faults):
            with self.closed_gate(2 if fault in ('write', 'pause') else 1) as waiter:
                numbers = range(1 + place, count + 1, len(faults))
                ends = self.clients.map(self.transfer, sorted([*numbers, *numbers[::10]]))
                worker = self.workers[port := waiter()]
                if fault == 'leader':
                    processes.kill(self.cluster.members[self.cluster.leader()])
                elif fault != 'database':
                    os.killpg(worker.pid, signal.SIGSTOP if fault == 'pause' else signal.SIGKILL)
            if fault == 'database':
                self.database.crash_and_restart()
            elif fault == 'pause':
                self.until(lambda: all(number in self.answers for number in numbers[:12]))
                os.killpg(worker.pid, signal.SIGCONT)
            elif fault != 'leader':
                self.workers.pop(port).wait()
                self.start(service)
            list(ends)
        self.check_books(count)

    def check_books(self, count):
        [(total_cents,)] = self.database.query('SELECT sum(cents) FROM accounts')
        # A late duplicate of each declined request arrives when the money is there.
        declined = [number for number, answers in self.answers.items() if DECLINED in answers]
        self.assertTrue(declined)
        self.database.query('UPDATE accounts SET cents = 1e12')
        list(self.clients.map(self.transfer, declined))

        booked = self.database.query('SELECT cents, receipt FROM transfers')
        receipts = dict(booked)
        self.assertEqual(len(booked), len(receipts), 'booked twice')
        self.assertEqual([number for number in declined if cents_of(number) in receipts], [], 'declined and booked')
        self.assertEqual(total_cents, sum(receipts.keys()))
        for number in range(1, count + 1):
            self.assertEqual(self.answers[number], {receipts.get(cents_of(number), DECLINED)}, number)

    def test_cxx(self):
        self.book(cxx)

    def test_grpc_and_libpqxx(self):
        self.send = call_orders
        self.book(orders)
        self.assertCountEqual(self.database.query('SELECT receipt, quantity FROM orders'),
                              self.database.query('SELECT receipt, -cents FROM transfers WHERE cents < 0'))

    def test_fastapi(self):
        self.book(fastapi)

    def test_async_sqlalchemy(self):
        self.book(sqlalchemy)

    def test_django(self):
        self.book(django)

    def test_fastapi_without_the_kit_books_twice(self):
        with self.assertRaisesRegex(AssertionError, 'booked twice'):
            self.book(lambda port: fastapi(port, WITHOUT_KIT), 50, ['commit'])

    def test_django_without_the_kit_books_twice(self):
        with self.assertRaisesRegex(AssertionError, 'booked twice'):
            self.book(lambda port: django(port, WITHOUT_KIT), 50, ['commit'])

    def test_cxx_sweeps_and_drains_and_the_others_replay_its_answer(self):
        self.database.query("INSERT INTO tenure_kit.keys VALUES ('epoch', 's', 'k', '', '')")
        port = self.start(cxx)
        self.until(lambda: not self.database.query('SELECT 1 FROM tenure_kit.keys'))
        with self.closed_gate(2) as waiter:
            running = self.clients.submit(post, port, 5, timeout_s=processes.PATIENCE)
            self.workers[waiter()].terminate()
            self.until(lambda: request(port, 'GET', '/readyz')[0] is None)
        self.assertEqual((running.result(), self.workers[port].wait()), ((201, b'1'), 0))
        for service in fastapi, sqlalchemy, django:
            self.assertEqual(post(self.start(service), 5, timeout_s=processes.PATIENCE), (201, b'1'))

    def test_orders_sweeps_and_drains(self):
        self.database.query("INSERT INTO tenure_kit.keys VALUES ('epoch', 's', 'k', '', '')")
        port = self.start(orders)
        self.until(lambda: not self.database.query('SELECT 1 FROM tenure_kit.keys'))
        with self.closed_gate(2) as waiter:
            running = self.clients.submit(call_orders, port, 5, timeout_s=processes.PATIENCE)
            self.workers[waiter()].terminate()
            self.until(lambda: not orders_client.is_serving(f'{HOST}:{port}'))
        self.assertEqual((running.result(), self.workers[port].wait()), ((201, 1), 0))


unittest.main()
