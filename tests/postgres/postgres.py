"""A PostgreSQL server with the kit, and PgBouncer in transaction mode. Both listen only on Unix sockets."""
import contextlib
import glob
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import threading

import processes
import psycopg
from manual import block

ROOT = pathlib.Path(__file__).resolve().parents[2]
ABSENT_STANDBY = '--fsync=off', '--synchronous_standby_names=absent', '--synchronous_commit=local'


class Postgres(contextlib.ExitStack):
    def __init__(self, programs, settings=('--fsync=off',)):
        super().__init__()
        for name in [name for name in os.environ if name.startswith('PG')]:
            del os.environ[name]
        self.folder = self.enter_context(tempfile.TemporaryDirectory())
        self._bin = os.environ.get('POSTGRES_BIN') or max(glob.glob('/usr/lib/postgresql/*/bin'))
        self._settings, self._user = settings, 'nobody' if os.geteuid() == 0 else None  # neither runs as root
        if self._user:
            shutil.chown(self.folder, self._user)
        self.direct = f'host={self.folder} user=app dbname=app'
        self.pooled = f'{self.direct} port=6432'
        assert self._run(f'{self._bin}/initdb', '-NU', 'admin', '-E', 'UTF8', '--no-locale', 'data').wait() == 0
        self._start()
        self.callback(self._stop)
        with psycopg.connect(self.direct, user='admin', dbname='postgres', autocommit=True) as admin:
            admin.execute('CREATE USER app').execute('CREATE DATABASE app OWNER app')
        environment = {'PATH': f'{programs}:/usr/bin', 'PGHOST': self.folder, 'PGUSER': 'app'}
        installs = [subprocess.Popen(block('kit_install_schema'), shell=True, env=environment,
                                     stdout=subprocess.DEVNULL) for _ in range(2)]
        assert [each.wait() for each in installs] == [0, 0]
        pathlib.Path(self.folder, 'pool.ini').write_text(
            f'[databases]\napp = {self.direct}\n[pgbouncer]\nunix_socket_dir = {self.folder}\nauth_type = any\n'
            'pool_mode = transaction\ndefault_pool_size = 60\nserver_login_retry = 1\nlog_connections = 0\n'
            'log_disconnections = 0\n')
        self.callback(processes.kill, self._run('/usr/sbin/pgbouncer', 'pool.ini'))
        self._await(self.pooled)

    def query(self, sql, *parameters):
        with psycopg.connect(self.direct, autocommit=True, options='-c synchronous_commit=local') as connection:
            cursor = connection.execute(sql, parameters or None)
            return cursor.description and cursor.fetchall()

    @contextlib.contextmanager
    def waits_for_standby(self):
        """With ABSENT_STANDBY, the commits of new connections wait inside. It ends each wait, and lists them."""
        waits, stop = [], threading.Event()

        def release():
            while not stop.wait(0.01):
                for pid, in self.query("SELECT pid FROM pg_stat_activity WHERE wait_event = 'SyncRep'"):
                    waits.append(pid)
                    self.query('SELECT pg_cancel_backend(%s)', pid)
        releaser = threading.Thread(target=release)
        self.query('ALTER USER app SET synchronous_commit = on')
        releaser.start()
        try:
            yield waits
        finally:
            stop.set()
            releaser.join()
            self.query('ALTER USER app RESET synchronous_commit')

    def add_user(self, name, application_name):
        with psycopg.connect(self.direct, user='admin', autocommit=True) as admin:
            admin.execute('GRANT pg_read_all_stats TO app')  # so that query() sees what that user waits for
            admin.execute(f'CREATE USER {name} IN ROLE app')
            admin.execute(f"ALTER USER {name} SET application_name = '{application_name}'")

    def sessions(self, driver=None, **options):
        """A sessionmaker of SQLAlchemy. It has no pool, so that nothing needs to be closed."""
        import sqlalchemy.orm
        driver = driver or ('psycopg2' if sqlalchemy.__version__.startswith('1.') else 'psycopg')
        engine = sqlalchemy.create_engine(self._url(driver), poolclass=sqlalchemy.pool.NullPool, **options)
        return sqlalchemy.orm.sessionmaker(engine)

    def async_sessions(self, **options):
        import sqlalchemy.orm
        from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
        engine = create_async_engine(self._url('asyncpg'), poolclass=sqlalchemy.pool.NullPool, **options)
        return sqlalchemy.orm.sessionmaker(engine, class_=AsyncSession)

    @staticmethod
    def payment_class():
        import sqlalchemy.orm

        class Payment(sqlalchemy.orm.declarative_base()):
            __tablename__ = 'payments'
            receipt = sqlalchemy.Column(sqlalchemy.Integer, primary_key=True)
            card = sqlalchemy.Column(sqlalchemy.Text)
        return Payment

    def crash_and_restart(self):
        self._stop()
        self._start()

    def _url(self, driver):
        place = f'unix_sock={self.folder}/.s.PGSQL.5432' if driver == 'pg8000' else f'host={self.folder}'
        return f'postgresql+{driver}://app@/app?{place}'

    def _run(self, *command):
        with open(f'{self.folder}/log', 'a') as log:
            return processes.start(command, user=self._user, cwd=self.folder, stdout=log, stderr=log)

    def _start(self):
        self._server = self._run(f'{self._bin}/postgres', '-D', 'data', '-k', self.folder, '-h', '', *self._settings)
        self._await(f'{self.direct} user=admin dbname=postgres')

    def _stop(self):
        self._server.send_signal(signal.SIGQUIT)
        self._server.wait()

    def _await(self, address):
        def answers():
            with contextlib.suppress(psycopg.OperationalError), psycopg.connect(address):
                return True
        processes.until(answers, pathlib.Path(self.folder, 'log').read_text)
