"""Reports SQLAlchemy's statements and sessions to the watches of _uncommitted.py. It imports nothing of SQLAlchemy.

See https://docs.sqlalchemy.org/en/20/core/events.html and https://docs.sqlalchemy.org/en/20/orm/events.html
"""
from __future__ import annotations

import contextvars
import functools
import sys
import threading
import weakref
from typing import Any

from ._uncommitted import Journal, Source, Watch, active_watches, current_task, note_end, note_statement

# The session that was used last, and by which thread and task. A change of an attribute raises no event of its session.
_latest: contextvars.ContextVar[tuple[weakref.ref[Any], tuple[int, int]] | None] = contextvars.ContextVar(
    "tenure.session", default=None)


class _Session(Source):
    """The changes that the work has made to a session's objects, and that are not flushed yet."""

    def __init__(self, session: Any) -> None:
        super().__init__()
        self._session = session
        self._earlier = _changes_in(session)
        # During a flush that has only earlier changes: the journals that had writes before it.
        self.written: list[Journal] | None = None

    def has_writes(self) -> bool:
        return any(list(map(id, values)) != list(map(id, self._earlier.get(key, [])))
                   for key, values in _changes_in(self._session).items())


def listen() -> bool:
    """False if the program does not use SQLAlchemy 1.4 or later."""
    if not hasattr(getattr(sys.modules.get("sqlalchemy.engine"), "Connection", None), "get_transaction"):
        return False
    _listen_to_engines()
    if hasattr(sys.modules.get("sqlalchemy.orm"), "Session"):
        _listen_to_sessions()
    return True


def add_latest_session(watch: Watch) -> None:
    latest = _latest.get()
    if latest is not None and latest[1] == _user() and (session := latest[0]()) is not None:
        watch.sources[session] = _Session(session)


@functools.cache
def _listen_to_engines() -> None:
    engines = sys.modules["sqlalchemy.engine"].Engine
    sys.modules["sqlalchemy.event"].listen(engines, "after_cursor_execute", _on_statement)


@functools.cache
def _listen_to_sessions() -> None:
    on = functools.partial(sys.modules["sqlalchemy.event"].listen, sys.modules["sqlalchemy.orm"].Session)
    on("before_attach", lambda session, _: _on_use(session))
    on("do_orm_execute", lambda call: _on_use(call.session))
    on("before_flush", _before_flush)
    on("after_flush", _after_flush)
    on("after_commit", _after_commit)


def _on_statement(connection: Any, cursor: object, statement: str, *details: object) -> None:
    if not active_watches():
        return
    transaction = connection.get_transaction()
    # With the isolation level AUTOCOMMIT, the transaction exists only in SQLAlchemy.
    if transaction is not None and not connection._is_autocommit_isolation():
        note_statement(transaction, lambda: bool(transaction.is_active), statement)


def _on_use(session: Any) -> None:
    _latest.set((weakref.ref(session), _user()))
    for watch in active_watches():
        if session not in watch.sources:
            watch.sources[session] = _Session(session)


def _before_flush(session: Any, *details: object) -> None:
    for watch in active_watches():
        own = watch.sources.get(session)
        if not isinstance(own, _Session):
            own = watch.sources[session] = _Session(session)
        own.written = None if own.has_writes() else [each for each in _journals(watch) if each.wrote]


def _after_flush(session: Any, *details: object) -> None:
    """Statements that have sent only the changes from before the work do not count."""
    for watch in active_watches():
        own = watch.sources.get(session)
        if isinstance(own, _Session) and own.written is not None:
            for journal in _journals(watch):
                journal.wrote = journal in own.written


def _after_commit(session: Any) -> None:
    """A test often binds its session to a transaction that it rolls back in the end. The session's commit counts."""
    if hasattr(session.bind, "get_transaction") and not session.in_nested_transaction():
        note_end(session.bind.get_transaction())


def _journals(watch: Watch) -> list[Journal]:
    return [each for each in watch.sources.copy().values() if isinstance(each, Journal)]


def _changes_in(session: Any) -> dict[tuple[int, str], list[object]]:
    """For each object and attribute, the object and the values that a flush would write."""
    changes = {(id(row), " new"): [row] for row in session.new}
    changes |= {(id(row), " deleted"): [row] for row in session.deleted}
    for row in (*session.new, *session.dirty):
        for attribute in sys.modules["sqlalchemy"].inspect(row).attrs:
            if (history := attribute.history).has_changes():
                changes[id(row), attribute.key] = [row, *history.added, *history.deleted]
    return changes


def _user() -> tuple[int, int]:
    return threading.get_ident(), id(current_task())
