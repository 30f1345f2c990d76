"""A lock's block and an idempotent function raise if they leave writes to a later commit."""
import asyncio
import contextlib
import shlex
import tempfile
import threading
import unittest

import asgiref.sync
import django
import django.test
import sqlalchemy.ext.hybrid
import sqlalchemy.orm
import tenure.testing
from django.conf import settings
from django.db import connection, transaction
from fixtures import OnCluster, OnMemory, needs

settings.configure(DATABASES={'default': {'ENGINE': 'django.db.backends.sqlite3', 'NAME': ':memory:'}})
django.setup()
connection.cursor().execute('CREATE TABLE t (n int)')


class Row(sqlalchemy.orm.declarative_base()):
    __tablename__ = 't'
    id = sqlalchemy.Column(sqlalchemy.Integer, primary_key=True)
    n = sqlalchemy.Column(sqlalchemy.Integer)
    twice = sqlalchemy.ext.hybrid.hybrid_property(lambda row: 2 * row.n)
    double = sqlalchemy.orm.synonym('twice')  # SQLAlchemy fails to tell the history of this attribute


class Watched:
    """Runs `work` in a lock's block, and as an idempotent function. `around` is the caller's transaction."""

    def setUp(self):
        self.c = tenure.open('memory:')
        self.addCleanup(self.c.close)
        self.keys = map(str, range(1000))

    def is_refused(self, call, around):
        try:
            with around():
                call()
        except tenure.FailedPrecondition as error:
            self.assertIn('later commit', str(error))
            return True
        return False

    def in_block(self, work, around):
        def call():
            with self.c.lock('a', wait=0):
                work()
        return self.is_refused(call, around)

    def in_function(self, work, around):
        return self.is_refused(lambda: self.c.idempotent('s').execute(next(self.keys), '', lambda _: (work(), b'')[1]),
                               around)

    def check_with_token(self, refused, works, around):
        """Each work gets the token, or the fence."""
        def call(work, name):
            with self.c.lock('a', wait=0) as guard:
                work(getattr(guard, name))
        for _ in range(10):  # tokens in memory begin low, and must differ from the numbers in the statements
            self.c.lock('a').acquire().unlock()
        for number, work in enumerate(works):
            for name in 'token', 'fence':
                with self.subTest(number, name=name):
                    self.assertEqual(self.is_refused(lambda: call(work, name), around), refused)

    def check(self, refused, works, around):
        for number, work in enumerate(works):
            with self.subTest(number):
                self.assertEqual((self.in_block(work, around), self.in_function(work, around)), (refused, refused))


def write(statement='INSERT INTO t VALUES (1)', *parameters):
    connection.cursor().execute(statement, parameters or None)


def compare(token):
    connection.cursor().execute('SELECT n FROM t WHERE n <= %s', [token])


def read():
    connection.cursor().execute('WITH x AS (SELECT n FROM t) SELECT count(*) AS updates FROM x')


def write_in_savepoint(succeeds):
    with contextlib.suppress(KeyError), transaction.atomic():
        write()
        if not succeeds:
            raise KeyError


@contextlib.contextmanager
def without_autocommit():
    transaction.set_autocommit(False)
    try:
        yield
    finally:
        transaction.rollback()
        transaction.set_autocommit(True)


class DjangoCases(Watched):
    def test_block_inside_atomic_raises_only_if_a_write_is_left(self):
        for work in (write, lambda: write_in_savepoint(True), lambda: (write(), write_in_savepoint(False)),
                     lambda: write('/* a\ncomment */ insert into t VALUES (2)'),
                     lambda: write('WITH x AS (SELECT 1) -- all\nDELETE FROM t'),
                     lambda: connection.cursor().execute('INSERT INTO t VALUES (1) RETURNING n').fetchall()):
            self.assertTrue(self.in_block(work, transaction.atomic))
        for work in (read, lambda: write_in_savepoint(False), lambda: write('UPDATE t SET n = 1 WHERE n < 0'),
                     lambda: write("WITH x AS (SELECT '(delete me); UPDATE') SELECT * FROM x"),
                     lambda: (write(), transaction.set_rollback(True))):
            self.assertFalse(self.in_block(work, transaction.atomic))

    def test_work_that_commits_inside_passes(self):
        self.check(False, [write, lambda: write_in_savepoint(True)], contextlib.nullcontext)

    def test_write_before_the_block_does_not_count(self):
        with transaction.atomic():
            write()
            self.assertFalse(self.in_block(read, contextlib.nullcontext))

    def test_token_in_the_transaction_allows_it(self):
        self.check_with_token(False, [
            lambda token: write(f'INSERT INTO t VALUES ({token})'),
            lambda token: write('INSERT INTO t VALUES (%s)', token),
            lambda token: write('INSERT INTO t VALUES (%s)', str(token)),
            lambda token: connection.cursor().executemany('INSERT INTO t VALUES (%s)', [(1,), (token,)]),
            lambda token: (compare(token), write()), lambda token: (write(), compare(token)),
            lambda token: (compare(token), write_in_savepoint(False), write())], transaction.atomic)

    def test_token_that_does_not_reach_the_transaction_allows_nothing(self):
        def fence_in_failed_savepoint(token):
            with contextlib.suppress(KeyError), transaction.atomic():
                compare(token)
                raise KeyError

        self.check_with_token(True, [
            lambda token: write(), lambda token: write(f'INSERT INTO t VALUES ({token}0)'),
            lambda token: write(f'INSERT INTO t SELECT 1 AS n{token}'),
            lambda token: write('INSERT INTO t VALUES (%s)', f'a deposit with the token {token}'),
            lambda token: (fence_in_failed_savepoint(token), write())], transaction.atomic)

    def test_token_of_one_lock_allows_nothing_for_another(self):
        with self.assertRaisesRegex(tenure.FailedPrecondition, "lock 'b'"), transaction.atomic():
            with self.c.lock('a') as outer, self.c.lock('b'):
                write('INSERT INTO t VALUES (%s)', outer.token)

    def test_idempotent_function_stores_the_error_of_its_block(self):
        runs = []

        def pay(attempt):
            with transaction.atomic(), self.c.lock('a'):
                runs.append(write())
        for _ in range(2):
            with self.assertRaisesRegex(tenure.FailedPrecondition, 'later commit'):
                self.c.idempotent('s').execute('k', '', pay)
        self.assertEqual(len(runs), 1)

    def test_option_allows_it(self):
        with transaction.atomic(), self.c.lock('a', allow_uncommitted=True):
            write()

    def test_shared_lock_and_acquire_are_not_checked(self):
        with transaction.atomic(), self.c.lock('a', shared=True):
            write()
        with transaction.atomic():
            guard = self.c.lock('a').acquire()
            write()
            guard.unlock()

    def test_own_exception_of_the_block_passes(self):
        with self.assertRaises(KeyError), transaction.atomic(), self.c.lock('a'):
            write()
            raise KeyError

    def test_async_block_sees_the_transaction_of_the_thread_that_waits_for_it(self):
        @asgiref.sync.async_to_sync
        async def view():
            async with self.c.lock('a'):
                await asgiref.sync.sync_to_async(write)()
        self.assertTrue(self.is_refused(view, transaction.atomic))
        self.assertFalse(self.is_refused(view, contextlib.nullcontext))


class Django(DjangoCases, unittest.TestCase):
    def test_without_autocommit(self):
        self.check(True, [write, lambda: (write(), transaction.commit(), write())], without_autocommit)
        self.check(False, [read, lambda: (write(), transaction.commit(), read()),
                           lambda: (write(), transaction.rollback())], without_autocommit)

    def test_token_of_an_earlier_transaction_allows_nothing(self):
        self.check_with_token(True, [lambda token: (write(), compare(token), transaction.commit(), write())],
                              without_autocommit)

    def test_unlock_after_the_commit_passes(self):
        with transaction.atomic():
            guard = self.c.lock('a').acquire()
            write()
            transaction.on_commit(guard.unlock)
        with self.c.lock('a', wait=0) as guard, transaction.atomic():
            write()
            transaction.on_commit(guard.unlock)

    def test_error_of_a_function_is_stored_and_says_how_to_go_on(self):
        runs = []

        def pay(**options):
            with without_autocommit():
                return self.c.idempotent('my pay', **options).execute('k', '', lambda _: runs.append(write()) or b'')
        for _ in range(2):
            with self.assertRaisesRegex(tenure.FailedPrecondition, 'outlives_rollback') as refused:
                pay()
        self.assertEqual(len(runs), 1)
        advice = shlex.split(str(refused.exception).split('`')[1])
        self.assertEqual(advice, ['tenure', 'forget', 'key', '--scope=my pay', 'k'])
        with without_autocommit():
            self.c.idempotent('s', outlives_rollback=True).execute('k', '', lambda _: write() or b'')


class InDjangosTestCase(DjangoCases, django.test.TestCase):
    pass


def new_engine(test, **options):
    folder = tempfile.TemporaryDirectory()
    test.addCleanup(folder.cleanup)
    engine = sqlalchemy.create_engine(f'sqlite:///{folder.name}/db', future=True,
                                      connect_args={'check_same_thread': False}, **options)
    test.addCleanup(engine.dispose)
    Row.metadata.create_all(engine)
    with engine.begin() as core:
        core.execute(sqlalchemy.insert(Row).values(id=1, n=0))
    return engine


class SqlAlchemy(Watched, unittest.TestCase):
    def setUp(self):
        super().setUp()
        self.engine = new_engine(self)

    @contextlib.contextmanager
    def request(self, bind=None):
        with sqlalchemy.orm.Session(bind or self.engine) as self.session:
            self.row = self.session.get(Row, 1)
            yield

    def add(self):
        self.session.add(Row())

    def change(self):
        self.row.n += 1

    def query(self):
        self.session.query(Row).all()

    def test_each_kind_of_write_is_found(self):
        self.check(True, [self.add, self.change, lambda: self.session.delete(self.row),
                          lambda: (self.add(), self.session.flush()), lambda: (self.change(), self.query()),
                          lambda: self.session.execute(sqlalchemy.update(Row).values(n=5)),
                          lambda: self.session.execute(sqlalchemy.text('DELETE FROM t')),
                          lambda: self.session.bulk_save_objects([Row()]),
                          lambda: (self.add(), self.session.commit(), self.change())], self.request)

    if hasattr(sqlalchemy.orm.Session, 'delete_all'):
        def test_delete_all_is_found(self):
            self.check(True, [lambda: self.session.delete_all([self.row]),
                              lambda: self.session.delete_all(instances=iter([self.row])),
                              lambda: (self.session.delete_all([self.row]), self.session.flush())], self.request)
            self.check(False, [lambda: self.session.delete_all([]),
                               lambda: (self.session.delete_all([self.row]), self.session.rollback())],
                       self.request)

    def test_work_that_reads_commits_or_rolls_back_passes(self):
        self.check(False, [self.query, lambda: (self.change(), self.session.commit(), self.query()),
                           lambda: (self.add(), self.session.flush(), self.session.rollback()),
                           lambda: setattr(self.row, 'n', self.row.n)], self.request)

    def test_changes_from_before_the_work_do_not_count_even_if_it_flushes_them(self):
        @contextlib.contextmanager
        def with_pending_changes():
            with self.request():
                self.add()
                self.change()
                yield
        self.check(False, [int, self.query], with_pending_changes)
        self.check(True, [self.change, lambda: (self.add(), self.query())], with_pending_changes)

    def test_change_of_a_row_is_found_whichever_session_was_used_last(self):
        @contextlib.contextmanager
        def with_another_session():
            with self.request(), sqlalchemy.orm.Session(self.engine) as other:
                other.get(Row, 1)
                yield
        self.check(True, [self.change, lambda: (self.change(), self.session.flush())], with_another_session)

    def compare(self, token, session=None):
        (session or self.session).query(Row).filter(Row.n <= token).all()

    def test_token_in_the_transaction_allows_it(self):
        self.check_with_token(False, [
            lambda token: self.session.execute(sqlalchemy.update(Row).values(n=token)),
            lambda token: (self.compare(token), self.change()),
            lambda token: (self.compare(token), self.change(), self.session.flush()),
            lambda token: (setattr(self.row, 'n', token), self.add()),
            lambda token: (setattr(self.row, 'n', token), self.session.flush(), self.add()),
            lambda token: setattr(self.row, 'n', sqlalchemy.func.max(Row.n, token)),
            lambda token: (self.change(), self.session.flush(), self.session.add(Row(n=token)))], self.request)

    def test_token_that_does_not_reach_the_transaction_allows_nothing(self):
        with sqlalchemy.orm.Session(new_engine(self)) as other:
            self.check_with_token(True, [
                lambda token: self.add(), lambda token: (self.add(), self.session.flush()),
                lambda token: (Row(n=token), self.add()),
                lambda token: (self.compare(token), self.session.commit(), self.add()),
                lambda token: (self.compare(token, other), self.add()),
                lambda token: (other.add(Row(n=token)), self.add(), self.session.flush())], self.request)

    def test_connection_without_a_session(self):
        @contextlib.contextmanager
        def connected(engine):
            with engine.connect() as self.core:
                yield

        def insert():
            self.core.execute(sqlalchemy.insert(Row).values(n=1))
        self.check(True, [insert], lambda: connected(self.engine))
        self.check(False, [lambda: (insert(), self.core.commit()), lambda: (insert(), self.core.connection.commit())],
                   lambda: connected(self.engine))
        for engine in (new_engine(self, isolation_level='AUTOCOMMIT'),
                       self.engine.execution_options(isolation_level='AUTOCOMMIT')):
            self.check(False, [insert], lambda: connected(engine))


class Routed(sqlalchemy.orm.Session):
    """Finds its connection as the session of Flask-SQLAlchemy does."""

    def get_bind(self, *arguments, **keywords):
        return self.info['connection']


class OuterTransaction(Watched, OnCluster):
    """A session joins a transaction that is rolled back in the end, so its commit() commits nothing."""

    def check_commit(self, is_refused):
        engine = new_engine(self)

        @contextlib.contextmanager
        def joined(make_session):
            with engine.connect() as core, contextlib.closing(core.begin()), make_session(core) as self.session:
                core.execute(sqlalchemy.insert(Row))  # SQLite's driver sends BEGIN only before a write
                yield

        def add(end):
            self.session.add(Row())
            end()

        def commit_savepoint():
            with self.session.begin_nested():
                self.session.add(Row())

        for make_session in (sqlalchemy.orm.Session, lambda core: sqlalchemy.orm.Session(binds={Row: core}),
                             lambda core: Routed(info={'connection': core})):
            self.check(is_refused, [lambda: add(self.session.commit)], lambda: joined(make_session))
            self.check(True, [lambda: add(self.session.flush), commit_savepoint,
                              lambda: (add(self.session.commit), add(self.session.flush))],
                       lambda: joined(make_session))

    def test_commit_counts_on_memory(self):
        self.check_commit(is_refused=False)

    def test_commit_counts_for_a_replica_on_memory(self):
        with tenure.start_replica({'cluster': 'memory:'}, read_environment=False) as self.c:
            self.check_commit(is_refused=False)

    def test_commit_counts_under_a_fresh_state_but_not_on_a_cluster(self):
        with tenure.open(self.cluster.uri) as self.c:
            with tenure.testing.fresh_state():
                self.check_commit(is_refused=False)
            self.check_commit(is_refused=True)


class Coroutines(OnMemory):
    def setUp(self):
        super().setUp()
        self.session = sqlalchemy.orm.Session(new_engine(self))
        self.addCleanup(self.session.close)

    async def test_write_of_an_awaited_thread_is_found(self):
        async def pay(attempt):
            await asyncio.to_thread(self.session.add, Row())
            return b''
        with self.assertRaisesRegex(tenure.FailedPrecondition, 'later commit'):
            await self.c.idempotent('s').execute_async('k', '', pay)
        with self.assertRaisesRegex(tenure.FailedPrecondition, 'later commit'):
            async with self.c.lock('a'):
                await pay(None)
        self.assertTrue(self.is_free('a'))

    async def test_task_or_thread_that_goes_on_in_the_background_does_not_count(self):
        wrote, may_end = asyncio.Event(), threading.Event()
        self.addCleanup(may_end.set)
        loop = asyncio.get_running_loop()

        def in_thread():
            self.session.add(Row())
            loop.call_soon_threadsafe(wrote.set)
            may_end.wait()

        async def in_task():
            self.session.add(Row())
            wrote.set()
            await asyncio.to_thread(may_end.wait)
        tasks = []
        for background in in_task, lambda: asyncio.to_thread(in_thread):
            async with self.c.lock('a'):
                wrote.clear()
                tasks.append(asyncio.create_task(background()))
                await wrote.wait()
        may_end.set()
        await asyncio.gather(*tasks)

    @needs('greenlet')
    async def test_write_in_the_greenlet_of_an_async_session_is_found(self):
        with self.assertRaisesRegex(tenure.FailedPrecondition, 'later commit'):
            async with self.c.lock('a'):
                await sqlalchemy.util.greenlet_spawn(self.session.execute, sqlalchemy.delete(Row))


unittest.main()
