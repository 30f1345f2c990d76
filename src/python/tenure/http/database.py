"""The middleware's own use of the database. It never holds a connection while the application runs."""
from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import contextvars
from typing import Any, AsyncIterator, Awaitable, Callable, Coroutine

from .. import _sql_errors
from .._blocking import run_blocking
from .._driver import driver_of
from .._kit import Key, Kit

_THREADS_MAX = 32

Step = Callable[[Kit], Coroutine[Any, Any, bytes | None]]


class Database:
    """For WSGI. Its coroutines block, and never suspend."""

    def __init__(self, connect: Callable[[], Any]) -> None:
        self._connect = connect

    async def look_up(self, key: Key, confirmed: bytes | None = None) -> bytes | None:
        return await self._run(lambda kit: kit.look_up(key, confirmed))

    async def offer(self, key: Key, response: bytes) -> None:
        await self._run(lambda kit: kit.offer(key, response))

    async def _run(self, step: Step) -> bytes | None:
        """On a connection of its own."""
        with _sql_errors.translated():
            return _run_in(self._connect(), step)


class LoopDatabase(Database):
    """For ASGI. The first result of `connect` shows whether the driver blocks.

    One that blocks gets threads of its own. On those of the event loop, its waits for a connection could keep out the
    handlers that hold the connections.
    """

    def __init__(self, connect: Callable[[], Any]) -> None:
        super().__init__(connect)
        self._threads = concurrent.futures.ThreadPoolExecutor(_THREADS_MAX, "tenure-http")
        self._is_async = False

    async def _run(self, step: Step) -> bytes | None:
        manager: Any = None

        def run_if_blocking() -> bytes | None:
            nonlocal manager
            manager = self._connect()
            return None if _is_async(manager) else _run_in(manager, step)

        with _sql_errors.translated():
            if self._is_async:
                manager = self._connect()
            else:
                context = contextvars.copy_context()
                stored = await asyncio.wrap_future(self._threads.submit(lambda: context.run(run_if_blocking)))
                if not _is_async(manager):
                    return stored
                self._is_async = True
            async with _entered(manager) as connection:
                return await step(Kit(connection, is_async=True))


def _is_async(manager: object) -> bool:
    if isinstance(manager, contextlib.nullcontext):  # it serves both
        return driver_of(manager.__enter__()).is_async
    return _stands_for(manager, contextlib.AbstractAsyncContextManager, Awaitable)


def _stands_for(value: object, *kinds: type) -> bool:
    """isinstance() would also ask the type of a tracer's proxy, which has the methods of all kinds.

    https://wrapt.readthedocs.io/en/latest/wrappers.html#type-comparison
    """
    return issubclass(value.__class__, kinds)


def _run_in(manager: Any, step: Step) -> bytes | None:
    if not isinstance(manager, contextlib.AbstractContextManager):
        raise TypeError(f"`database` must return a context manager, not {type(manager).__name__}. Pass a function "
                        "such as a sessionmaker or pool.connection. An asynchronous one needs AsgiMiddleware")
    with manager as connection:
        return run_blocking(step(Kit(connection, is_async=False)))


@contextlib.asynccontextmanager
async def _entered(manager: Any) -> AsyncIterator[Any]:
    if _stands_for(manager, contextlib.AbstractAsyncContextManager):
        async with manager as connection:
            yield connection
    else:  # such as asyncpg.connect()
        connection = await manager
        try:
            yield connection
        finally:
            await connection.close()
