"""Finds a call inside Django's atomic(), and reports statements to _uncommitted.py. It imports nothing of Django."""
from __future__ import annotations

import asyncio
import contextlib
import functools
import sys
from typing import Any, Callable

from . import errors
from ._uncommitted import active_watches, is_idle, note_end, note_statement


def refuse_inside_atomic() -> None:
    """Raises FailedPrecondition if this thread is inside atomic() on any database."""
    if listen() and any(_is_in_applications_block(each) for each in _used(sys.modules["django.db"].connections)):
        raise errors.misplaced(errors.FailedPrecondition(
            "inside Django's atomic(), a rollback would undo the function's writes and keep its result. Call it "
            "outside, and commit inside it. Under ATOMIC_REQUESTS, give the view @transaction.non_atomic_requests. If "
            "the result should outlive a rollback, as a charge at a provider does, give idempotent() "
            "outlives_rollback=True"))


async def run_on_waiting_thread(function: Callable[[], object]) -> None:
    """Under async_to_sync(), a coroutine's queries run on the thread that waits for it, and in that one's blocks.

    It asks that thread only from a loop that async_to_sync() has made. On a server's loop, the thread may be blocked.
    """
    asgiref = sys.modules.get("asgiref.sync")
    if asgiref is None or asyncio.get_running_loop() not in asgiref.AsyncToSync.loop_thread_executors:
        return
    with contextlib.suppress(RuntimeError):  # this task has outlived the wait of that thread
        await asgiref.sync_to_async(function)()


def listen() -> bool:
    """Listens to this thread's connections, and to all later ones. False if the program does not use Django."""
    databases = sys.modules.get("django.db")
    if not hasattr(databases, "connections") or not sys.modules["django.conf"].settings.configured:
        return False
    if signals := sys.modules.get("django.db.backends.signals"):
        _listen_to_new_connections(signals.connection_created)
    for connection in _used(getattr(databases, "connections")):
        _listen_to(connection)
    return True


@functools.cache
def _listen_to_new_connections(created: Any) -> None:
    created.connect(_listen_to)


def _listen_to(connection: Any, **details: object) -> None:
    """https://docs.djangoproject.com/en/stable/topics/db/instrumentation/"""
    if _execute in connection.execute_wrappers:
        return
    connection.execute_wrappers.insert(0, _execute)  # execute_wrapper() removes the last one
    # No signal tells of these two.
    connection.commit = functools.partial(_end_transaction, connection, connection.commit)
    connection.rollback = functools.partial(_end_transaction, connection, connection.rollback)


def _execute(execute: Callable[..., object], sql: object, parameters: object, many: bool, context: Any) -> object:
    result = execute(sql, parameters, many, context)
    connection = context["connection"]
    if active_watches() and _awaits_commit(connection):
        note_statement(connection, functools.partial(_awaits_commit, connection), sql, parameters,
                       context["cursor"].cursor)
    return result


def _end_transaction(connection: Any, end: Callable[[], None]) -> None:
    end()
    note_end(connection)


def _awaits_commit(connection: Any) -> bool:
    if connection.in_atomic_block:
        return _is_in_applications_block(connection) and not connection.needs_rollback
    return connection.connection is not None and not connection.autocommit and not is_idle(connection.connection)


def _used(connections: Any) -> Any:
    """all() would load the driver of each database."""
    if sys.modules["django"].VERSION >= (4, 1):
        return connections.all(initialized_only=True)
    return [connections[alias] for alias in connections if hasattr(connections._connections, alias)]


def _is_in_applications_block(connection: Any) -> bool:
    """Django's TestCase wraps each class and each test in a block, which atomic(durable=True) ignores too."""
    if not connection.in_atomic_block:
        return False
    if hasattr(connection, "atomic_blocks"):
        return not all(block._from_testcase for block in connection.atomic_blocks)
    # Before version 4.1, a flag only says that a TestCase runs. The test's block is then the first savepoint.
    in_test_case = not getattr(sys.modules["django.db.transaction"].Atomic, "_ensure_durability", True)
    return not in_test_case or len(connection.savepoint_ids) > 1
