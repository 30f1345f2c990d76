"""Reports SQLAlchemy's statements and changed rows to the watches of _uncommitted.py. It imports nothing of SQLAlchemy.

Two events report a statement and a row that is added (https://docs.sqlalchemy.org/en/20/core/event.html). For the rest
it wraps a few methods. No event of a session tells of a changed attribute or of a deletion. And a listener cannot be
added while its event runs, which the program's own hook for a flush or a commit could cause.
"""
from __future__ import annotations

import functools
import itertools
import sys
import threading
import weakref
from typing import Any, Callable, Collection, Iterable, Iterator

from ._tokens import has_token
from ._uncommitted import Journal, Source, Watch, active_watches, current_task, is_idle, note_statement


class _Rows(Source):
    def __init__(self) -> None:
        super().__init__()
        self.states: weakref.WeakSet[Any] = weakref.WeakSet()  # each is an InstanceState

    def written(self) -> Iterable[Collection[object]]:
        return map(_transaction_of, {each.session for each in list(self.states) if _is_unflushed(each)})

    def fenced(self, tokens: Collection[int]) -> Iterable[object]:
        sessions = {each.session for each in list(self.states)
                    if _is_unflushed(each) and has_token(_new_values(each), tokens)}
        return itertools.chain.from_iterable(map(_transaction_of, sessions))


def listen() -> bool:
    """False if the program does not use SQLAlchemy 1.4 or later."""
    if not hasattr(getattr(sys.modules.get("sqlalchemy.engine"), "Connection", None), "get_transaction"):
        return False
    _listen_to_engines()
    if hasattr(sys.modules.get("sqlalchemy.orm"), "Session"):
        _listen_to_sessions()
    return True


@functools.cache
def _listen_to_engines() -> None:
    engines = sys.modules["sqlalchemy.engine"].Engine
    sys.modules["sqlalchemy.event"].listen(engines, "after_cursor_execute", _on_statement)


@functools.cache
def _listen_to_sessions() -> None:
    sessions = sys.modules["sqlalchemy.orm.session"]
    sys.modules["sqlalchemy.event"].listen(sessions.Session, "before_attach", lambda _, row: _note_row(_state_of(row)))
    _wrap(sys.modules["sqlalchemy.orm.state"].InstanceState, "_modified_event", _modify)
    _wrap(sessions.Session, "delete", _delete)
    if hasattr(sessions.Session, "delete_all"):  # since version 2.1
        _wrap(sessions.Session, "delete_all", _delete_all)
    _wrap(sessions.Session, "flush", _flush)
    _wrap(sessions.SessionTransaction, "commit", _commit)


def _wrap(owner: type, name: str, within_work: Callable[..., Any]) -> None:
    method = getattr(owner, name)

    @functools.wraps(method)
    def wrapper(*arguments: Any, **keywords: Any) -> Any:
        return within_work(method, *arguments, **keywords) if active_watches() else method(*arguments, **keywords)

    setattr(owner, name, wrapper)


def _on_statement(connection: Any, cursor: object, statement: str, parameters: object, *details: object) -> None:
    if not active_watches():
        return
    # With the isolation level AUTOCOMMIT, the transaction exists only in SQLAlchemy.
    transaction: Any = None if connection._is_autocommit_isolation() else connection.get_transaction()
    if transaction is not None:
        driver = getattr(connection.connection, "driver_connection", None)
        note_statement(transaction, lambda: transaction.is_active and not is_idle(driver), statement, parameters,
                       cursor)


def _modify(modify: Callable[..., None], state: Any, *arguments: Any, **keywords: Any) -> None:
    modify(state, *arguments, **keywords)
    _note_row(state)


def _delete(delete: Callable[..., None], session: Any, instance: object) -> None:
    delete(session, instance)
    _note_row(_state_of(instance))


def _delete_all(delete_all: Callable[..., None], session: Any, instances: Iterable[object]) -> None:
    def each_noted() -> Iterator[object]:
        for instance in instances:
            yield instance
            _note_row(_state_of(instance))

    delete_all(session, each_noted())


def _flush(flush: Callable[..., None], session: Any, *arguments: Any, **keywords: Any) -> None:
    """Its statements count for a watch only if that has seen a change of one of the session's rows."""
    wrote_before = {watch: [each for each in _journals(watch) if each.wrote] for watch in active_watches()
                    if not any(state.session is session and _is_unflushed(state) for state in _states(watch))}
    flush(session, *arguments, **keywords)
    for watch, journals in wrote_before.items():
        for journal in _journals(watch):
            journal.wrote = journal in journals
    for watch in active_watches():
        for rows in _rows(watch):
            rows.states -= [each for each in list(rows.states) if not _is_unflushed(each)]


def _commit(commit: Callable[..., Any], transaction: Any, *arguments: Any, **keywords: Any) -> Any:
    """A test often runs its session inside transactions that it rolls back in the end, so nothing is really committed.

    The session's commit then counts for all its connections. Outside of tests, that would hide a lost update.
    """
    in_tests = [each for each in active_watches() if each.is_in_test]
    if not in_tests or transaction.parent is not None:
        return commit(transaction, *arguments, **keywords)
    session = transaction.session
    used = transaction._connections  # the commit's flush can add to this dict, and its end can drop the attribute
    result = commit(transaction, *arguments, **keywords)
    for outer in _open_transactions(session, used):
        for watch in in_tests:
            watch.sources.pop(outer, None)
    return result


def _transaction_of(session: Any) -> list[object]:
    """The session stands for its rows, and the transactions of its connections stand for its statements."""
    transaction = session.get_transaction()
    return [session, *_open_transactions(session, {} if transaction is None else transaction._connections)]


def _open_transactions(session: Any, used: dict[object, tuple[Any, ...]]) -> list[object]:
    """Those of the session's own connection, and of the connections that its SessionTransaction has `used`."""
    connections = [session.bind, *(each[0] for each in used.values())]
    transactions = [each.get_transaction() for each in connections if hasattr(each, "get_transaction")]
    return [each for each in transactions if each is not None]


def _note_row(state: Any) -> None:
    for watch in active_watches():
        user = threading.get_ident(), current_task()
        rows = watch.sources.get(user)
        if not isinstance(rows, _Rows):
            rows = watch.sources[user] = _Rows()
        rows.states.add(state)


def _is_unflushed(state: Any) -> bool:
    session, row = state.session, state.obj()
    if session is None or row is None:
        return False
    return bool(state.pending or row in session.deleted or (state.persistent and _is_modified(state)))


def _is_modified(state: Any) -> bool:
    """Session.is_modified() also asks synonyms, and fails for the synonym of a hybrid property."""
    stored = itertools.chain(state.mapper.column_attrs, state.mapper.relationships)
    return bool(state.modified) and any(state.attrs[each.key].history.has_changes() for each in stored)


def _new_values(state: Any) -> list[object]:
    """What the next flush will send for a row. An attribute can be a SQL expression with values inside."""
    sqlalchemy = sys.modules["sqlalchemy"]
    columns = [state.attrs[each.key] for each in state.mapper.column_attrs]
    values = [value for each in columns for value in each.history.added or ()]
    expressions = [each for each in values if isinstance(each, sqlalchemy.sql.ClauseElement)]
    parts = itertools.chain.from_iterable(map(sqlalchemy.sql.visitors.iterate, expressions))
    return values + [each.value for each in parts if isinstance(each, sqlalchemy.sql.expression.BindParameter)]


def _state_of(row: object) -> Any:
    return sys.modules["sqlalchemy"].inspect(row)


def _journals(watch: Watch) -> list[Journal]:
    return [each for each in watch.sources.copy().values() if isinstance(each, Journal)]


def _rows(watch: Watch) -> list[_Rows]:
    return [each for each in watch.sources.copy().values() if isinstance(each, _Rows)]


def _states(watch: Watch) -> list[Any]:
    return [state for rows in _rows(watch) for state in list(rows.states)]
