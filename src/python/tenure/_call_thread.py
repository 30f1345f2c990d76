from __future__ import annotations

import contextlib
import contextvars
import os
import queue
import threading
from concurrent.futures import Future
from typing import Any, Callable, TypeVar

Result = TypeVar("Result")


class CallThread:
    """A thread that runs functions in turn. Unlike an executor's, it neither delays the exit nor ends before it.

    The constructor raises RuntimeError if no thread can be started.
    """

    def __init__(self) -> None:
        self._calls: queue.SimpleQueue[tuple[Callable[[], Any], Future[Any]] | None] = queue.SimpleQueue()
        threading.Thread(target=contextvars.Context().run, args=(self._serve,), daemon=True).start()

    def submit(self, function: Callable[[], Result]) -> Future[Result]:
        future: Future[Result] = Future()
        future.set_running_or_notify_cancel()
        self._calls.put((function, future))
        return future

    def close(self) -> None:
        """The thread ends after its last function."""
        self._calls.put(None)

    def _serve(self) -> None:
        pid = os.getpid()
        for function, future in iter(self._calls.get, None):
            try:
                future.set_result(function())
            except BaseException as thrown:
                future.set_exception(thrown)
            if os.getpid() != pid:  # the function has forked, and nobody calls close() in the child
                return


def on_new_thread(function: Callable[[], Result]) -> Future[Result]:
    """Not on the loop's executor, which the work that is awaited may need."""
    with contextlib.closing(CallThread()) as thread:
        return thread.submit(function)
