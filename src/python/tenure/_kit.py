"""Calls the SQL functions of the kit. tests/models/kit.pml has the argument for its rules."""
from __future__ import annotations

import contextlib
from typing import Any, AsyncIterator, Awaitable, Callable, NamedTuple

from . import _c, _sql_errors, errors
from ._c import Duration
from ._driver import driver_of
from ._uncommitted import note_fence

_IDLE_MAX_MS = 24 * 86_400_000  # the server's setting has 31 bits
_NOT_COMMITTED = "this connection has writes that are not committed: end their transaction"

Operation = Callable[[], Awaitable[bytes]]


class Key(NamedTuple):
    scope: str
    key: str
    fingerprint: str


class Kit:
    """The kit on one connection. Unless `is_async`, its coroutines block and never suspend."""

    def __init__(self, handle: Any, *, is_async: bool) -> None:
        self._driver = driver_of(handle)
        name = type(handle).__name__
        if self._driver.is_async and not is_async:
            raise TypeError(f"this {name} is asynchronous: await the function whose name ends in _async")
        if is_async and not self._driver.is_async:
            raise TypeError(f"this {name} would block the event loop: call the function without _async, on a thread")

    # ---- Inside a transaction that the application ends

    async def fence(self, name: str, token: int, idle: Duration) -> None:
        idle_ms = _c.milliseconds(idle)
        if idle_ms > _IDLE_MAX_MS:
            idle_ms = 0  # no limit
        await self._require_transaction()
        await self._select("tenure_kit.fence({}, {}, CAST({} AS text)::interval)", name, token, f"{idle_ms}ms")
        note_fence(token)
        with _sql_errors.translated():
            await self._driver.reload()

    async def outcome(self, key: Key) -> bytes | None:
        await self._require_transaction()
        [stored] = await self._select("tenure_kit.outcome({}, {}, {})", *key)
        return None if stored is None else bytes(stored)

    async def complete(self, key: Key, response: bytes) -> None:
        await self.send_writes()
        await self.store(key, response)

    async def send_writes(self) -> None:
        await self._require_transaction(after_writes=True)
        await self._flush()

    async def has_writes(self) -> bool:
        """The first write assigns the id (https://www.postgresql.org/docs/current/transaction-id.html)."""
        return await self._select("txid_current_if_assigned()") != [None]

    async def store(self, key: Key, response: bytes) -> None:
        if not isinstance(response, bytes):
            raise TypeError(f"the response must be bytes, not {type(response).__name__}")
        await self._select("tenure_kit.complete({}, {}, {}, {})", *key, response)

    # ---- On a connection that has no writes

    async def look_up(self, key: Key, confirmed: bytes | None = None) -> bytes | None:
        """Returns the committed outcome, and ends the transaction. `confirmed`: one whose COMMIT has just returned."""
        async with self._ending():
            stored = await self._committed_outcome(key)
            return stored if stored in (None, confirmed) else await self._lock_outcome(key)

    async def _committed_outcome(self, key: Key) -> bytes | None:
        stored = await self._select_without_writes("tenure_kit.outcome({}, {}, {})", *key)
        return None if stored is None else bytes(stored)

    async def _lock_outcome(self, key: Key) -> bytes:
        """A cancel or a restart ends COMMIT's wait for a synchronous standby, and makes the row visible.

        A lock on the row is a later write in the same log, so its commit waits until the standby has the row.
        See https://www.postgresql.org/docs/current/warm-standby.html#SYNCHRONOUS-REPLICATION-HA
        """
        [stored] = await self._select(
            "(SELECT tenure_kit.outcome({}, {}, {}) FROM tenure_kit.keys WHERE scope = {} AND key = {} FOR KEY SHARE)",
            *key, key.scope, key.key)
        if stored is None:
            raise errors.Unavailable("the key's outcome has just disappeared: ask again")
        return bytes(stored)

    async def offer(self, key: Key, response: bytes) -> None:
        """Stores the response, and ends the transaction. Only look_up() shows whether that has committed.

        It reads no key, because serializable transactions would then conflict over different keys.
        """
        async with self._ending():
            await self._select_without_writes("NULL")
            await self.store(key, response)

    async def _select_without_writes(self, column: str, *parameters: object) -> Any:
        """A transaction with writes is the application's. It sees its own key, and the kit must not commit it."""
        await self._flush()
        value, writer = await self._select(f"{column}, txid_current_if_assigned()", *parameters)
        if writer is not None:
            raise errors.FailedPrecondition(_NOT_COMMITTED)
        return value

    @contextlib.asynccontextmanager
    async def _ending(self) -> AsyncIterator[None]:
        try:
            yield
        except (errors.Aborted, errors.AlreadyExists, errors.Unavailable):  # the transaction has failed
            await self._end_unless_in_block(self.roll_back)
            raise
        await self._end_unless_in_block(self._commit)

    # ---- In a transaction that the kit ends

    def check_may_end_transaction(self) -> None:
        with _sql_errors.translated():
            self._driver.check_may_end_transaction()

    async def run_once(self, key: Key, operation: Operation) -> bytes:
        """Commits the operation's writes with its response, unless the key has an outcome. Then call roll_back()."""
        if await self._has_outcome_or_begin(key):
            await self.roll_back()
            return await self._confirm(key)
        transaction = await self._transaction_id()
        try:
            response = await _run_translated(operation)
            # After a commit or a rollback, a driver begins the next transaction silently.
            if await self._transaction_id() == transaction:
                await self._flush()
                await self.store(key, response)
                if not await self._commit():
                    raise errors.FailedPrecondition(_NOT_COMMITTED)
                return response
        except errors.Unknown:
            raise
        except Exception:
            # The winner's writes can also make `operation` itself fail, for example on a unique constraint.
            stored = await self.replay(key)
            if stored is None:
                raise
            return stored
        raise errors.FailedPrecondition("the operation has ended its transaction: leave that to execute()")

    async def replay(self, key: Key) -> bytes | None:
        """Rolls back, and returns the committed outcome. Then call roll_back()."""
        await self.roll_back()
        return None if await self._committed_outcome(key) is None else await self._confirm(key)

    async def _confirm(self, key: Key) -> bytes:
        stored = await self._lock_outcome(key)
        with _sql_errors.translated():
            await self._driver.commit_locks()
        return stored

    async def _has_outcome_or_begin(self, key: Key) -> bool:
        """A serializable read locks a page of the index, and so conflicts with the transactions of other keys.

        So it gets a transaction of its own, unless the application has begun one. An outcome that it misses makes
        store() fail. See https://www.postgresql.org/docs/current/transaction-iso.html#XACT-SERIALIZABLE
        """
        with _sql_errors.translated():
            was_idle = self._driver.is_idle()
            await self._driver.begin()
            await self._require_transaction()
            has_outcome, is_serializable = await self._select(
                "tenure_kit.outcome({}, {}, {}) IS NOT NULL AS has_outcome, "
                "current_setting('transaction_isolation') = 'serializable'", *key)
            if was_idle and is_serializable and not has_outcome:
                await self._driver.end_read()
                await self._driver.begin()
        return bool(has_outcome)

    async def roll_back(self) -> None:
        """The server rolls back by itself if the connection is lost."""
        with contextlib.suppress(errors.Unavailable), _sql_errors.translated():
            await self._driver.roll_back()

    # ---- Statements

    async def _select(self, columns: str, *parameters: object) -> list[Any]:
        with _sql_errors.translated():
            return await self._driver.fetch_row(f"SELECT {columns}", parameters)

    async def _transaction_id(self) -> int:
        [number] = await self._select("txid_current()")
        return int(number)

    async def _require_transaction(self, *, after_writes: bool = False) -> None:
        """Without a transaction, earlier writes have committed. That failure is one that a key stores."""
        with _sql_errors.translated():
            if self._driver.is_surely_in_transaction():
                return
        # This setting ends with its transaction. To compare ids would assign one, which has_writes() would see.
        await self._select("set_config('tenure_kit.in_transaction', 'on', true)")
        if await self._select("current_setting('tenure_kit.in_transaction', true) = 'on'") != [True]:
            error = errors.FailedPrecondition("under autocommit, the kit protects no write: begin a transaction first")
            raise error if after_writes else errors.misplaced(error)

    async def _flush(self) -> None:
        with _sql_errors.translated():
            await self._driver.flush()

    async def _commit(self) -> bool:
        try:
            with _sql_errors.translated():
                return await self._driver.commit()
        except errors.Unavailable as error:
            cause = error.__cause__ or error
            if _sql_errors.has_rolled_back(cause):
                raise
            raise errors.Unknown(f"the commit may have succeeded: {error}") from cause

    @staticmethod
    async def _end_unless_in_block(end: Callable[[], Awaitable[object]]) -> None:
        """psycopg's transaction() and Django's atomic() refuse that, and end the transaction themselves."""
        try:
            await end()
        except Exception as error:
            if not _sql_errors.is_refused_by_driver(error):
                raise


async def _run_translated(operation: Operation) -> bytes:
    """An OSError or a timeout stays as it is, because it need not stem from the database."""
    try:
        return await operation()
    except Exception as error:
        own = _sql_errors.translate(error)
        if own is None:
            raise
        raise own from error
