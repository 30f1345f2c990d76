"""Idempotency keys and fences in the transaction of your own writes (docs/use/postgres.md).

Each function takes a blocking DB-API cursor with the parameter style %s, such as psycopg's or Django's. It raises
FailedPrecondition under autocommit, and Unavailable if the connection is lost or the server asks for a retry.
"""
from __future__ import annotations

import contextlib
import inspect
from typing import Any, Callable, Iterator, Mapping

from . import _c, errors
from ._c import Duration
from ._execution import Execution
from .coordinator import Coordinator

__all__ = ["complete", "execute", "fence", "outcome"]

# https://www.postgresql.org/docs/current/errcodes-appendix.html
_PASSING = ("08", "25006", "25P03", "25P04", "40", "53", "55P03", "57")
_IDLE_MAX_MS = 24 * 86_400_000  # the server's setting has 31 bits
_REFUSALS = {"TN001": errors.FailedPrecondition, "TN002": errors.Aborted, "TN003": errors.AlreadyExists}


def fence(cursor: Any, name: str, token: int, idle: Duration = 10) -> None:
    """Call it before the first read that the lock `name` protects.

    If a higher token has been here, the transaction cannot commit, and the error has `ownership_lost`. From now on,
    the server closes the connection if the transaction sends nothing for `idle`.
    """
    idle_ms = _c.milliseconds(idle)
    _call(cursor, "fence(%s, %s, %s)", name, token, f"{idle_ms if idle_ms <= _IDLE_MAX_MS else 0}ms")


def outcome(cursor: Any, scope: str, key: str, fingerprint: str) -> bytes | None:
    """The stored response, if there is one. Raises AlreadyExists if the key has another fingerprint."""
    stored = _call(cursor, "outcome(%s, %s, %s)", scope, key, fingerprint)
    return None if stored is None else bytes(stored)


def complete(cursor: Any, scope: str, key: str, fingerprint: str, response: bytes) -> None:
    """Stores the response. Commit within 10 s.

    If another run came first, it raises Aborted or Unavailable. Roll the whole transaction back, and read the outcome.
    """
    if not isinstance(response, bytes):
        raise TypeError(f"the response must be bytes, not {type(response).__name__}")
    _call(cursor, "complete(%s, %s, %s, %s)", scope, key, fingerprint, response)


def execute(cursor: Any, scope: str, key: str, fingerprint: str, operation: Callable[[], bytes], *,
            coordinator: Coordinator | None = None, wait: Duration = 30) -> bytes:
    """Returns the key's outcome. If there is none, runs `operation`, and commits its writes with its response.

    It always ends the cursor's transaction. After a replay, a lost race or an exception, all writes of that transaction
    are undone. No failure is stored. Unknown says that the answer to COMMIT was lost: repeat the call.

    coordinator: Lets other callers of the key wait, each for `wait` at most. The cluster stores no outcome.
    """
    if getattr(getattr(cursor, "db", None), "in_atomic_block", False):
        raise errors.FailedPrecondition("Django ends this transaction: use outcome() and complete(), or tenure.http")
    if getattr(cursor.connection, "autocommit", False):
        raise errors.FailedPrecondition("execute() commits or undoes all writes together: turn autocommit off")
    _require_transaction(cursor)
    with contextlib.ExitStack() as undo:
        undo.callback(_roll_back, cursor)
        if coordinator is not None:
            execution = Execution(coordinator._get(), scope, key)
            undo.callback(execution.close)
            begun = begin(execution, fingerprint, _c.options(
                _c.BeginOptions, wait_ms=_c.milliseconds(wait), deadline_ms=_c.FOREVER, retention_ms=1000),
                lambda: outcome(cursor, scope, key, fingerprint))
            if isinstance(begun, bytes):
                return begun
        response = _run_once(cursor, scope, key, fingerprint, operation)
    return response


def begin(execution: Execution, fingerprint: str, options: _c.BeginOptions, read: Callable[[], bytes | None]) -> object:
    """The cluster may have the fingerprint of a call that the database has refused. So the database decides."""
    try:
        return execution.begin(fingerprint, options)
    except errors.AlreadyExists:
        if (stored := read()) is None:
            raise
        return stored


def _run_once(cursor: Any, scope: str, key: str, fingerprint: str, operation: Callable[[], bytes]) -> bytes:
    if (stored := outcome(cursor, scope, key, fingerprint)) is not None:
        return stored
    transaction, has_ended = _row(cursor, "txid_current()"), False
    try:
        with translated():
            response = operation()
        if has_ended := _row(cursor, "txid_current()") != transaction:  # a driver begins the next one silently
            raise errors.FailedPrecondition("the operation has ended its transaction: leave that to execute()")
        complete(cursor, scope, key, fingerprint, response)
        with translated(passing=errors.Unknown):
            cursor.connection.commit()
        return response
    except errors.Unknown:
        raise
    except Exception:
        # The winner's writes can also make `operation` itself fail, for example on a unique constraint.
        _roll_back(cursor)
        if has_ended or (stored := committed_outcome(cursor, scope, key, fingerprint)) is None:
            raise
        return stored


def committed_outcome(cursor: Any, scope: str, key: str, fingerprint: str) -> bytes | None:
    stored, writes = _row(cursor, "tenure_kit.outcome(%s, %s, %s), txid_current_if_assigned()", scope, key, fingerprint)
    if writes is not None:
        raise errors.FailedPrecondition("this connection has writes that are not committed: end their transaction")
    return None if stored is None else bytes(stored)


@contextlib.contextmanager
def translated(passing: type[errors.Error] = errors.Unavailable) -> Iterator[None]:
    """Turns the kit's refusals and passing failures into Tenure's errors. Django wraps those of its driver."""
    try:
        yield
    except errors.Error:
        raise
    except Exception as error:
        states = (getattr(each, name, None) for each in (error, error.__cause__) for name in ("sqlstate", "pgcode"))
        state = next(filter(None, states), "")
        if state in _REFUSALS:
            raise _REFUSALS[state](str(error), ownership_lost=state == "TN001") from error
        if state == "3F000" and "tenure_kit" in str(error):
            raise errors.FailedPrecondition("the database lacks the kit: run `tenure schema | psql`") from error
        kinds = {each.__name__ for each in type(error).__mro__}  # PEP 249 names them
        if state.startswith(_PASSING) or (not state and kinds & {"OperationalError", "InterfaceError"}):
            raise (errors.Unavailable(str(error)) if state.startswith("40") else passing(str(error))) from error
        raise


def _row(cursor: Any, columns: str, *parameters: object) -> list[Any]:
    with translated():
        cursor.execute(f"SELECT {columns}", parameters)
        row = cursor.fetchone()
    return list(row.values() if isinstance(row, Mapping) else row)


def _call(cursor: Any, function: str, *parameters: object) -> Any:
    _require_transaction(cursor)
    return _row(cursor, f"tenure_kit.{function}", *parameters)[0]


def _require_transaction(cursor: Any) -> None:
    if inspect.iscoroutinefunction(cursor.execute):
        raise TypeError("this needs a blocking cursor. With an async driver, call the SQL functions yourself")
    # A block of the driver can open a transaction all the same.
    if getattr(cursor.connection, "autocommit", True) and (
            _row(cursor, "txid_current()") != _row(cursor, "txid_current()")):
        raise errors.FailedPrecondition("under autocommit, the kit protects no write: begin a transaction first")


def _roll_back(cursor: Any) -> None:
    with contextlib.suppress(errors.Unavailable), translated():
        cursor.connection.rollback()
