"""Lets one coroutine serve both asyncio and blocking callers.

Rules are written once, as `async def`. A blocking caller gives them parts that block instead of waiting for an event
loop. Such a coroutine never suspends, so it needs no loop.
"""
from __future__ import annotations

import inspect
from typing import Any, Coroutine, TypeVar, cast

Result = TypeVar("Result")


def run_blocking(coroutine: Coroutine[Any, Any, Result]) -> Result:
    """Runs a coroutine that never suspends, on this thread."""
    try:
        coroutine.send(None)
    except StopIteration as end:
        return cast(Result, end.value)
    except RuntimeError as error:
        # A coroutine wraps a StopIteration of the caller's own code (PEP 479).
        if isinstance(error.__cause__, StopIteration) and str(error).startswith("coroutine"):
            raise error.__cause__ from None
        raise
    coroutine.close()
    raise TypeError("a blocking call has met an asynchronous driver: use the form whose name ends in _async")


async def resolved(value: Any) -> Any:
    """The result of a call that blocks in one library, and returns an awaitable in another."""
    if inspect.isawaitable(value):
        return await value
    return value
