"""Knows the jobs that an attempt, a lock's block, a term or a partition has in thread pools.

A coroutine that is cancelled stops waiting for its job, which goes on. asyncio does not tell which jobs a task has
given to a thread pool. So such work puts a PoolJobs into a context variable, which its child tasks inherit. Within that
work, three wrapped functions report each job to the PoolJobs. Elsewhere they only pass the call on.

- ThreadPoolExecutor.submit reports asyncio.to_thread, run_in_executor, Django's sync_to_async, and the application's
  own pools.
- concurrent.futures.Future.add_done_callback reports asyncio.wrap_future, also if another task began the job.
- AnyIO's internal run_sync_in_worker_thread reports anyio.to_thread.run_sync, and FastAPI's run_in_threadpool. It is
  wrapped at the first attempt after AnyIO's import. If AnyIO lacks that function, the package wraps run_sync itself,
  and misses calls through an earlier `from anyio.to_thread import run_sync`.

The package does not see a plain Thread, or a job behind an asyncio future that was made outside the work.

An attempt that is cancelled or times out is abandoned only when its jobs have ended. The lock of a block that raises is
released only then. After any other end, only the jobs count whose awaiting was cancelled, which a wrapped Future.cancel
reports. The other jobs were meant to run in the background. So was a job that itself waits for the lock without a
limit, which stops counting for that lock.

An async `lead` or `work` has ended only after all its jobs. Nor does it end while the event loop is blocked or
stopped, so the process seeks no work that it cannot do. A coroutine on a stopped loop is given up only after close(),
once the guard is invalid.
"""
from __future__ import annotations

import asyncio
import contextlib
import contextvars
import functools
import importlib
import sys
import threading
import time
import types
import weakref
from concurrent.futures import Future, ThreadPoolExecutor
from concurrent.futures.thread import _WorkItem
from typing import Any, Callable, Sequence

from . import _job_names
from ._log import log

LockName = tuple[int, bytes]  # the id() of a coordinator's handle, and the name

_NOTICE_AFTER_S = 10
_CANCELLATIONS = (asyncio.CancelledError, asyncio.TimeoutError, TimeoutError)

# Several, if one idempotent function calls another. A task inherits them from the task that creates it.
_collectors: contextvars.ContextVar[tuple[PoolJobs, ...]] = contextvars.ContextVar("tenure_pool_jobs", default=())
_add_done_callback_unnoticed = Future.add_done_callback
# The jobs that were running when somebody tried to cancel them.
_given_up: weakref.WeakSet[Future[Any]] = weakref.WeakSet()
# For each job and lock, an event that is set when the job has ended or waits for that lock.
_ends: weakref.WeakKeyDictionary[Future[Any], dict[LockName | None, threading.Event]] = weakref.WeakKeyDictionary()


class PoolJobs:
    """Collects the unfinished jobs that its `with` block begins or awaits, also through other tasks that it creates."""

    def __init__(self, coordinator: object) -> None:
        self.coordinator = coordinator
        self.is_collecting = False
        self._jobs: dict[Future[Any], bool] = {}  # whether each is known to be in a pool

    def __enter__(self) -> None:
        if "anyio" in sys.modules:
            _wrap_anyio()
        _collectors.set((*_current_collectors(), self))
        self.is_collecting = True

    def __exit__(self, *exception: object) -> None:
        self.is_collecting = False

    def covers_caller(self) -> bool:
        """Whether the caller is the `with` block, or has inherited its context, as a child task does."""
        return self in _current_collectors()

    def add(self, job: Future[Any], is_in_pool: bool) -> None:
        self._jobs[job] = is_in_pool or self._jobs.get(job, False)
        _add_done_callback_unnoticed(job, self._forget)

    def unfinished(self) -> list[Future[Any]]:
        """The jobs that run, or wait in a pool. Any other pending Future may never end."""
        jobs = self._jobs.copy()
        return [job for job, is_in_pool in jobs.items() if job.running() or (is_in_pool and not job.done())]

    def given_up(self) -> list[Future[Any]]:
        """The running jobs whose awaiting was cancelled."""
        return [job for job in self.unfinished() if job in _given_up]

    def _forget(self, job: Future[Any]) -> None:
        self._jobs.pop(job, None)


def _wait(jobs: list[Future[Any]], timeout_s: float | None, lock: LockName | None) -> bool:
    """Waits until each job has ended, is cancelled, or waits for `lock`. False after the timeout."""
    deadline_s = None if timeout_s is None else time.monotonic() + timeout_s
    for job in jobs:
        end = _end_of(job, lock)
        _add_done_callback_unnoticed(job, functools.partial(_set, end))
        if not end.wait(None if deadline_s is None else deadline_s - time.monotonic()):
            return False
    return True


def _warn(jobs: list[Future[Any]], notice: str) -> None:
    if left := [job for job in jobs if not job.done()]:
        log.warning("%s, because it waits for unfinished jobs in a thread pool: %s. Cancelling a coroutine does not "
                    "end its thread, so give such a job a timeout, or a signal to return", notice,
                    _job_names.describe(left))


def wait(jobs: list[Future[Any]], notice: str, lock: LockName | None = None) -> None:
    """Waits without a limit. If that takes long, it logs the jobs and `notice`, which says what they hold up."""
    if not _wait(jobs, _NOTICE_AFTER_S, lock):
        _warn(jobs, notice)
        _wait(jobs, None, lock)


def warn_later(jobs: list[Future[Any]], notice: str, loop: asyncio.AbstractEventLoop) -> None:
    """Logs as wait() does, for a caller that has no thread to wait on."""
    with contextlib.suppress(RuntimeError):  # the loop is closed
        loop.call_soon_threadsafe(loop.call_later, _NOTICE_AFTER_S, _warn, jobs, notice)


def run_afterwards(jobs: list[Future[Any]], end: Callable[[], None], notice: str, lock: LockName | None = None) -> None:
    """Calls `end` after wait(): at once, or on a new thread."""
    def wait_and_end() -> None:
        wait(jobs, notice, lock)
        end()

    if jobs:
        threading.Thread(target=wait_and_end, daemon=True).start()
    else:
        end()


def note_endless_wait(lock: LockName) -> None:
    """The calling thread waits for `lock`. If it runs a job, the release of that lock must not wait for the job."""
    if (job := current_job()) is not None:
        _end_of(job, lock).set()


def current_job() -> Future[Any] | None:
    frame: types.FrameType | None = sys._getframe(1)
    while frame is not None:
        if (job := job_in(frame)) is not None:
            return job
        frame = frame.f_back
    return None


def job_in(frame: types.FrameType) -> Future[Any] | None:
    """The job that this frame of a pool runs."""
    job: Future[Any] | None = None
    if frame.f_code is _WorkItem.run.__code__:
        job = frame.f_locals["self"].future
    elif frame.f_code is _run_as.__code__:
        job = frame.f_locals["job"]
    return job


def is_inside_work_of(coordinator: object) -> bool:
    return any(each.coordinator is coordinator for each in _current_collectors())


def stems_from_cancellation(raised: BaseException | None) -> bool:
    """That includes a timeout, and the ExceptionGroup of a group of tasks."""
    while raised is not None:
        if isinstance(raised, _CANCELLATIONS) or hasattr(raised, "exceptions"):
            return True
        raised = raised.__context__
    return False


def _end_of(job: Future[Any], lock: LockName | None) -> threading.Event:
    return _ends.setdefault(job, {}).setdefault(lock, threading.Event())


def _set(end: threading.Event, job: object) -> None:
    end.set()


def _current_collectors() -> list[PoolJobs]:
    return [each for each in _collectors.get() if each.is_collecting]


def _collect(job: Future[Any], call: Sequence[object] = ()) -> None:
    """`call` is the function and the arguments of a job that has just been given to a pool."""
    collectors = _current_collectors()
    if collectors and call:
        _job_names.record(job, call)
    for collector in collectors:
        collector.add(job, is_in_pool=bool(call))


def _wrap_concurrent_futures() -> None:
    """asyncio.to_thread() and run_in_executor() begin a job by submit(). wrap_future() awaits one by a callback."""
    submit = ThreadPoolExecutor.submit
    add_done_callback = Future.add_done_callback
    cancel = Future.cancel

    @functools.wraps(submit)
    def collecting_submit(*arguments: Any, **keywords: Any) -> Future[Any]:
        job: Future[Any] = submit(*arguments, **keywords)
        _collect(job, arguments[1:])
        return job

    @functools.wraps(add_done_callback)
    def collecting_add_done_callback(job: Future[Any], fn: Callable[[Future[Any]], object]) -> None:
        add_done_callback(job, fn)
        _collect(job)

    @functools.wraps(cancel)
    def noting_cancel(job: Future[Any]) -> bool:
        if not (is_cancelled := cancel(job)) and job.running():
            _given_up.add(job)
        return is_cancelled

    setattr(Future, "cancel", noting_cancel)
    setattr(ThreadPoolExecutor, "submit", collecting_submit)
    setattr(Future, "add_done_callback", collecting_add_done_callback)


@functools.cache
def _wrap_anyio() -> None:
    """AnyIO has a pool of its own, which FastAPI uses. See https://anyio.readthedocs.io/en/stable/threads.html"""
    owner, name = _entry_of_anyio()
    run_sync = getattr(owner, name)

    @functools.wraps(run_sync)
    async def collecting_run_sync(func: Callable[..., Any], *arguments: Any, **options: Any) -> Any:
        if not _current_collectors():
            return await run_sync(func, *arguments, **options)
        job: Future[None] = Future()
        _collect(job, [func])
        try:
            return await run_sync(functools.partial(_run_as, job, func), *arguments, **options)
        finally:
            job.cancel()  # it has an effect only if no thread has begun the job

    setattr(owner, name, staticmethod(collecting_run_sync) if isinstance(owner, type) else collecting_run_sync)


def _entry_of_anyio() -> tuple[object, str]:
    """The owner and the name of a function that each job passes.

    A program may have imported run_sync itself, so this prefers the internal function that run_sync calls. In version 3
    that belongs to the module, and in 4 to a class (https://github.com/agronholm/anyio, src/anyio/to_thread.py).
    """
    with contextlib.suppress(ImportError):
        module = importlib.import_module("anyio._backends._asyncio")
        backend = getattr(module, "AsyncIOBackend", module)
        if hasattr(backend, "run_sync_in_worker_thread"):
            return backend, "run_sync_in_worker_thread"
    return importlib.import_module("anyio.to_thread"), "run_sync"


def _run_as(job: Future[None], function: Callable[..., Any], *arguments: Any) -> Any:
    if not job.set_running_or_notify_cancel():
        return None
    try:
        return function(*arguments)
    finally:
        job.set_result(None)


# Not at the first attempt, when a test's mock may be in place. The end of that mock would also remove the wrapper.
_wrap_concurrent_futures()
