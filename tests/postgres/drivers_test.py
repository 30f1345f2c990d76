"""tenure.postgres acts alike on each driver. kit_test.py has the rules of the kit itself."""
import asyncio
import inspect
import os
import unittest

import psycopg
import tenure.postgres
from fixtures import needs
from manual import block
from postgres import ABSENT_STANDBY, Postgres

KEY = 's', "{} %s :p0 $1 '", 'f'


def setUpModule():
    global server
    server = Postgres(os.environ['PROGRAMS'], ABSENT_STANDBY)
    unittest.addModuleCleanup(server.close)
    server.query('CREATE TABLE payments (receipt serial PRIMARY KEY, card text UNIQUE)')


async def result_of(value):
    return await value if inspect.isawaitable(value) else value


def cards():
    return [card for card, in server.query('SELECT card FROM payments')]


class AnyDriver:
    """A subclass has connect() and write(). Both may be asynchronous."""
    suffix = '_async'

    async def asyncSetUp(self):
        server.query('TRUNCATE payments, tenure_kit.keys, tenure_kit.fences RESTART IDENTITY')
        self.handle = await self.open(autocommit=False)

    async def open(self, autocommit):
        handle = await result_of(self.connect(autocommit))

        async def close():
            await result_of(handle.close())
        self.addAsyncCleanup(close)
        return handle

    async def call(self, name, *arguments, **options):
        return await result_of(getattr(tenure.postgres, name + self.suffix)(self.handle, *arguments, **options))

    async def begin(self):
        pass

    async def commit(self):
        await result_of(self.handle.commit())

    def execute(self, card, first=lambda: None, **options):
        def operation():
            first()
            self.write(card)
            return card.encode()

        async def operation_async():
            first()
            await result_of(self.write(card))
            return card.encode()
        return self.call('execute', *KEY, operation_async if self.suffix else operation, **options)

    async def test_key_commits_with_its_write_and_is_replayed_without_the_cluster(self):
        with tenure.open('memory:') as coordinator:
            self.assertEqual(await self.execute('first', coordinator=coordinator), b'first')
            self.assertEqual(cards(), ['first'])

            async def while_the_key_is_held(attempt):
                return await self.execute('second', coordinator=coordinator, wait=0)
            self.assertEqual(await coordinator.idempotent('s').execute_async(*KEY[1:], while_the_key_is_held), b'first')
        self.assertEqual(cards(), ['first'])

    async def test_write_that_fails_stores_no_key(self):
        server.query("INSERT INTO payments (card) VALUES ('taken')")
        with self.assertRaisesRegex(Exception, 'unique'):
            await self.execute('taken')
        self.assertEqual(await self.execute('free'), b'free')

    async def test_loser_gets_the_winners_outcome_and_leaves_no_write(self):
        def win():
            server.query('SELECT tenure_kit.complete(%s, %s, %s, %s)', *KEY, b'\0\xff')
        self.assertEqual(await self.execute('loser', first=win), b'\0\xff')
        await self.commit()
        self.assertEqual(cards(), [])

    async def test_each_replay_waits_for_the_standby(self):
        def win():
            server.query('SELECT tenure_kit.complete(%s, %s, %s, %s)', *KEY, b'won')
        with tenure.open('memory:') as coordinator:
            async def wait_of(**options):
                with server.waits_for_standby() as waits:
                    self.handle = await self.open(autocommit=False)
                    self.assertEqual(await self.execute('loser', **options), b'won')
                return b'waited' if waits else b''
            self.assertTrue(await wait_of(first=win))
            self.assertTrue(await wait_of())
            self.assertTrue(await coordinator.idempotent('s').execute_async(
                *KEY[1:], lambda attempt: wait_of(coordinator=coordinator, wait=0)))

    async def test_serializable_runs_of_neighbouring_keys_do_not_conflict(self):
        server.query('ALTER USER app SET default_transaction_isolation = serializable')
        self.addCleanup(server.query, 'ALTER USER app RESET default_transaction_isolation')
        self.handle = await self.open(autocommit=False)

        def neighbour():
            server.query("SELECT tenure_kit.outcome('s', 'l', ''), tenure_kit.complete('s', 'l', '', '')")
        self.assertEqual(await self.execute('visa', first=neighbour), b'visa')
        self.assertEqual(cards(), ['visa'])

    async def test_lost_connection_invites_a_retry(self):
        def disconnect():
            server.query("SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE state LIKE 'idle in%'")
        with self.assertRaises(tenure.Unavailable):
            await self.execute('lost', first=disconnect)

    async def test_single_steps_work_in_the_applications_transaction(self):
        await self.begin()
        self.assertIsNone(await self.call('outcome', *KEY))
        await self.call('fence', 'x', 1 << 60, idle=60)
        await result_of(self.write('visa'))
        await self.call('complete', *KEY, b'\0\xff')
        await self.commit()
        self.assertEqual(cards(), ['visa'])
        await self.begin()
        self.assertEqual(await self.call('outcome', *KEY), b'\0\xff')
        with self.assertRaises(tenure.FailedPrecondition) as stale:
            await self.call('fence', 'x', 7)
        self.assertTrue(stale.exception.ownership_lost)

    async def test_autocommit_is_refused(self):
        self.handle = await self.open(autocommit=True)
        with self.assertRaisesRegex(tenure.FailedPrecondition, 'autocommit'):
            await self.call('complete', *KEY, b'')

    async def test_function_of_the_other_kind_names_the_right_one(self):
        self.suffix = '' if self.suffix else '_async'
        with self.assertRaisesRegex(TypeError, '_async'):
            await self.call('outcome', *KEY)


class AnyAsyncDriver(AnyDriver):
    async def test_cancelled_call_leaves_no_write_and_frees_its_key(self):
        async def operation():
            await result_of(self.write('cancelled'))
            call.cancel()
            await asyncio.Event().wait()
        with tenure.open('memory:') as coordinator:
            call = asyncio.create_task(self.call('execute', *KEY, operation, coordinator=coordinator))
            await asyncio.wait([call])
            self.assertEqual(await self.execute('retry', coordinator=coordinator), b'retry')
        self.assertEqual(cards(), ['retry'])


class Psycopg(AnyDriver, unittest.IsolatedAsyncioTestCase):
    suffix = ''

    def connect(self, autocommit):
        return psycopg.connect(server.direct, autocommit=autocommit, row_factory=psycopg.rows.class_row(int))

    def write(self, card):
        return self.handle.execute('INSERT INTO payments (card) VALUES (%s)', [card])

    async def test_earlier_write_of_a_serializable_transaction_commits_with_the_key(self):
        self.handle.isolation_level = psycopg.IsolationLevel.SERIALIZABLE
        self.write('before')
        await self.execute('visa')
        self.assertEqual(cards(), ['before', 'visa'])

    def test_exception_of_the_operation_keeps_its_class(self):
        for kind in StopIteration, ConnectionError:
            def operation():
                raise kind
            self.assertRaises(kind, tenure.postgres.execute, self.handle, *KEY, operation)


class AsyncPsycopg(AnyAsyncDriver, unittest.IsolatedAsyncioTestCase):
    write = Psycopg.write

    def connect(self, autocommit):
        return psycopg.AsyncConnection.connect(server.direct, autocommit=autocommit)


@needs('asyncpg')
class Asyncpg(AnyAsyncDriver, unittest.IsolatedAsyncioTestCase):
    def connect(self, autocommit):
        import asyncpg
        return asyncpg.connect(host=server.folder, user='app')

    def write(self, card):
        return self.handle.execute('INSERT INTO payments (card) VALUES ($1)', card)

    async def begin(self):
        await self.handle.execute('BEGIN')

    async def commit(self):
        await self.handle.execute('COMMIT')

    @needs('wrapt')
    async def test_connection_can_be_of_a_pool_and_in_a_tracers_proxy(self):
        import asyncpg
        from proxy import Proxy
        async with asyncpg.create_pool(host=server.folder, user='app', min_size=1) as pool, pool.acquire() as pooled:
            for self.handle in Proxy(self.handle), pooled, Proxy(pooled):
                self.assertEqual(await self.execute('visa'), b'visa')

    async def test_retry_commits_after_a_cancelled_begin(self):
        for turns in range(1, 5):
            server.query('TRUNCATE payments, tenure_kit.keys')
            call = asyncio.create_task(self.execute('visa'))
            for _ in range(turns):
                await asyncio.sleep(0)
            call.cancel()
            await asyncio.wait([call])
            self.assertEqual(await self.execute('visa'), b'visa')
            self.assertEqual(cards(), ['visa'])

    async def test_execute_is_refused_in_a_transaction_that_it_could_not_commit(self):
        async with self.handle.transaction():
            with self.assertRaises(tenure.FailedPrecondition):
                await self.execute('visa')


@needs('sqlalchemy')
class Session(AnyDriver, unittest.IsolatedAsyncioTestCase):
    suffix = ''

    def connect(self, autocommit):
        return server.sessions(isolation_level='AUTOCOMMIT' if autocommit else 'SERIALIZABLE')()

    def write(self, card):
        self.handle.add(server.payment_class()(card=card))

    async def test_session_that_cannot_commit_its_connection_gives_no_success(self):
        with self.handle.get_bind().connect() as connection:
            connection.begin()
            self.handle = server.sessions()(bind=connection)
            with self.assertRaisesRegex(tenure.FailedPrecondition, 'not committed'):
                await self.execute('visa', first=self.fail)

    async def test_replay_is_no_commit_for_listeners(self):
        import sqlalchemy
        commits = []
        sqlalchemy.event.listen(self.handle, 'after_commit', commits.append)
        for card in 'first', 'second':
            self.assertEqual(await self.execute(card), b'first')
        self.assertEqual(len(commits), 1)

    def test_row_of_another_engine_is_refused(self):
        payment = server.payment_class()
        with server.sessions()(binds={payment: self.handle.get_bind()}) as session:
            session.add(payment())
            self.assertRaisesRegex(tenure.FailedPrecondition, 'engine', tenure.postgres.complete, session, *KEY, b'')

    def test_function_of_the_page(self):
        page = {'Payment': server.payment_class(), 'tenure': tenure}
        exec(block('kit_charge_with_session'), page)
        for _ in range(2):
            self.assertEqual(page['charge'](self.handle, 'k', 'visa'), b'paid')
        self.assertEqual(cards(), ['visa'])


@needs('pg8000')
class SessionOnPg8000(AnyDriver, unittest.IsolatedAsyncioTestCase):
    suffix = ''
    write = Session.write

    def connect(self, autocommit):
        return server.sessions('pg8000', isolation_level='AUTOCOMMIT' if autocommit else 'SERIALIZABLE')()


@needs('asyncpg')
class AsyncSession(AnyAsyncDriver, unittest.IsolatedAsyncioTestCase):
    write = Session.write

    def connect(self, autocommit):
        return server.async_sessions(isolation_level='AUTOCOMMIT' if autocommit else 'SERIALIZABLE')()


unittest.main()
