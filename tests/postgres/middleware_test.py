"""The answers of docs/use/http.md. bank_test.py has the real servers."""
import asyncio
import contextlib
import functools
import io
import logging
import os
import random
import unittest

import psycopg
import tenure.http
from postgres import Postgres, blocks_of
from tenure.http.answer import Answer

HEADERS = {'location': 'http://h/1', 'set-cookie': 'a', 'x': 'b'}
logging.getLogger('tenure').setLevel(logging.ERROR)


def setUpModule():
    global server, connect
    server = unittest.enterModuleContext(Postgres(os.environ['PROGRAMS']))
    server.query('CREATE TABLE payments (receipt serial, card text)')
    connect = functools.partial(psycopg.connect, server.pooled)


async def ask(app, key='k', body=b'1', path='/payments', method='POST', root=''):
    sent, unread = [], [{'type': 'http.disconnect'}, {'type': 'http.request', 'body': body[1:]},
                        {'type': 'http.request', 'body': body[:1], 'more_body': True}]

    async def receive():
        return unread.pop()

    async def send(message):
        sent.append(message)
    await app({'type': 'http', 'method': method, 'root_path': root, 'path': root + path, 'query_string': b'card=visa',
               'headers': [(b'idempotency-key', key.encode())]}, receive, send)
    return sent[0]['status'], {name.decode(): value.decode() for name, value in sent[0]['headers']}, sent[1]['body']


class Wsgi(unittest.TestCase):
    def setUp(self):
        server.query('TRUNCATE payments, tenure_kit.keys RESTART IDENTITY')
        self.c = self.enterContext(tenure.open('memory:'))
        self.options = dict(caller=lambda _: 'alice', paths=['/pay'], request_bytes_max=4,
                            replayed_headers=['Location', 'Set-Cookie'])

    def post(self, handle=lambda: 200, key='k', body=b'1', path='/payments', method='POST', root='', after=bool):
        """`handle` gives the status, and the answer has the request's body. `after` runs when that is sent."""
        def app(environ, start_response):
            start_response(f'{handle()} X', list(HEADERS.items()))
            yield environ['wsgi.input'].read()
            after()
        head = []
        content = b''.join(tenure.http.WsgiMiddleware(app, self.c, **self.options)(
            {'REQUEST_METHOD': method, 'PATH_INFO': path, 'HTTP_IDEMPOTENCY_KEY': key, 'wsgi.input': io.BytesIO(body),
             'SCRIPT_NAME': root, 'CONTENT_LENGTH': str(len(body))}, lambda *given: head.extend(given)))
        return int(head[0][:3]), {name.lower(): value for name, value in head[1]}, content

    def transaction(self, status=201, first=bool):
        """Returns a handler, and the connection that has its open transaction."""
        self.options['database'] = connect
        connection = self.enterContext(contextlib.closing(connect()))

        def handle():
            cursor = connection.execute('INSERT INTO payments (card) VALUES (%s)', [status])
            first()
            tenure.http.complete(cursor, status, HEADERS, b'1')
            return status
        return handle, connection

    def test_replay_has_the_chosen_headers_and_only_for_the_same_caller_and_request(self):
        self.assertEqual(self.post(lambda: 201, body=b'\n\n\xff'), (201, HEADERS, b'\n\n\xff'))
        self.assertEqual(self.post(key='"k"', body=b'\n\n\xff'),
                         (201, {'location': 'http://h/1', 'idempotent-replayed': 'true'}, b'\n\n\xff'))
        for status, request in ((422, {}), (422, dict(body=b'\n\n\xff', path='/pay')), (400, dict(key='')),
                                (400, dict(key='é')), (400, dict(key='k' * 256)), (413, dict(body=b'12345')),
                                (400, dict(key='k, l')), (200, dict(method='GET')), (200, dict(path='/other'))):
            self.assertEqual(self.post(**request)[0], status, request)
        for caller, status in ('bob', 200), (None, 401):
            self.options['caller'] = lambda _: caller
            self.assertEqual(self.post()[0], status)

    def test_temporary_failures_are_not_stored(self):
        def lose():
            raise tenure.FailedPrecondition(ownership_lost=True)
        self.assertEqual(self.post(lose)[1]['retry-after'], '1')
        self.assertEqual(self.post(lambda: 1 / 0)[0], 500)
        self.assertEqual([self.post(each)[0] for each in (lose, lambda: 502, lambda: 429, lambda: self.post()[0],
                                                          lambda: 402, lambda: 200)], [503, 502, 429, 409, 402, 402])
        self.assertEqual([self.post(lambda: self.c.close() or 201, key='l')[0] for _ in range(2)], [201, 503])

    def test_only_a_commit_gives_an_answer_and_only_the_database_replays_it(self):
        handle, connection = self.transaction()
        self.assertEqual([self.post(lambda: status)[0] for status in (200, 303, 404, 500)], [500, 500, 404, 500])
        self.assertEqual(self.post(handle, after=connection.rollback)[0], 503)
        self.assertEqual(self.post(handle, after=connection.commit), (201, HEADERS, b'1'))
        self.assertEqual([self.post(self.fail)[0], self.post(body=b'2')[0]], [201, 422])
        server.query('TRUNCATE tenure_kit.keys')
        self.assertEqual(self.post(lambda: 404)[0], 404)
        self.assertEqual(self.post(handle, after=lambda: connection.commit() or 1 / 0)[0], 201)

    def test_handlers_own_open_transaction_is_no_commit(self):
        handle, connection = self.transaction()
        self.options['database'] = lambda: contextlib.nullcontext(connection)
        self.assertEqual(self.post(handle)[0], 500)

    def test_failure_after_the_answer_causes_no_second_run(self):
        self.assertEqual([self.post(after=after)[0] for after in (lambda: 1 / 0, bool)], [500, 500])

    def test_request_that_follows_a_redirect_keeps_its_key(self):
        for status, path in (307, '/payments/'), (308, '/payments/'), (201, '/payments'):
            self.assertEqual(self.post(lambda: status, path=path)[0], status)

    def test_applications_at_two_mounts_share_no_answer(self):
        self.assertEqual([self.post(root=root)[0] for root in ('/a', '/b')], [200, 422])

    def test_other_request_cannot_take_the_key_of_a_running_one(self):
        handle, connection = self.transaction(first=lambda: self.assertEqual(self.post(body=b'2')[0], 422))
        self.assertEqual(self.post(handle, after=connection.commit)[0], 201)

    def test_write_under_autocommit_invites_no_retry(self):
        handle, connection = self.transaction()
        connection.autocommit = True
        self.assertEqual(self.post(handle)[0], 500)
        connection.close()
        self.assertEqual(self.post(handle)[0], 503)

    def test_refused_request_hides_no_answer(self):
        handle, connection = self.transaction()
        self.post(handle, after=connection.commit)
        self.c = self.enterContext(tenure.open('memory:'))  # the retention has passed
        self.assertEqual([self.post(body=body)[0] for body in (b'2', b'1')], [422, 201])

    def test_loser_gets_the_winners_answer(self):
        def overtake():
            self.c = self.enterContext(tenure.open('memory:'))
            handle, connection = self.transaction(202)
            self.post(handle, after=connection.commit)
        handle, connection = self.transaction(first=overtake)
        self.assertEqual(self.post(handle)[0], 202)
        connection.commit()
        self.assertEqual(server.query('SELECT card FROM payments'), [('202',)])

    def test_copies_with_and_without_the_kit_replay_each_other(self):
        self.post(lambda: 202, key='old')
        handle, connection = self.transaction()
        self.options['also_in_cluster'] = True
        self.assertEqual([self.post(handle, key, after=connection.commit)[0] for key in ('old', 'new')], [202, 201])
        del self.options['database']
        self.assertEqual(self.post(key='new')[0], 201)


class Asgi(Wsgi):
    def post(self, handle=lambda: 200, key='k', after=bool, **request):
        async def app(scope, receive, send):
            await send({'type': 'http.response.start', 'status': await asyncio.to_thread(handle),
                        'headers': [(name.encode(), value.encode()) for name, value in HEADERS.items()]})
            await send({'type': 'http.response.body', 'body': (await receive())['body']})
            after()
        return asyncio.run(ask(tenure.http.AsgiMiddleware(app, self.c, **self.options), key, **request))

    def test_handler_outlasts_a_disconnect_and_a_cancelled_request(self):
        async def scene():
            async def app(scope, receive, send):
                first.cancel()
                await receive()
                with self.assertRaises(TimeoutError):
                    await asyncio.wait_for(receive(), 0.01)
                await send({'type': 'http.response.start', 'status': 201})
                await send({'type': 'http.response.body'})
            wrapped = tenure.http.AsgiMiddleware(app, self.c, **self.options)
            await asyncio.wait([first := asyncio.create_task(ask(wrapped))])
            while (answer := await ask(wrapped))[0] == 409:
                pass
            return answer
        self.assertEqual(asyncio.run(scene()), (201, {'idempotent-replayed': 'true'}, b''))

    def test_application_of_the_page(self):
        exec(blocks_of('docs/use/http.md', 'python')[0], page := {})
        app = page['make_app'](self.c, connect, lambda scope: asyncio.sleep(0, 'alice'))
        self.assertEqual(asyncio.run(ask(app, path='/payments/'))[0], 307)
        self.assertEqual([asyncio.run(ask(app))[::2] for _ in range(2)], [(201, b'{"receipt":1}')] * 2)


class Stored(unittest.TestCase):
    def test_random_bytes_are_refused_or_round_trip(self):
        draw, accepted = random.Random(1).choices, 0
        for _ in range(20_000):
            with contextlib.suppress(tenure.Internal):
                first = Answer.replay(b''.join(draw([b'201\n', b'\n', b':', b'a', b'\xff', b'\r'], k=8)))
                self.assertEqual(Answer.replay(first.encode([name for name, _ in first.headers[:-1]])), first)
                accepted += 1
        self.assertGreater(accepted, 100)


unittest.main()
