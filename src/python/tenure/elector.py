from __future__ import annotations

import contextlib
import ctypes
import threading
import time
from concurrent.futures import Future
from typing import Any, Callable, Iterator

from . import _c, _pool_jobs, _worker, errors
from ._c import Duration, Text, lib
from ._call_thread import CallThread
from ._pool_jobs import PoolJobs
from .guard import Guard
from .observer import Leader, leader_of


class Elector(_worker.Worker):
    """From Coordinator.elector(). It campaigns from its creation until close(), whose other name is stop().

    close() waits for `on_stop`, so it would deadlock on a thread that `on_stop` joins. On such a thread, call
    step_down(None), which returns at once.
    """

    def __init__(self, coordinator: _c.Handle, election: Text, lead: Callable[[Guard], object] | None, *, value: Text,
                 priority: int, drain_timeout: Duration, restart_delay: Duration, hold_limit: Duration, ttl: Duration,
                 on_start: Callable[[Guard], object] | None, on_stop: Callable[[], object] | None,
                 on_leader: Callable[[Leader | None], object] | None,
                 on_error: Callable[[errors.Error], object] | None) -> None:
        super().__init__(coordinator, f"the elector of {election!r}", [lead, on_start, on_stop, on_leader],
                         drain_timeout, hold_limit, on_error)
        if self._hold_limit_ms != _c.FOREVER and lead is None and on_stop is None:
            raise errors.InvalidArgument("a hold_limit needs `lead` or `on_stop`, whose return ends a hang")
        self._lead, self._on_leader = lead, on_leader
        self._on_start, self._on_stop = on_start, on_stop
        self._started: Guard | None = None  # the term of the last `on_start`
        self._thread: CallThread | None = None  # runs `on_start` and `on_stop` of that term
        self._until_stopped = contextlib.ExitStack()
        self._handle: _c.Handle | None = _c.Handle(lib.tenure_elector_free)
        self._mutex = _c.Mutex()  # held during each use of the handle
        self._leading = threading.RLock()  # held while `lead` runs, and from `on_start` to the end of `on_stop`
        self._freeing = threading.RLock()  # so that a second close() waits too
        options = _c.options(
            _c.ElectorOptions, value=_c.slice_of(value), priority=_c.uint32(priority, "priority"),
            drain_timeout_ms=_c.milliseconds(drain_timeout), restart_delay_ms=_c.milliseconds(restart_delay),
            lead=_LEAD if lead else _c.Lead(0), on_leader=_ON_LEADER if on_leader else _c.Notify(0),
            on_error=self._error_callback(), context=self._context, hold_limit_ms=self._hold_limit_ms,
            ttl_ms=_c.milliseconds(ttl))
        if on_start is not None or on_stop is not None:
            options.on_start, options.on_stop = _ON_START, _ON_STOP
        name = _c.slice_of(election)
        _worker.running[self._context] = self
        try:
            # The library sets the handle before a callback runs.
            _c.call(lib.tenure_elector_new, coordinator, name, ctypes.byref(options), self._handle.output())
        except BaseException:
            del _worker.running[self._context]
            raise
        if _worker.is_async(lead):
            self._close_with_loop()

    @property
    def term(self) -> int:
        """The fencing token of this process's term, while it certainly leads. Otherwise 0. Does not use the network."""
        with self._mutex():
            return int(lib.tenure_elector_term(self._handle))

    @property
    def is_leader(self) -> bool:
        return self.term != 0

    @property
    def leader(self) -> Leader | None:
        """The leader that it has last heard of. Use it to redirect clients, and is_leader to decide whether to act."""
        with self._mutex():
            if self._handle is None:
                return None
            return leader_of(_c.make(lib.tenure_leader_free, lib.tenure_elector_leader, self._handle))

    def remaining(self) -> float:
        """Guard.remaining() of this process's term. 0 unless is_leader."""
        with self._mutex():
            return int(lib.tenure_elector_remaining_ms(self._handle)) / 1000

    def extend(self, at_least: Duration = 0) -> None:
        """Guard.extend() for this process's term. Raises FailedPrecondition between terms."""
        with self._mutex():
            if self._handle is None:
                raise errors.FailedPrecondition(f"{self._title} is closed", ownership_lost=True)
            _c.call(lib.tenure_elector_extend, self._handle, _c.milliseconds(at_least))

    stop = _worker.Worker.close
    stop_async = _worker.Worker.close_async

    def step_down(self, stay_out: Duration = 0) -> None:
        """Ends this process's term or campaign, and returns at once. It campaigns again after `stay_out`."""
        with self._mutex():
            if not self._closing:
                lib.tenure_elector_step_down(self._handle, _c.milliseconds(stay_out))

    def _begin_to_close(self) -> None:
        with self._mutex():
            self.step_down(None)
            self._closing = True

    def _end(self) -> None:
        with self._leading:  # unlike the wait in C, Ctrl-C ends this one
            pass
        with self._freeing:
            with self._mutex():
                handle, self._handle = self._handle, None
            if handle is not None:
                handle.free()

    def _run_lead(self, lead: _c.Function, term: Guard, into: int) -> int:
        """Returns a code for C."""
        jobs = PoolJobs(self._coordinator)
        run = self._until_lost(lead, jobs) if _worker.is_async(lead) else lead
        try:
            with self._busy():
                failure = self._run(run, term, under=term)
                while threads := jobs.unfinished():  # no cancellation ends them
                    self._await_jobs(threads)
            return _worker.code_for_c(failure, into)
        finally:
            term._give_back()

    def _await_jobs(self, jobs: list[Future[Any]]) -> None:
        _pool_jobs.wait(jobs, f"{self._title} cannot hand over its term")

    def _report(self, error: errors.Error) -> None:
        super()._report(error)
        self._look_for_failure()

    def _spans(self, timeout: Duration) -> Iterator[Duration]:
        """Without `on_error`, no callback tells of a failure. So a wait looks for one each second."""
        deadline_s = time.monotonic() + _c.milliseconds(timeout) / 1000
        while (left_s := deadline_s - time.monotonic()) > 0:
            self._look_for_failure()
            yield min(left_s, 1)
        self._look_for_failure()
        yield 0

    def _look_for_failure(self) -> None:
        try:
            with self._mutex():
                if self._handle is not None:
                    _c.call(lib.tenure_elector_check, self._handle)
        except errors.Error as failure:
            if self._closing and isinstance(failure, errors.Cancelled):
                return  # the coordinator's close() has cancelled the waits, which is no failure of the elector
            self._failure = failure
            self._ended.set()


def _lead(context: int, term: int, error: int) -> int:
    elector = _worker.running.get(context)
    if not isinstance(elector, Elector) or elector._lead is None:
        return 0
    with elector._leading:
        return elector._run_lead(elector._lead, Guard(term), error)


def _on_start(context: int, term: int, error: int) -> int:
    """The library always calls _on_stop() next, on the same thread."""
    elector = _worker.running.get(context)
    if not isinstance(elector, Elector):
        return 0
    elector._until_stopped.enter_context(elector._leading)
    elector._until_stopped.enter_context(elector._busy())
    guard = elector._started = Guard(term)
    elector._until_stopped.callback(guard._give_back)
    # Each callback is a new thread for Python (https://docs.python.org/3/library/ctypes.html#callback-functions).
    try:
        elector._thread = elector._until_stopped.enter_context(contextlib.closing(CallThread()))
    except RuntimeError:  # no thread can be started
        elector._thread = None
    if elector._on_start is None:
        return 0
    start = elector._on_start
    if _worker.is_async(start):
        start = _collecting_jobs(start, elector)
    return _worker.code_for_c(elector._run(start, guard, under=guard, thread=elector._thread), error)


def _collecting_jobs(on_start: Callable[[Guard], Any], elector: Elector) -> Callable[[Guard], object]:
    """`on_stop` typically cancels the task that `on_start` has begun. The term then lasts until its threads end."""
    jobs = PoolJobs(elector._coordinator)

    async def start(guard: Guard) -> None:
        jobs.__enter__()
        await on_start(guard)

    elector._until_stopped.callback(lambda: elector._await_jobs(jobs.given_up()))
    elector._until_stopped.callback(jobs.__exit__)
    return start


def _on_stop(context: int, error: int) -> int:
    elector = _worker.running.get(context)
    if not isinstance(elector, Elector):
        return 0
    with contextlib.closing(elector._until_stopped):
        if elector._on_stop is None:
            return 0
        return _worker.code_for_c(elector._run(elector._on_stop, under=elector._started, thread=elector._thread), error)


def _on_leader(context: int, leader: int | None) -> None:
    elector = _worker.running.get(context)
    if isinstance(elector, Elector) and elector._on_leader is not None:
        elector._run(elector._on_leader, leader_of(leader))


_LEAD, _ON_LEADER = _c.Lead(_lead), _c.Notify(_on_leader)
_ON_START, _ON_STOP = _c.Lead(_on_start), _c.OnStop(_on_stop)
