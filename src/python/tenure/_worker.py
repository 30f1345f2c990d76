from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import contextvars
import inspect
import itertools
import os
import sys
import threading
from typing import Any, Callable, Iterator, Sequence, TypeVar, cast

from . import _c, errors
from ._call_thread import CallThread, on_new_thread
from ._log import log
from ._loop_watch import LoopWatch
from ._pool_jobs import PoolJobs
from .guard import Guard
from .signal import Signal, green_library

# The workers that are not closed, by the context of their C callbacks.
running: dict[int, Worker] = {}
_contexts = itertools.count(1)
# The worker whose callback this thread or task is in.
calling: contextvars.ContextVar[Worker | None] = contextvars.ContextVar("tenure", default=None)

Self = TypeVar("Self", bound="Worker")


def is_async(function: object) -> bool:
    return inspect.iscoroutinefunction(function) or inspect.iscoroutinefunction(getattr(function, "__call__", None))


def refuse_awaitable(result: object) -> None:
    if inspect.isawaitable(result):
        getattr(result, "close", bool)()
        raise TypeError("the function returned an awaitable, which has not run: pass the `async def` itself")


def workers_of(coordinator: _c.Handle) -> list[Worker]:
    return [each for each in running.copy().values() if each._coordinator is coordinator]


class Worker:
    """What an Elector and a WorkGroup share: they run users' functions on the library's threads until close()."""

    def __init__(self, coordinator: _c.Handle, title: str, functions: list[object], drain_timeout: _c.Duration,
                 hold_limit: _c.Duration, on_error: Callable[[errors.Error], object] | None) -> None:
        if green := green_library("threading", "thread"):
            raise errors.misplaced(errors.Unimplemented(
                f"{title} needs real threads: run it in a process without {green}'s patches"))
        if not getattr(sys.modules.get("uwsgi"), "has_threads", True):
            raise errors.misplaced(errors.FailedPrecondition(
                f"{title} needs threads: start uWSGI with --enable-threads"))
        self._coordinator: _c.Handle | None = coordinator
        self._pid = os.getpid()
        self._drain_timeout_ms = _c.milliseconds(drain_timeout)
        self._hold_limit_ms = _c.hold_limit_ms(hold_limit)
        self._calls: set[object] = set()  # one for each block of _busy()
        self._closing = False
        self._title = title
        self._on_error = on_error
        self._loop: asyncio.AbstractEventLoop | None = None
        if any(map(is_async, [*functions, on_error])):
            try:
                self._loop = asyncio.get_running_loop()
            except RuntimeError:
                raise errors.misplaced(errors.FailedPrecondition(
                    f"{title} has async functions: start it inside a coroutine")) from None
        self._ended = Signal()
        self._failure: errors.Error | None = None
        self._context = next(_contexts)
        self._loop_watch: LoopWatch | None = None

    def wait(self, timeout: _c.Duration = None) -> bool:
        """Blocks until it is closed or has failed, and raises that failure. Returns False after `timeout`."""
        self._refuse_in_child()
        return any(map(self._ended.wait, self._spans(timeout))) and self._raise_failure()

    async def wait_async(self, timeout: _c.Duration = None) -> bool:
        self._refuse_in_child()
        for span in self._spans(timeout):
            if await self._ended.wait_async(span):
                return self._raise_failure()
        return False

    def close(self) -> None:
        """Sets each guard's `stop`, waits for your functions to return, and gives the work to others.

        Inside one of your functions, it does not wait.
        """
        if self._context not in running:
            return
        if self._pid != os.getpid():
            log.warning("close() was refused: %s belongs to the parent process, so close it there", self._title)
            return
        self._begin_to_close()
        if calling.get() is self:
            on_new_thread(self.close)
            return
        if self._loop is not None and self._loop is asyncio._get_running_loop():
            raise errors.misplaced(errors.FailedPrecondition(
                f"{self._title} has async functions: use `async with`, or close_async()"))
        self._end()
        if self._loop_watch is not None:
            self._loop_watch.close()
        running.pop(self._context, None)
        self._coordinator = None
        self._ended.set()

    async def close_async(self) -> None:
        ended = on_new_thread(self.close)
        if calling.get() is not self:
            await asyncio.wrap_future(ended)

    def __enter__(self: Self) -> Self:
        return self

    async def __aenter__(self: Self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        if self._pid != os.getpid():
            return
        try:
            self.close()
        except errors.Error as error:
            error.misplaced_call = False  # the block has run, so an idempotent function must not repeat it
            raise

    async def __aexit__(self, *exception: object) -> None:
        if self._pid == os.getpid():
            await self.close_async()

    def _refuse_in_child(self) -> None:
        if self._pid != os.getpid() and not self._ended.is_set():
            raise errors.misplaced(errors.FailedPrecondition(
                f"{self._title} belongs to the parent process: start another one after fork()"))

    def _close_with_loop(self) -> None:
        """Call it on the loop of an async `lead` or `work`. What starts while that loop ends would be abandoned."""
        def on_end() -> None:
            if self._pid == os.getpid():
                self._begin_to_close()

        self._loop_watch = LoopWatch(on_end)

    def _loop_ends(self) -> bool:
        return self._loop_watch is not None and self._loop_watch.has_fired

    def _begin_to_close(self) -> None:
        raise NotImplementedError

    def _end(self) -> None:
        """Returns when none of the user's functions runs any more."""
        raise NotImplementedError

    def _spans(self, timeout: _c.Duration) -> Iterator[_c.Duration]:
        """The parts of a wait for the end."""
        yield timeout

    def _raise_failure(self) -> bool:
        if self._failure:
            raise self._failure
        return True

    def _error_callback(self) -> object:
        """Null without `on_error`. The library then logs the errors, and an outage only once."""
        return _c.Notify(0) if self._on_error is None else ON_ERROR

    def _report(self, error: errors.Error) -> None:
        if self._on_error is None:
            log.warning("%s: %r", self._title, error)
        else:
            self._run(self._on_error, error)

    def _until_lost(self, function: _c.Function, jobs: PoolJobs) -> _c.Function:
        """Wraps an async `lead` or `work`, so that the loss of its guard cancels it."""
        async def run(guard: Guard) -> None:
            task = cast("asyncio.Task[None]", asyncio.current_task())
            loss = asyncio.create_task(guard.lost.wait_async())
            loss.add_done_callback(lambda done: done.cancelled() or done.exception() or task.cancel())
            with contextlib.ExitStack() as undo:
                undo.callback(loss.cancel)
                undo.enter_context(jobs)
                await function(guard)

        return run

    @contextlib.contextmanager
    def _busy(self) -> Iterator[None]:
        """Within the block, the user's work runs."""
        self._calls.add(call := object())
        try:
            yield
        finally:
            self._calls.discard(call)

    def _run(self, function: _c.Function, *arguments: object, under: Guard | None = None,
             thread: CallThread | None = None) -> errors.Error | None:
        """No exception may reach C. `under` is the term or the partition whose work the function does."""
        if thread is not None:
            return thread.submit(lambda: self._run_here(function, arguments, under)).result()
        if sys.version_info < (3, 13):
            # A child that a thread of C forks fails at its exit (https://github.com/python/cpython/issues/102512).
            with contextlib.suppress(RuntimeError):  # no thread can be started
                return on_new_thread(lambda: self._run_here(function, arguments, under)).result()
        return self._run_here(function, arguments, under)

    def _run_here(self, function: _c.Function, arguments: Sequence[object], under: Guard | None) -> errors.Error | None:
        calling.set(self)
        with self._busy():
            try:
                if self._loop is not None and is_async(function):
                    self._run_on_loop(self._loop, lambda: function(*arguments), under)
                else:
                    refuse_awaitable(function(*arguments))
            except BaseException as thrown:
                return self._failure_of(thrown, under)
        return None

    def _failure_of(self, thrown: BaseException, under: Guard | None) -> errors.Error:
        if isinstance(thrown, errors.Error) and under is not None:
            return thrown
        log.error("%s: your function raised an exception", self._title, exc_info=thrown)
        described = type(thrown).__name__
        with contextlib.suppress(Exception):  # the repr of an argument may fail, as that of a detached row does
            described = repr(thrown)
        failure = errors.Unknown(f"your function raised {described}")
        failure.__cause__ = thrown
        return failure

    def _run_on_loop(self, loop: asyncio.AbstractEventLoop, function: Callable[[], Any], under: Guard | None) -> None:
        """Blocks until the coroutine has ended, or its loop may never run it again."""
        future = self._submit(loop, function, under)
        ended = threading.Event()
        future.add_done_callback(lambda _: ended.set())
        while not ended.wait(1):
            # Only a worker that closes gives up its work. Any other would seek the next term or partition.
            if not loop.is_running() and (under is None or (self._closing and not under.valid)):
                future.cancel()
        if not future.cancelled():
            future.result()

    def _submit(self, loop: asyncio.AbstractEventLoop, function: Callable[[], Any],
                under: Guard | None) -> concurrent.futures.Future[None]:
        """Runs an async function as a task. Work that is cancelled although it should go on has failed."""
        async def run() -> None:
            calling.set(self)
            try:
                if under is None or not self._loop_ends():
                    await function()
            except asyncio.CancelledError as cancelled:
                if under is None or self._closing or self._loop_ends() or under.await_stop(0):
                    raise
                raise RuntimeError("the work, or a task that it awaited, was cancelled") from cancelled

        coroutine = run()
        with contextlib.suppress(RuntimeError):
            return asyncio.run_coroutine_threadsafe(coroutine, loop)
        coroutine.close()
        refused: concurrent.futures.Future[None] = concurrent.futures.Future()
        refused.set_exception(
            RuntimeError("the event loop is closed: use `async with`, so that the work ends before the loop"))
        return refused


def code_for_c(failure: errors.Error | None, into: object) -> int:
    return 0 if failure is None else _c.new_error(failure, into)


def _on_error(context: int, error: int) -> None:
    if worker := running.get(context):
        worker._report(_c.error_of(error))


ON_ERROR = _c.Notify(_on_error)
