"""What only Python's middleware has: paths, exceptions, threads and connections. http_test.py has the answers."""
import asyncio
import concurrent.futures
import contextlib
import dataclasses
import functools
import hashlib
import logging
import os
import random
import threading
import unittest
import uuid

import manual
import processes
import psycopg
import tenure.http
import tenure.testing
from fixtures import needs
from gateways import call_asgi, call_wsgi
from postgres import ABSENT_STANDBY, Postgres
from processes import PATIENCE
from tenure.http.answer import Answer


def setUpModule():
    global server, connect
    logging.getLogger('tenure').setLevel(logging.ERROR)
    server = Postgres(os.environ['PROGRAMS'], ABSENT_STANDBY)
    unittest.addModuleCleanup(server.close)
    server.query('CREATE TABLE payments (receipt serial PRIMARY KEY, card text UNIQUE)')
    connect = functools.partial(psycopg.connect, server.pooled, prepare_threshold=None)


def nothing():
    pass


def bug():
    raise ZeroDivisionError


def pay():
    with connect() as connection:
        tenure.http.complete(connection, 201, {}, b'1')
    return 201


async def answer(send, status, body=b''):
    await send({'type': 'http.response.start', 'status': status})
    await send({'type': 'http.response.body', 'body': body})


class Fixture(unittest.TestCase):
    def setUp(self):
        server.query('TRUNCATE payments, tenure_kit.keys RESTART IDENTITY')
        coordinator = tenure.open('memory:')
        self.addCleanup(coordinator.close)
        self.options = dict(coordinator=coordinator, caller=lambda _: 'alice', scope='shop', paths=['/pay'])

    def connection(self):
        connection = psycopg.connect(server.direct)
        self.addCleanup(connection.close)
        return connection


class Wsgi(Fixture):
    middleware = tenure.http.WsgiMiddleware
    call = staticmethod(call_wsgi)

    def bare_app(self, handle, after):
        """`handle` gives the status, and the answer has the request's body. `after` runs when that is sent."""
        def app(environ, start_response):
            start_response(f'{handle()} X', [])
            yield environ['wsgi.input'].read()
            after()
        return app

    def app(self, handle=lambda: 201, after=nothing):
        return self.middleware(self.bare_app(handle, after), **self.options)

    def is_protected(self, **request):
        key = str(uuid.uuid4())
        self.assertEqual(self.call(self.app(), key=key, **request).status, 201)
        return 'idempotent-replayed' in self.call(self.app(), key=key, **request).headers

    def transaction(self):
        """Returns a handler, and the connection that has its open transaction."""
        self.options['database'] = connect
        connection = self.connection()

        def handle():
            tenure.http.complete(connection.execute('INSERT INTO payments DEFAULT VALUES'), 201, {}, b'1')
            return 201
        return handle, connection

    # ---- Nothing is silently unprotected

    def test_each_spelling_of_a_path_is_covered(self):
        for prefix, root, target, is_covered in [
                ('/pay', '', '/payments', True),
                ('/pay', '', '//payments', True),
                ('/v1/pay', '', '/v1///payments', True),
                ('/pay', '/api', '/payments', True),
                ('/pay', '/api', '//payments', True),
                ('/pay', '/api/', '/payments', True),
                ('/api/pay', '/api', '/payments', True),
                ('/v1/pay', '/api/v1', '/payments', True),
                ('/api/v1/pay', '/api//v1', '/payments', True),
                ('/api', '/api', '/payments', True),
                ('/pay', '', '/orders/payments', False),
                ('/api/pay', '/api', '/orders', False),
                ('/pay', '/payroll', '/login', False)]:
            with self.subTest(f'{prefix} {root} {target}'):
                self.options['paths'] = [prefix]
                self.assertEqual(self.is_protected(root=root, target=target), is_covered)

    def test_other_spelling_needs_a_key_but_a_mount_of_the_same_name_does_not(self):
        self.assertEqual(self.call(self.app(), '//payments', key=None).status, 400)
        self.assertEqual(self.call(self.app(), '/login', root='/pay', key=None).status, 201)

    def test_success_needs_no_complete_if_only_a_mount_of_the_same_name_covers_it(self):
        self.options.update(database=connect, paths=['/pay', '/api/pay/orders'])
        app = self.app()
        with self.assertLogs('tenure') as logged:
            for _ in range(2):
                self.assertEqual(self.call(app, '/refunds', root='/api/pay').status, 201)
        [warning] = logged.output
        self.assertIn("'POST /api/pay/refunds'", warning)
        for target in '/pay', '//pay', '/orders':
            self.assertEqual(self.call(app, target, root='/api/pay', key=target).status, 500)
        for handle in pay, bug:
            self.assertEqual(self.call(self.app(handle), '/refunds', root='/api/pay').status, 201)

    def test_request_that_follows_a_redirect_keeps_its_key(self):
        for status, target in (308, '//payments/'), (307, '/payments/'), (201, '/payments'):
            self.assertEqual(self.call(self.app(lambda: status), target).status, status)

    def test_keys_and_fingerprints_are_those_of_earlier_releases(self):
        self.options.update(database=connect, paths=[''], scope='http')
        self.call(self.app(pay), '//payments/?a=b', root='/api', key='"k"')
        scope = 'http/' + hashlib.sha256(b'alice').hexdigest()
        fingerprint = hashlib.sha256(b'POST /api//payments?a=b\n1').hexdigest()
        self.assertEqual(server.query('SELECT scope, key, fingerprint, response FROM tenure_kit.keys'),
                         [(scope, 'k', fingerprint, b'201\n\n1')])

    def test_key_that_passes_uncovered_gives_few_warnings(self):
        app = self.app()
        with self.assertNoLogs('tenure'):
            self.call(app, '/orders', key=None)
            self.call(app, '/orders', method='GET')
            self.call(self.middleware(app, **{**self.options, 'paths': ['/orders']}), '/payments')
        with self.assertLogs('tenure') as logged:
            self.call(app, '/payments', method='PUT')
            for number in range(40):
                self.call(app, f'/orders\n{number // 2}')
        self.assertIn("'PUT /payments'", logged.output[0])
        self.assertIn(r"'POST /orders\n1'", logged.output[2])
        self.assertEqual(len(logged.output), 10)

    def test_omitted_scope_is_refused_with_the_one_that_keeps_the_keys(self):
        del self.options['scope']
        self.assertRaisesRegex(TypeError, 'scope="http".*scope="shop"', self.app)

    def test_caller_is_an_id_and_no_other_object(self):
        for caller, status in (uuid.UUID(int=1), 201), (False, 401):
            self.options['caller'] = lambda _: caller
            self.assertEqual(self.call(self.app()).status, status)
        for caller in True, 1.5, object():
            self.assertIsInstance(self.call(self.app()).raised, TypeError)

    # ---- Transactions

    def test_only_a_commit_gives_a_success(self):
        handle, connection = self.transaction()
        for status in 200, 303:
            self.assertEqual(self.call(self.app(lambda: status)).status, 500)
        self.assertEqual(self.call(self.app(handle, after=connection.rollback)).status, 503)
        self.assertEqual(self.call(self.app(handle, after=connection.commit)).status, 201)

    def test_commit_before_complete_gives_a_warning_and_invites_no_retry(self):
        self.options['database'] = connect
        payment = server.payment_class()

        def app_with(before, after, status=201):
            def handle():
                with server.sessions()() as session:
                    session.add(payment())
                    getattr(session, before)()
                    tenure.http.complete(session, status, {}, b'1')
                    getattr(session, after)()
                return status
            return self.app(handle)

        with self.assertNoLogs('tenure'):
            self.assertEqual(self.call(app_with('connection', 'commit'), key='pending').status, 201)
            self.assertEqual(self.call(app_with('rollback', 'commit', 402), key='declined').status, 402)
        app = app_with('commit', 'commit')
        with self.assertLogs('tenure') as logged:
            self.assertEqual([self.call(app, key=key).status for key in 'ab'], [201, 201])
        [warning] = logged.output
        self.assertIn('without writes', warning)
        self.assertEqual(self.call(app_with('commit', 'close')).status, 500)
        self.assertEqual(self.call(app_with('flush', 'close')).status, 503)

    def test_decline_in_a_failed_transaction_outranks_the_answer_of_an_exception_handler(self):
        self.options['database'] = connect

        def handle():
            with connect() as connection:
                self.assertRaises(psycopg.DataError, connection.execute, 'SELECT 1 / 0')
                self.assertRaises(psycopg.Error, tenure.http.complete, connection, 402, {}, b'declined')
            return status
        for status in 400, 409, 503:
            for app in self.app(handle), self.app(bug):
                reply = self.call(app, key=str(status))
                self.assertEqual((reply.status, reply.body), (402, b'declined'))

    def test_lost_connection_of_a_handler_without_writes_invites_a_retry(self):
        def handle():
            with psycopg.connect(server.direct) as connection:
                tenure.http.complete(connection, 201, {}, b'1')
                connection.execute('SELECT pg_terminate_backend(pg_backend_pid())')
        self.options['database'] = connect
        self.assertEqual(self.call(self.app(handle)).status, 503)

    def test_handlers_own_open_transaction_is_no_commit_and_gets_none(self):
        handle, connection = self.transaction()
        self.options['database'] = lambda: contextlib.nullcontext(connection)
        self.assertEqual(self.call(self.app(handle)).status, 500)
        connection.rollback()

        def write_and_decline():
            connection.execute('INSERT INTO payments DEFAULT VALUES')
            return 402
        self.assertEqual(self.call(self.app(write_and_decline)).status, 500)
        self.assertEqual(server.query('SELECT * FROM payments'), [])

    def test_write_under_autocommit_invites_no_retry(self):
        handle, connection = self.transaction()
        connection.autocommit = True
        self.assertEqual(self.call(self.app(handle)).status, 500)
        connection.close()
        self.assertEqual(self.call(self.app(handle)).status, 503)

    def test_only_a_commit_that_the_handler_has_not_awaited_needs_another_wait_for_the_standby(self):
        handle, connection = self.transaction()  # this connection never waits
        self.options['database'] = functools.partial(psycopg.connect, server.direct)

        def commit_and_time_out():
            connection.commit()
            raise TimeoutError
        for key, after, does_wait in [('k', connection.commit, False), ('k', nothing, True),
                                      ('l', commit_and_time_out, True)]:
            with server.waits_for_standby() as waits:
                self.assertEqual(self.call(self.app(handle, after), key=key).status, 201)
            self.assertEqual(bool(waits), does_wait)

    def test_decline_waits_for_a_commit_that_is_under_way(self):
        handle, connection = self.transaction()
        self.assertEqual(self.call(self.app(handle)).status, 503)
        with concurrent.futures.ThreadPoolExecutor() as client:
            retry = client.submit(self.call, self.app(lambda: 402))
            processes.until(lambda: server.query('SELECT 1 FROM pg_locks WHERE NOT granted'), lambda: 'the decline')
            connection.commit()
        self.assertEqual(retry.result().status, 201)

    def test_decline_in_a_block_of_the_driver_is_sent_only_if_that_commits(self):
        @contextlib.contextmanager
        def in_block(rolls_back):
            with connect() as connection, connection.transaction(force_rollback=rolls_back):
                yield connection
        for rolls_back, status in (True, 503), (False, 402):
            self.options['database'] = functools.partial(in_block, rolls_back)
            self.assertEqual(self.call(self.app(lambda: 402)).status, status)

    def test_serializable_declines_of_different_keys_do_not_conflict(self):
        def serializable():
            return psycopg.connect(server.direct, options='-c default_transaction_isolation=serializable')
        self.options['database'] = serializable
        gate = self.connection()
        gate.execute('LOCK tenure_kit.keys IN SHARE MODE')
        with concurrent.futures.ThreadPoolExecutor() as clients:
            replies = [clients.submit(self.call, self.app(lambda: 402), key=key) for key in 'kl']
            processes.until(lambda: len(server.query('SELECT 1 FROM pg_locks WHERE NOT granted')) == 2, lambda: 'both')
            gate.commit()
        self.assertEqual([each.result().status for each in replies], [402, 402])

    def test_run_that_ends_after_the_first_look_is_not_repeated(self):
        self.options['database'] = connect
        others = [self.app(pay)]

        @contextlib.contextmanager
        def overtaken():
            with connect() as connection:
                yield connection
            if others:
                self.call(others.pop())
        self.options['database'] = overtaken
        reply = self.call(self.app(bug))
        self.assertEqual((reply.status, reply.raised), (201, None))

    # ---- The application works as it does without Tenure

    def test_connection_stays_open_and_outside_a_transaction(self):
        connection = self.connection()
        self.options['database'] = lambda: contextlib.nullcontext(connection)
        for body, status in (b'1', 402), (b'1', 402), (b'2', 422):
            self.assertEqual(self.call(self.app(lambda: 402), body=body).status, status)
            self.assertEqual(connection.info.transaction_status, psycopg.pq.TransactionStatus.IDLE)

    def test_server_gets_the_exception_after_a_whole_answer(self):
        self.options['database'] = connect
        for app, status in (self.app(bug), 500), (self.app(pay, after=bug), 201):
            reply = self.call(app)
            self.assertEqual((reply.status, reply.headers['content-length']), (status, str(len(reply.body))))
            self.assertIsInstance(reply.raised, ZeroDivisionError)
            self.assertNotIn('idempotent-replayed', reply.headers)

    def test_exception_can_be_frozen(self):
        @dataclasses.dataclass(frozen=True)
        class Frozen(Exception):
            pass

        def fail():
            raise Frozen
        for target in '/payments', '/orders':
            self.assertIsInstance(self.call(self.app(after=fail), target).raised, Frozen)

    def test_handler_can_be_tested_without_the_middleware(self):
        with tenure.testing.without_middleware():
            self.assertEqual(pay(), 201)
            self.assertRaisesRegex(TypeError, 'bytes or text', tenure.http.complete, self.connection(), 201, {}, 5)
        self.assertRaises(tenure.FailedPrecondition, pay)

    def test_without_a_database_a_failure_after_the_answer_causes_no_second_run(self):
        self.assertEqual(self.call(self.app(after=bug)).status, 500)
        self.assertEqual(self.call(self.app()).status, 500)


class Asgi(Wsgi):
    middleware = tenure.http.AsgiMiddleware

    def call(self, *arguments, **request):
        return asyncio.run(call_asgi(*arguments, **request))

    def bare_app(self, handle, after):
        async def app(scope, receive, send):
            request = await receive()
            await answer(send, await asyncio.to_thread(handle), request['body'])
            after()
        return app

    def test_handler_outlasts_a_disconnect_and_a_cancelled_request(self):
        async def scene():
            async def app(scope, receive, send):
                first.cancel()
                await receive()
                with self.assertRaises(asyncio.TimeoutError):
                    await asyncio.wait_for(receive(), 0.01)
                await answer(send, 201)
            wrapped = self.middleware(app, **self.options)
            first = asyncio.create_task(call_asgi(wrapped))
            await asyncio.wait([first])
            while (reply := await call_asgi(wrapped)).status == 409:
                pass
            return reply
        reply = asyncio.run(scene())
        self.assertEqual((reply.status, reply.headers), (201, {'idempotent-replayed': 'true'}))

    def test_whole_decline_is_recorded_although_a_later_commit_meets_its_failed_flush(self):
        self.options['database'] = connect
        payment = server.payment_class()

        async def app(scope, receive, send):
            with server.sessions()() as session:
                session.add_all([payment(card='visa'), payment(card='visa')])
                self.assertRaisesRegex(Exception, 'unique', session.flush)
                await send({'type': 'http.response.start', 'status': status, 'headers': [(b'content-length', b'2')]})
                await send({'type': 'http.response.body', 'body': body, 'more_body': len(body) < 2})
                session.commit()
        for status, body, sent in (201, b'ok', 500), (403, b'n', 500), (403, b'no', 403):
            self.assertEqual(self.call(self.middleware(app, **self.options)).status, sent)
        self.assertEqual(self.call(self.app(bug)).body, b'no')

    def test_middleware_needs_no_thread_of_the_applications_pool(self):
        async def scene():
            loop = asyncio.get_running_loop()
            loop.set_default_executor(concurrent.futures.ThreadPoolExecutor(1))
            answered = threading.Event()
            occupant = loop.run_in_executor(None, answered.wait, PATIENCE)
            app = self.middleware(lambda scope, receive, send: answer(send, 402), database=connect, **self.options)
            self.assertEqual((await call_asgi(app)).status, 402)
            answered.set()
            self.assertTrue(await occupant)
        asyncio.run(scene())

    @needs('wrapt')
    @needs('asyncpg')
    def test_asynchronous_database_can_be_in_a_tracers_proxy(self):
        from proxy import Proxy
        self.options['database'] = lambda: Proxy(server.async_sessions()())
        self.assertEqual(self.call(self.app(lambda: 402)).status, 402)

    @needs('asyncpg')
    def test_database_that_is_down_gives_503(self):
        import asyncpg
        for database in (functools.partial(asyncpg.connect, host=server.folder, port=1),
                         functools.partial(connect, port=1)):
            self.options['database'] = database
            self.assertEqual(self.call(self.app()).status, 503)


@needs('fastapi')
class Fastapi(Fixture):
    def setUp(self):
        import fastapi
        super().setUp()
        self.app = fastapi.FastAPI()
        self.app.add_middleware(tenure.http.AsgiMiddleware, **self.options)

    def post(self, app, target='/payments', key='k'):
        from fastapi.testclient import TestClient
        return TestClient(app).post(target, headers={'Idempotency-Key': key})

    def test_test_client_raises_the_exception_and_its_handler_sees_it(self):
        seen = []
        self.app.post('/payments')(bug)
        self.app.add_exception_handler(Exception, lambda request, error: seen.append(type(error)))
        self.assertRaises(ZeroDivisionError, self.post, self.app)
        self.assertEqual(seen, [ZeroDivisionError])

    def test_test_client_learns_the_template(self):
        async def app(scope, receive, send):
            self.assertIn('http.response.debug', scope['extensions'])
            await send({'type': 'http.response.debug', 'info': {'template': 'receipt', 'context': {}}})
            await answer(send, 201)
        self.assertEqual(self.post(tenure.http.AsgiMiddleware(app, **self.options)).template, 'receipt')

    def test_root_path_of_a_wrapped_application_is_covered(self):
        import fastapi.middleware.gzip
        inner = fastapi.middleware.gzip.GZipMiddleware(fastapi.FastAPI(root_path='/api'))
        app = tenure.http.AsgiMiddleware(inner, **self.options)
        self.assertEqual(self.post(app, '/api/payments', key='').status_code, 400)
        self.assertEqual(self.post(app, '/api/orders', key='').status_code, 404)

    def test_old_copy_that_has_only_another_method_leaves_the_key_open(self):
        self.app.get('/payments')(nothing)
        self.assertEqual(self.post(self.app).status_code, 405)
        self.app.post('/payments')(nothing)
        self.assertEqual(self.post(self.app).status_code, 200)

    @needs('asyncpg')
    def test_application_of_the_page(self):
        page = {'Payment': server.payment_class()}
        exec(manual.block('http_fastapi_application'), page)
        app = page['make_app'](self.options['coordinator'], server.async_sessions(), lambda _: asyncio.sleep(0, 42))
        for card, status, content in [('visa', 201, {'receipt': 1}),
                                      ('expired', 402, {'detail': 'The card has expired'})]:
            first = self.post(app, f'/payments/?card={card}', key=card)
            retry = self.post(app, f'/payments?card={card}', key=card)
            self.assertEqual((first.status_code, first.json()), (status, content))
            self.assertEqual((retry.headers['idempotent-replayed'], retry.json()), ('true', content))
        self.assertEqual(server.query('SELECT card FROM payments'), [('visa',)])


@needs('flask')
class Flask(Fixture):
    def post(self, handler):
        import flask
        app = flask.Flask(__name__)
        app.testing = True
        app.wsgi_app = tenure.http.WsgiMiddleware(app.wsgi_app, **self.options)
        app.post('/payments')(handler)
        return app.test_client().post('/payments', headers={'Idempotency-Key': 'k'})

    def test_test_client_raises_the_exception(self):
        self.assertRaises(ZeroDivisionError, self.post, bug)

    def test_decline_after_a_failed_flush_is_recorded(self):
        import sqlalchemy.exc
        sessions = self.options['database'] = server.sessions()
        payment = server.payment_class()

        def handler():
            with block() as session:
                session.add_all([payment(card='visa'), payment(card='visa')])
                self.assertRaises(sqlalchemy.exc.IntegrityError, tenure.http.complete, session, 201, {}, b'paid')
                tenure.http.complete(session, 402, {}, 'declined')
            return 'declined', 402

        @contextlib.contextmanager
        def committing():  # as a dependency of FastAPI does
            with sessions() as session:
                yield session
                session.commit()
        for block in sessions, sessions.begin, committing:
            server.query('TRUNCATE tenure_kit.keys')
            self.assertEqual(self.post(handler).status_code, 402)
            self.assertEqual(self.post(bug).data, b'declined')

    def test_decline_after_a_failed_flush_in_a_savepoint_commits_no_write_without_its_key(self):
        sessions = self.options['database'] = server.sessions()
        payment = server.payment_class()

        def handler():
            with sessions() as session:
                session.add(payment(card='before the savepoint'))
                session.begin_nested()
                session.add_all([payment(card='visa'), payment(card='visa')])
                self.assertRaisesRegex(Exception, 'unique', session.flush)
                tenure.http.complete(session, 402, {}, 'declined')
                session.commit()
            return 'declined', 402
        self.assertEqual(self.post(handler).status_code, 402)
        self.assertEqual(server.query("SELECT card FROM payments WHERE card LIKE 'before%'"), [])

    def test_decline_in_a_failed_savepoint_is_sent_and_undoes_the_writes_before_it(self):
        self.options['database'] = connect

        def handler():
            with connect() as connection:
                connection.execute("INSERT INTO payments (card) VALUES ('fee')")
                with connection.transaction():
                    self.assertRaises(psycopg.DataError, connection.execute, 'SELECT 1 / 0')
                    tenure.http.complete(connection, 402, {}, 'declined')
                    raise psycopg.Rollback
            return 'declined', 402
        for each in handler, bug:
            reply = self.post(each)
            self.assertEqual((reply.status_code, reply.data), (402, b'declined'))
        self.assertEqual(server.query('SELECT card FROM payments'), [])


class Stored(unittest.TestCase):
    def test_random_bytes_are_refused_or_round_trip(self):
        draw = random.Random(1).choices
        accepted = 0
        for _ in range(20_000):
            with contextlib.suppress(tenure.Internal):
                first = Answer.replay(b''.join(draw([b'201\n', b'\n', b':', b'a', b'\xff', b'\r'], k=8)))
                self.assertEqual(Answer.replay(first.encode([name for name, _ in first.headers[:-1]])), first)
                accepted += 1
        self.assertGreater(accepted, 100)


unittest.main()
