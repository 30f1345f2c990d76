"""Finds a call inside Django's atomic(). It imports nothing of Django."""
from __future__ import annotations

import asyncio
import contextlib
import sys
from typing import Any

from . import errors


def refuse_inside_atomic() -> None:
    """Raises FailedPrecondition if this thread is inside atomic() on any database."""
    databases = sys.modules.get("django.db")
    if databases is None or not sys.modules["django.conf"].settings.configured:
        return
    if any(_is_in_applications_block(each) for each in _used(databases.connections)):
        raise errors.misplaced(errors.FailedPrecondition(
            "inside Django's atomic(), a rollback would undo the function's writes and keep its result. Call it "
            "outside, and commit inside it. Under ATOMIC_REQUESTS, give the view @transaction.non_atomic_requests. If "
            "the result should outlive a rollback, as a charge at a provider does, give idempotent() "
            "outlives_rollback=True"))


async def refuse_inside_atomic_async() -> None:
    """Under async_to_sync(), a coroutine's queries run on the thread that waits for it, and in that one's blocks.

    It asks that thread only from a loop that async_to_sync() has made. On a server's loop, the thread may be blocked.
    """
    asgiref = sys.modules.get("asgiref.sync")
    if asgiref is None or asyncio.get_running_loop() not in asgiref.AsyncToSync.loop_thread_executors:
        return
    with contextlib.suppress(RuntimeError):  # this task has outlived the wait of that thread
        await asgiref.sync_to_async(refuse_inside_atomic)()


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
