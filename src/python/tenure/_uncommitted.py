"""Finds the writes that a lock's block or an idempotent function leaves to a later commit.

Such work puts a Watch into a context variable, which its child tasks and the threads of to_thread() inherit.
_django.py and _sqlalchemy.py report each statement and each changed row to it. It recognises a write by the statement's
first word, so it misses one inside a stored procedure or a function, and COPY.

A block may leave writes if it fences them, because the next holder's fence then waits for their commit. The Watch takes
a transaction for fenced if the lock's token appears in one of its statements, in their parameters, or in a changed row.
"""
from __future__ import annotations

import asyncio
import contextvars
import re
from concurrent.futures import Future
from typing import Any, Callable, Collection, Iterable

from ._pool_jobs import current_job
from ._tokens import has_token, is_in_statement

# A quoted name, or else a literal or a comment.
_QUOTED = re.compile(r"""("[^"]*")|'[^']*'|\$(\w*)\$.*?\$\2\$|--[^\n]*|/\*.*?\*/""", re.DOTALL)
_WRITE = re.compile(r"[\s(]*(?:(INSERT|UPDATE|DELETE|MERGE|REPLACE)\b|TRUNCATE\b|"
                    r"WITH\b.*[()]\s*(?:INSERT|UPDATE|DELETE|MERGE)\b)", re.IGNORECASE | re.DOTALL)
_SAVEPOINT = re.compile(r"\s*(?:SAVEPOINT|(ROLLBACK)\s+TO(?:\s+SAVEPOINT)?)\s+(\S+)", re.IGNORECASE)
_END = re.compile(r"\s*(?:COMMIT|ROLLBACK)\b", re.IGNORECASE)
_PQTRANS_IDLE = 0

_watches: contextvars.ContextVar[tuple[Watch, ...]] = contextvars.ContextVar("tenure.watches", default=())


class Source:
    """A transaction that the work has used, or the rows that one of its tasks or threads has changed."""

    def __init__(self) -> None:
        self.task, self.job = current_task(), current_job()

    def written(self) -> Iterable[Collection[object]]:
        """For each uncommitted write, the objects that stand for its transaction, such as a session."""
        raise NotImplementedError

    def fenced(self, tokens: Collection[int]) -> Iterable[object]:
        """The objects that stand for the transactions which one of `tokens` has reached."""
        raise NotImplementedError


class Journal(Source):
    """What the work has sent in one transaction."""

    def __init__(self, transaction: object, is_open: Callable[[], bool]) -> None:
        super().__init__()
        self._transaction, self._is_open = transaction, is_open
        self.wrote = self._is_fenced = False
        self._before: dict[str, tuple[bool, bool]] = {}  # those two, by the name of each savepoint

    def note(self, sql: str, changed_no_row: bool, sends_token: bool) -> None:
        self._is_fenced |= sends_token
        statements = [each for each in _QUOTED.sub(lambda quoted: quoted[1] or " ", sql).split(";") if each.strip()]
        for statement in statements:
            if savepoint := _SAVEPOINT.match(statement):
                if savepoint[1]:
                    self.wrote, self._is_fenced = self._before.get(savepoint[2], (False, False))
                else:
                    self._before[savepoint[2]] = self.wrote, self._is_fenced
            elif _END.match(statement):
                self.wrote = self._is_fenced = False
            elif not self.wrote and (write := _WRITE.match(statement)):
                self.wrote = not (write[1] and changed_no_row and len(statements) == 1)

    def written(self) -> Iterable[Collection[object]]:
        return [[self._transaction]] if self.wrote and self._is_open() else []

    def fenced(self, tokens: Collection[int]) -> Iterable[object]:
        return [self._transaction] if self._is_fenced else []


class Watch:
    """Watches from its construction until end()."""

    def __init__(self, is_in_test: bool) -> None:
        self.is_in_test = is_in_test
        self.sources: dict[object, Source] = {}
        # The lock's token and fence, once the program has read them. Until then, an equal number is a coincidence.
        self.tokens: frozenset[int] = frozenset()
        self.has_called_fence = False
        self.is_active = True
        _watches.set((*active_watches(), self))

    def end(self) -> None:
        """A context may keep this object, but must not keep its connections."""
        self.is_active = False
        self.sources = {}

    def has_writes(self, running_jobs: Collection[Future[Any]]) -> bool:
        """Leaves out fenced writes, and the tasks and jobs that the work has begun and that go on in the background."""
        if self.has_called_fence or not self.sources:
            return False
        own = [each for each in self.sources.copy().values() if each.job not in running_jobs and
               (each.task is None or each.task is current_task() or each.task.done())]
        fenced = {transaction for each in own for transaction in each.fenced(self.tokens)} if self.tokens else set()
        return any(fenced.isdisjoint(transaction) for each in own for transaction in each.written())


def active_watches() -> list[Watch]:
    return [each for each in _watches.get() if each.is_active]


def note_statement(transaction: object, is_open: Callable[[], bool], sql: object, parameters: object,
                   cursor: Any) -> None:
    """The driver's `cursor` has run `sql`, in a transaction that is not committed as long as `is_open` says so."""
    if hasattr(sql, "as_string"):  # psycopg has composed it
        sql = sql.as_string(cursor)
    if isinstance(sql, bytes):
        sql = sql.decode(errors="replace")
    if not isinstance(sql, str):
        return
    # SQLite counts the rows of RETURNING only when they are fetched.
    changed_no_row = cursor.rowcount == 0 and cursor.description is None
    for watch in active_watches():
        journal = watch.sources.get(transaction)
        if not isinstance(journal, Journal):
            journal = watch.sources[transaction] = Journal(transaction, is_open)
        tokens = watch.tokens
        sends_token = bool(tokens) and (is_in_statement(sql, tokens) or has_token(parameters, tokens))
        journal.note(sql, changed_no_row, sends_token)


def note_fence(token: int) -> None:
    """The kit has fenced a transaction, perhaps through a driver whose statements no watch sees."""
    for watch in active_watches():
        watch.has_called_fence |= has_token(token, watch.tokens)


def is_idle(connection: Any) -> bool:
    """Whether psycopg, sqlite3 or asyncpg says that its connection is in no transaction."""
    return (getattr(getattr(connection, "info", None), "transaction_status", None) == _PQTRANS_IDLE or
            getattr(connection, "in_transaction", None) is False or
            not getattr(connection, "is_in_transaction", lambda: True)())


def note_end(transaction: object) -> None:
    for watch in active_watches():
        watch.sources.pop(transaction, None)


def current_task() -> asyncio.Task[Any] | None:
    return None if asyncio._get_running_loop() is None else asyncio.current_task()
