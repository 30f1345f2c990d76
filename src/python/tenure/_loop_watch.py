from __future__ import annotations

import asyncio
import contextlib
import contextvars
from typing import Callable


class LoopWatch:
    """Notices that the running event loop ends, by a task: asyncio.run() cancels all tasks then.

    on_end: Runs on the loop, unless close() came first.
    """

    def __init__(self, on_end: Callable[[], object]) -> None:
        self._loop = asyncio.get_running_loop()
        self._closed: asyncio.Future[None] = self._loop.create_future()
        # The task would keep the variables of its creator.
        self._task = contextvars.Context().run(lambda: self._loop.create_task(self._wait(), name="tenure: loop watch"))
        self._task.add_done_callback(lambda task: task.cancelled() and on_end())

    @property
    def has_fired(self) -> bool:
        """True before any other cancelled task runs again. Thread-safe."""
        return self._closed.cancelled() or self._task.cancelled()

    def close(self) -> None:
        """Thread-safe."""
        with contextlib.suppress(RuntimeError):  # the loop is closed
            self._loop.call_soon_threadsafe(self._finish)

    async def _wait(self) -> None:
        await self._closed

    def _finish(self) -> None:
        if not self._closed.done():
            self._closed.set_result(None)
