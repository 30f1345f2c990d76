"""Idempotency keys and fences in the transaction of your own writes (docs/use/postgres.md).

`cursor` is what you write with:

- for the blocking functions, a cursor or a connection of psycopg 2 or 3 or of Django, or a Session of SQLAlchemy;
- for those that end in _async, an asynchronous cursor or connection of psycopg, a connection of asyncpg, or an
  AsyncSession.

Each function raises FailedPrecondition under autocommit, and Unavailable if the connection is lost or the server asks
for a retry. With asyncpg, call fence_async, outcome_async and complete_async inside `connection.transaction()`.
"""
from __future__ import annotations

import contextlib
from typing import Any, Awaitable, Callable

from . import _c, errors
from ._blocking import run_blocking
from ._c import Duration
from ._execution import Execution
from ._kit import Key, Kit, Operation
from .coordinator import Coordinator

__all__ = ["complete", "complete_async", "execute", "execute_async", "fence", "fence_async", "outcome", "outcome_async"]


def fence(cursor: Any, name: str, token: int, idle: Duration = 10) -> None:
    """Call it before the first read that the lock `name` protects.

    If a higher token has been here, the transaction cannot commit, and the error has `ownership_lost`. From now on,
    the server closes the connection if the transaction is idle for `idle`.

    A session then reads its loaded rows again, with one query for each class, and one for some changed rows. An
    attribute keeps its pending change. A row keeps its old values if it has a version counter, an identity token or a
    polymorphic union, or was deleted meanwhile. A loaded collection keeps its members, so query their class after the
    fence. The reload lacks the options of your queries, so set a `schema_translate_map` on the engine or the
    connection.

    The reload replaces a value that you have changed in place and not yet flagged. If you then flag it without a new
    change, the flush raises Aborted.
    """
    run_blocking(Kit(cursor, is_async=False).fence(name, token, idle))


async def fence_async(cursor: Any, name: str, token: int, idle: Duration = 10) -> None:
    await Kit(cursor, is_async=True).fence(name, token, idle)


def outcome(cursor: Any, scope: str, key: str, fingerprint: str) -> bytes | None:
    """The stored response, if there is one. Raises AlreadyExists if the key has another fingerprint.

    Unlike execute(), it does not wait until a synchronous standby has it (docs/use/postgres.md, From any driver).
    """
    return run_blocking(Kit(cursor, is_async=False).outcome(Key(scope, key, fingerprint)))


async def outcome_async(cursor: Any, scope: str, key: str, fingerprint: str) -> bytes | None:
    return await Kit(cursor, is_async=True).outcome(Key(scope, key, fingerprint))


def complete(cursor: Any, scope: str, key: str, fingerprint: str, response: bytes) -> None:
    """Flushes a session, and stores the response. Commit within 10 s.

    If another run came first, it raises Aborted or Unavailable. Roll the whole transaction back, and read the outcome.
    """
    run_blocking(Kit(cursor, is_async=False).complete(Key(scope, key, fingerprint), response))


async def complete_async(cursor: Any, scope: str, key: str, fingerprint: str, response: bytes) -> None:
    await Kit(cursor, is_async=True).complete(Key(scope, key, fingerprint), response)


def execute(cursor: Any, scope: str, key: str, fingerprint: str, operation: Callable[[], bytes], *,
            coordinator: Coordinator | None = None, wait: Duration = 30) -> bytes:
    """Returns the key's outcome. If there is none, runs `operation`, and commits its writes with its response.

    It always ends the cursor's transaction. After a replay, a lost race or an exception, all writes of that transaction
    are undone. No failure is stored. Unknown says that the answer to COMMIT was lost: repeat the call. A replay commits
    a lock on the key's row, and so waits for a synchronous standby.

    coordinator: Lets other callers of the key wait, each for `wait` at most. The cluster stores no outcome. If the
        cluster is down, the call uses up `wait`, and then still returns a committed outcome.
    """
    async def run() -> bytes:
        return operation()

    return run_blocking(_execute(cursor, Key(scope, key, fingerprint), run, coordinator, wait, is_async=False))


async def execute_async(cursor: Any, scope: str, key: str, fingerprint: str, operation: Callable[[], Awaitable[bytes]],
                        *, coordinator: Coordinator | None = None, wait: Duration = 30) -> bytes:
    """Like execute(). On a connection of asyncpg, it also begins the transaction.

    Cancelling the task can also cancel its rollback, so return the connection to its pool before you retry.
    """
    return await _execute(cursor, Key(scope, key, fingerprint), operation, coordinator, wait, is_async=True)


async def _execute(cursor: Any, key: Key, operation: Operation, coordinator: Coordinator | None, wait: Duration, *,
                   is_async: bool) -> bytes:
    kit = Kit(cursor, is_async=is_async)
    kit.check_may_end_transaction()
    try:
        if coordinator is None:
            return await kit.run_once(key, operation)
        options = _c.options(_c.BeginOptions, wait_ms=_c.milliseconds(wait), deadline_ms=_c.FOREVER, retention_ms=1000)
        with contextlib.closing(Execution(coordinator._get(), key.scope, key.key)) as execution:
            try:
                if is_async:
                    begun = await execution.begin_async(key.fingerprint, options)
                else:
                    begun = execution.begin(key.fingerprint, options)
            except errors.Error:
                # The cluster is down, or knows another caller or fingerprint. None of that hides an outcome.
                stored = await kit.replay(key)
                if stored is None:
                    raise
                return stored
            if isinstance(begun, bytes):
                return begun
            return await kit.run_once(key, operation)
    finally:
        await kit.roll_back()
