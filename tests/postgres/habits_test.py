"""Programs with proxies, mocks, imported helpers and unusual routes, as people write them by habit."""
import asyncio
import functools
import logging
import os
import subprocess
import sys
import textwrap
import threading
import unittest

import psycopg
import tenure.http
from fixtures import OnMemory, needs
from gateways import call_asgi
from postgres import Postgres
from processes import PATIENCE


def setUpModule():
    global server, connect
    logging.getLogger('tenure').setLevel(logging.ERROR)
    server = Postgres(os.environ['PROGRAMS'])
    unittest.addModuleCleanup(server.close)
    connect = functools.partial(psycopg.connect, server.direct)


def run_in_new_process(code):
    subprocess.run([sys.executable, '-Bc', textwrap.dedent(code)], check=True, timeout=PATIENCE)


class Programs(OnMemory):
    def app(self, database, completes):
        async def handle(scope, receive, send):
            if completes:
                with connect() as connection:
                    tenure.http.complete(connection.cursor(), 201, {}, b'')
            await send({'type': 'http.response.start', 'status': 201})
            await send({'type': 'http.response.body'})
        return tenure.http.AsgiMiddleware(handle, self.c, caller=lambda _: 'alice', scope=self.id(), database=database,
                                          paths=['/payments'])

    async def test_other_route_below_a_root_that_ends_like_the_prefix_succeeds(self):
        reply = await call_asgi(self.app(connect, completes=False), '/refunds', root='/api/payments')
        self.assertEqual(reply.status, 201)

    @needs('psycopg2')
    def test_composed_and_joined_statements_count_as_uncommitted_writes(self):
        run_in_new_process(f'''
            import django, django.conf, importlib, psycopg2.extensions, tenure
            given = psycopg2.extensions.parse_dsn({server.direct!r})
            django.conf.settings.configure(DATABASES={{'default': {{
                'ENGINE': 'django.db.backends.postgresql', 'NAME': given.pop('dbname'), 'OPTIONS': given}}}})
            django.setup()
            from django.db import connection, transaction
            sql = importlib.import_module(connection.Database.__name__ + '.sql')
            connection.cursor().execute('CREATE TEMPORARY TABLE t (n int)')
            for write in (sql.SQL('INSERT INTO {{}} VALUES (1)').format(sql.Identifier('t')),
                          b'INSERT INTO t VALUES (1)', "SET LOCAL lock_timeout = '1s'; INSERT INTO t VALUES (1)"):
                try:
                    with transaction.atomic(), tenure.open('memory:').lock('a'):
                        connection.cursor().execute(write)
                except tenure.FailedPrecondition:
                    continue
                raise AssertionError(write)''')

    def test_block_that_fences_may_commit_later(self):
        run_in_new_process(f'''
            import django, django.conf, psycopg, tenure.postgres
            given = psycopg.conninfo.conninfo_to_dict({server.direct!r})
            django.conf.settings.configure(DATABASES={{'default': {{
                'ENGINE': 'django.db.backends.postgresql', 'NAME': given.pop('dbname'), 'OPTIONS': given}}}})
            django.setup()
            from django.db import connection, transaction
            from django.db.backends.postgresql.base import Database
            connection.cursor().execute('CREATE TEMPORARY TABLE t (n int)')
            json = psycopg.types.json.Jsonb if Database is psycopg else Database.extras.Json
            c = tenure.open('memory:')

            def is_refused(use):
                try:
                    with transaction.atomic(), c.lock('a') as guard:
                        use(guard.token)
                        connection.cursor().execute('INSERT INTO t VALUES (0)')
                except tenure.FailedPrecondition as error:
                    return 'later commit' in str(error)

            assert is_refused(lambda token: None)
            assert is_refused(lambda token: tenure.postgres.fence(connection.connection, 'other', token + 100))
            for handle in connection.cursor(), connection.connection:  # Django does not see the second one's statements
                assert is_refused(lambda token: tenure.postgres.fence(handle, 'a', token)) is None
            assert is_refused(lambda token: connection.cursor().execute('SELECT %s', [json({{'f': token}})])) is None
            ''')

    async def test_handler_gets_the_unique_key_of_its_caller(self):
        keys = []

        async def handle(scope, receive, send):
            keys.append(tenure.http.unique_key())
            await send({'type': 'http.response.start', 'status': 201})
            await send({'type': 'http.response.body'})
        app = tenure.http.AsgiMiddleware(handle, self.c, caller=lambda _: 'alice', scope='s', admit_without_key=True)
        for key in 'k', None, None:
            await call_asgi(app, key=key)
        self.assertEqual(keys[0], '039dedb642f56ddb5ec8cee1f304ff9f')
        self.assertEqual(len(set(keys)), 3)

    @needs('wrapt')
    async def test_connection_can_be_in_a_tracers_proxy(self):
        from proxy import Proxy
        reply = await call_asgi(self.app(lambda: Proxy(connect()), completes=True))
        self.assertEqual((reply.status, reply.raised), (201, None))

    @needs('anyio')
    async def test_retry_waits_for_a_job_of_an_imported_run_sync(self):
        from anyio.to_thread import run_sync  # before the first attempt of this process
        began, may_end = threading.Event(), threading.Event()
        self.addCleanup(may_end.set)

        async def operation(attempt):
            if attempt.number == 1:
                await run_sync(lambda: began.set() or may_end.wait())
            return b'%d' % attempt.number

        def call(wait):
            return self.c.idempotent('s', wait=wait).execute_async('k', '', operation)

        first = asyncio.create_task(call(PATIENCE))
        await asyncio.to_thread(began.wait, PATIENCE)
        first.cancel()
        await asyncio.wait([first])
        with self.assertRaises(tenure.Aborted):
            await call(wait=0.2)
        may_end.set()
        self.assertEqual(await call(PATIENCE), b'2')

    @needs('sqlmodel')
    def test_key_of_a_new_row_without_its_id_is_replayed(self):
        import sqlmodel

        class Order(sqlmodel.SQLModel, table=True):
            id: int = sqlmodel.Field(primary_key=True)
            cents: int

        self.store('k', '{["value",%s({["cents",500]})]}' % Order.__qualname__, '"replayed"')
        self.assertEqual(self.echo('k', Order(cents=500)), 'replayed')
        for other in Order(cents=501), Order(id=7, cents=500), Order(id=None, cents=500):
            self.assertRaises(tenure.AlreadyExists, self.echo, 'k', other)

    def test_first_attempt_of_a_process_leaves_a_mock_of_submit_alone(self):
        run_in_new_process("""
            import asyncio, tenure
            from concurrent.futures import ThreadPoolExecutor
            from unittest import mock

            async def operation(attempt):
                ThreadPoolExecutor().submit(print, 'mail')
                return b''

            with mock.patch.object(ThreadPoolExecutor, 'submit', return_value=None) as submit:
                asyncio.run(tenure.open('memory:').idempotent('s').execute_async('k', '', operation))
            submit.assert_called_once_with(print, 'mail')
            """)


unittest.main()
