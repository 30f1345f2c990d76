"""One interface for the libraries through which an application reaches PostgreSQL."""
from __future__ import annotations

import abc
import asyncio
import inspect
import sys
from typing import Any, Callable, Mapping, Sequence

from . import errors
from ._blocking import resolved
from ._reload import reload_unchanged

_PQTRANS_IDLE = 0  # of libpq


class Driver(abc.ABC):
    """A connection of the application. Unless `is_async`, its coroutines block and never suspend."""

    is_async: bool

    @abc.abstractmethod
    async def fetch_row(self, statement: str, parameters: Sequence[object]) -> list[Any]:
        """`statement` has {} for each parameter."""

    @abc.abstractmethod
    async def commit(self) -> bool:
        """False if an outer transaction goes on, so that nothing is committed yet."""

    @abc.abstractmethod
    async def roll_back(self) -> None: ...

    @abc.abstractmethod
    def is_idle(self) -> bool:
        """Whether surely no transaction is open, and no write is held back."""

    async def end_read(self) -> None:
        """Ends a transaction in which only the kit has read. The rows of an ORM stay loaded."""
        await self.roll_back()

    async def commit_locks(self) -> None:
        """Commits a transaction in which only the kit has locked rows. Call roll_back() next."""
        await self.commit()

    def is_surely_in_transaction(self) -> bool:
        """Whether the next statement belongs to a transaction. False if only the server can tell."""
        return False

    def check_may_end_transaction(self) -> None:
        """Raises FailedPrecondition if commit() and roll_back() would not end the transaction."""

    async def begin(self) -> None:
        """Most libraries begin a transaction by themselves."""

    async def flush(self) -> None:
        """Sends the writes that an ORM still holds back."""

    async def reload(self) -> None:
        """Reads the rows again that an ORM has loaded."""


class _DbApi(Driver):
    """A connection as in PEP 249, with the parameter style %s, or its asynchronous form in psycopg."""

    def __init__(self, connection: Any, cursor: Any = None) -> None:
        self._connection = connection
        self._cursor = cursor
        self.is_async = inspect.iscoroutinefunction(getattr(connection, "commit", None))

    async def fetch_row(self, statement: str, parameters: Sequence[object]) -> list[Any]:
        cursor = self._cursor_for_kit()
        try:
            placeholders = ["%s"] * len(parameters)
            if _is_instance(cursor, "psycopg", "RawCursor", "AsyncRawCursor"):
                placeholders = _numbered(parameters)
            await resolved(cursor.execute(statement.format(*placeholders), parameters))
            row = await resolved(cursor.fetchone())
        finally:
            if cursor is not self._cursor:
                await resolved(cursor.close())
        return list(row.values() if isinstance(row, Mapping) else row)

    def _cursor_for_kit(self) -> Any:
        handle = self._connection if self._cursor is None else self._cursor
        if _is_instance(handle, "psycopg", "Connection", "AsyncConnection", "Cursor", "AsyncCursor"):
            # The application's rows can be of any class.
            return self._connection.cursor(row_factory=sys.modules["psycopg.rows"].tuple_row)
        return self._connection.cursor() if self._cursor is None else self._cursor

    async def commit(self) -> bool:
        await resolved(self._connection.commit())
        return True

    async def roll_back(self) -> None:
        await resolved(self._connection.rollback())

    def is_idle(self) -> bool:
        """https://www.psycopg.org/docs/extensions.html#psycopg2.extensions.ConnectionInfo. psycopg 3 has the same."""
        return getattr(getattr(self._connection, "info", None), "transaction_status", None) == _PQTRANS_IDLE

    def is_surely_in_transaction(self) -> bool:
        # Django's connection says False until it has connected. Its cursor leads to the driver's connection.
        return self._cursor is not None and not getattr(self._connection, "autocommit", True)

    def check_may_end_transaction(self) -> None:
        of_django = getattr(self._cursor, "db", self._connection)
        if getattr(of_django, "in_atomic_block", False):
            raise errors.misplaced(errors.FailedPrecondition(
                "Django ends this transaction: use outcome() and complete(), or tenure.http"))
        if getattr(self._connection, "autocommit", False):
            raise errors.misplaced(errors.FailedPrecondition(
                "execute() commits or undoes all writes together: turn autocommit off"))


class _Asyncpg(Driver):
    """https://magicstack.github.io/asyncpg/current/api/index.html#transactions"""

    is_async = True

    def __init__(self, connection: Any) -> None:
        self._connection = connection
        self._begun: asyncio.Task[Any] | None = None  # gives the transaction. Without one, each statement commits

    async def fetch_row(self, statement: str, parameters: Sequence[object]) -> list[Any]:
        return list(await self._connection.fetchrow(statement.format(*_numbered(parameters)), *parameters))

    async def begin(self) -> None:
        async def start() -> Any:
            transaction = self._connection.transaction()
            await transaction.start()
            return transaction

        # A transaction whose start is cancelled cannot be rolled back, and the next one would be its savepoint.
        self._begun = asyncio.create_task(start())
        await asyncio.shield(self._begun)

    async def commit(self) -> bool:
        begun, self._begun = self._begun, None
        if begun is not None:
            await begun.result().commit()
        return not self._connection.is_in_transaction()

    async def roll_back(self) -> None:
        begun, self._begun = self._begun, None
        if begun is not None:
            transaction = await begun
            await transaction.rollback()

    def is_idle(self) -> bool:
        return not self._connection.is_in_transaction()

    def is_surely_in_transaction(self) -> bool:
        return bool(self._connection.is_in_transaction())

    def check_may_end_transaction(self) -> None:
        if self._connection.is_in_transaction():
            raise errors.misplaced(errors.FailedPrecondition(
                "execute_async() begins and ends the transaction: call it outside of one"))


class _Session(Driver):
    """A Session or an AsyncSession of SQLAlchemy 1.4 or later."""

    def __init__(self, session: Any, is_async: bool) -> None:
        self._session = session
        self.is_async = is_async

    async def fetch_row(self, statement: str, parameters: Sequence[object]) -> list[Any]:
        by_name = {f"p{place}": value for place, value in enumerate(parameters)}
        placeholders = [f":{name}" for name in by_name]
        clause = sys.modules["sqlalchemy"].text(statement.format(*placeholders))
        # Session.execute() may flush, and a fence must precede the writes.
        connection = await resolved(self._session.connection())
        if connection.dialect.name != "postgresql":
            raise errors.FailedPrecondition(f"the kit needs PostgreSQL, also in tests, not {connection.dialect.name}")
        result = await resolved(connection.execute(clause, by_name))
        return list(result.one())

    def check_may_end_transaction(self) -> None:
        bind = self._session.get_bind()
        if _is_instance(bind, "sqlalchemy.engine", "Connection") and bind.in_transaction():
            raise errors.misplaced(errors.FailedPrecondition(
                "the session's connection has a transaction that is not committed with "
                "the session: end it first, or bind the session to an engine"))

    async def flush(self) -> None:
        session = self._session
        for kind in {type(row) for row in session}:
            if session.get_bind(sys.modules["sqlalchemy"].inspect(kind)) is not session.get_bind():
                raise errors.FailedPrecondition(f"{kind.__name__} has another engine than its session, so it would not "
                                                "commit with the key: use a session with one engine")
        await resolved(session.flush())

    async def commit(self) -> bool:
        """https://docs.sqlalchemy.org/en/20/orm/session_transaction.html#session-external-transaction"""
        connection = await resolved(self._session.connection())
        await resolved(self._session.commit())
        return not connection.in_transaction()

    async def roll_back(self) -> None:
        await resolved(self._session.rollback())

    def is_idle(self) -> bool:
        session = self._session
        return not (session.in_transaction() or session.new or session.dirty or session.deleted)

    async def end_read(self) -> None:
        """rollback() would expire the rows, and commit() would call the application's listeners of after_commit."""
        await self._run_sync(lambda session: session.get_transaction().close())

    async def commit_locks(self) -> None:
        """On the driver's connection, because listeners of after_commit would take a replay for a new payment."""
        await self._run_sync(lambda session: session.connection().connection.commit())

    async def reload(self) -> None:
        await self._run_sync(reload_unchanged)

    async def _run_sync(self, function: Callable[[Any], object]) -> None:
        if self.is_async:
            await self._session.run_sync(function)
        else:
            function(self._session)


def driver_of(handle: Any) -> Driver:
    if (_is_instance(handle, "sqlalchemy.orm", "scoped_session")
            or _is_instance(handle, "sqlalchemy.ext.asyncio", "async_scoped_session")):
        handle = handle.registry()  # the current session
    if _is_instance(handle, "sqlalchemy.orm", "Session"):
        return _Session(handle, is_async=False)
    if _is_instance(handle, "sqlalchemy.ext.asyncio", "AsyncSession"):
        return _Session(handle, is_async=True)
    if _is_instance(handle, "asyncpg", "Connection") or _is_instance(handle, "asyncpg.pool", "PoolConnectionProxy"):
        return _Asyncpg(handle)
    if hasattr(handle, "fetchone"):
        return _DbApi(handle.connection, cursor=handle)
    if hasattr(handle, "cursor"):
        return _DbApi(handle)
    raise TypeError("expected a cursor or a connection of psycopg, Django or asyncpg, or a session of SQLAlchemy, "
                    f"not {type(handle).__module__}.{type(handle).__name__}")


def _numbered(parameters: Sequence[object]) -> list[str]:
    return [f"${place + 1}" for place in range(len(parameters))]


def _is_instance(value: object, module_name: str, *class_names: str) -> bool:
    """Imports nothing: a module that is not loaded has no instances."""
    module = sys.modules.get(module_name)
    # asyncpg's own isinstance() does not see through a tracer's proxy.
    return any(issubclass(value.__class__, getattr(module, name, ())) for name in class_names)
