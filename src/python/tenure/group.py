from __future__ import annotations

import _thread
import concurrent.futures
import contextlib
import ctypes
import os
import threading
from concurrent.futures import Future
from typing import Callable

from . import _c, _pool_jobs, _worker, errors
from ._c import Duration, Text, lib
from ._call_thread import on_new_thread
from ._log import log
from ._pool_jobs import PoolJobs
from ._waker import PacedSignal, Waker
from .guard import Guard
from .signal import Signal, address_of

_UNPACED_PARTITIONS_MAX = 128  # so many threads may wake together (_waker.py)
_STARTING_THREADS_MAX = 16


class Partition(Guard):
    """The ownership of one partition. `number` is from 0 to `partitions` - 1."""

    def __init__(self, guard: int, number: int, waker: Waker | None) -> None:
        super().__init__(guard)
        self.number = number
        self._waker = waker

    def _follow(self, signal: object) -> Signal:
        if self._waker is None:
            return super()._follow(signal)
        return PacedSignal(signal, self._waker, self._on_seen_invalid)

    def _end(self, failure: errors.Error | None) -> None:
        """Frees the guard, which this object owns."""
        guard, error = self._guard, _c.Handle(lib.tenure_error_free)
        try:
            self._give_back()
            _worker.code_for_c(failure, error.output())
        finally:
            lib.tenure_partition_end(guard, error)


def partition_of(key: Text, partitions: int) -> int:
    """The partition of `key`. It is the same in every language and every release."""
    number = ctypes.c_uint32()
    _c.call(lib.tenure_partition_of, _c.slice_of(key), _c.uint32(partitions, "partitions"), ctypes.byref(number))
    return number.value


class WorkGroup(_worker.Worker):
    """From Coordinator.work_group(). It is a member from its creation until close().

    An error that makes it leave, such as another number of partitions, goes to `on_error`, and wait() raises it.
    """

    def __init__(self, coordinator: _c.Handle, group: Text, work: Callable[[Partition], object], *, partitions: int,
                 weight: int, partitions_max: int, id: Text, value: Text, ttl: Duration, drain_timeout: Duration,
                 restart_delay: Duration, hold_limit: Duration, grace: Duration,
                 on_error: Callable[[errors.Error], object] | None) -> None:
        super().__init__(coordinator, f"the work group {group!r}", [work], drain_timeout, hold_limit, on_error)
        self._function = work
        self._leave = Signal()
        self._has_left = False
        self._ends: dict[Partition, Future[None]] = {}  # of the work that has not ended
        self._tasks: set[Future[None]] = set()  # the coroutines of that work, if it is async
        is_async = _worker.is_async(work)
        options = _c.options(
            _c.GroupOptions, partitions=_c.uint32(partitions, "partitions"), weight=_c.uint32(weight, "weight"),
            partitions_max=_c.uint32(partitions_max, "partitions_max"), id=_c.slice_of(id), value=_c.slice_of(value),
            ttl_ms=_c.milliseconds(ttl), drain_timeout_ms=_c.milliseconds(drain_timeout),
            restart_delay_ms=_c.milliseconds(restart_delay), cancel=address_of(self._leave),
            on_start=_START, on_error=self._error_callback(), context=self._context, hold_limit_ms=self._hold_limit_ms,
            grace_ms=_c.milliseconds(grace))
        thread = threading.Thread(target=self._be_member, args=(coordinator, _c.slice_of(group), options), daemon=True)
        self._starting = threading.Semaphore(_STARTING_THREADS_MAX)
        is_large = min(partitions, partitions_max) > _UNPACED_PARTITIONS_MAX
        self._waker = Waker() if is_large and not is_async else None
        _worker.running[self._context] = self
        try:
            thread.start()
        except RuntimeError:
            del _worker.running[self._context]
            self._close_waker()
            raise
        if is_async:
            self._close_with_loop()

    def _be_member(self, coordinator: _c.Handle, name: _c.Slice, options: _c.GroupOptions) -> None:
        try:
            with contextlib.ExitStack() as afterwards:
                afterwards.callback(self._close_waker)
                afterwards.callback(self._await_work)
                _c.call(lib.tenure_group_run, coordinator, name, ctypes.byref(options))
        except errors.Error as failure:
            self._failure = failure
            self._report(failure)
        finally:
            self._ended.set()

    def _close_waker(self) -> None:
        if self._waker is not None:
            self._waker.close()

    def _start(self, partition: Partition) -> None:
        """The library calls it for one partition after another.

        Threads of the library, one for each partition, would all compete for the GIL at once (_waker.py).
        """
        self._calls.add(partition)
        self._ends[partition] = Future()
        if _worker.is_async(self._function):
            self._start_task(partition)
        else:
            self._start_thread(partition)

    def _start_thread(self, partition: Partition) -> None:
        def work() -> None:
            failure = self._run_here(self._function, [partition], partition)
            if self._pid != os.getpid():  # the function has forked
                return
            if failure is not None and self._is_on_error_cut_off():
                self._report(failure)
            self._end_work(partition, failure)

        def refuse(refusal: RuntimeError) -> None:
            self._end_work(partition, errors.ResourceExhausted(
                f"partition {partition.number} got no thread ({refusal}): raise the limit of threads, lower "
                "partitions_max, or make `work` an `async def`"))

        def start() -> None:
            try:
                on_new_thread(work)
            except RuntimeError as refusal:
                refuse(refusal)
            finally:
                self._starting.release()

        # Thread.start() waits until the new thread has got the GIL, which takes long if other partitions compute. So
        # short-lived threads, whose own start waits for nothing, make several of these calls at once.
        self._starting.acquire()
        try:
            _thread.start_new_thread(start, ())
        except RuntimeError as refusal:
            self._starting.release()
            refuse(refusal)

    def _start_task(self, partition: Partition) -> None:
        assert self._loop is not None
        loop = self._loop
        if self._loop_ends():
            self._end_work(partition, None)
            return
        jobs = PoolJobs(self._coordinator)
        run = self._until_lost(self._function, jobs)
        task = self._submit(loop, lambda: run(partition), partition)
        self._tasks.add(task)

        def warn_of_jobs(_: object) -> None:
            if threads := jobs.unfinished():
                _pool_jobs.warn_later(threads, f"{self._title} cannot hand over partition {partition.number}", loop)

        def end_after_jobs(_: object) -> None:
            if threads := jobs.unfinished():  # no cancellation ends them
                threads[0].add_done_callback(end_after_jobs)
                return
            self._tasks.discard(task)
            thrown = None if task.cancelled() else task.exception()
            if isinstance(thrown, errors.Error) and self._is_on_error_cut_off():
                log.warning("%s: %r", self._title, thrown)  # _report() would block the event loop
            self._end_work(partition, None if thrown is None else self._failure_of(thrown, partition))

        task.add_done_callback(warn_of_jobs)
        task.add_done_callback(end_after_jobs)

    def _is_on_error_cut_off(self) -> bool:
        """Once the member has left, the library no longer passes the failures of its work to `on_error`."""
        return self._has_left and self._on_error is not None

    def _end_work(self, partition: Partition, failure: errors.Error | None) -> None:
        try:
            partition._end(failure)
        finally:
            self._calls.discard(partition)
            self._ends.pop(partition).set_result(None)

    def _await_work(self) -> None:
        """Call it when the member has left. The partitions of the remaining work are invalid then."""
        self._has_left = True
        while concurrent.futures.wait(self._ends.copy().values(), 1).not_done:
            if self._closing and self._loop is not None and not self._loop.is_running():
                for task in self._tasks.copy():
                    task.cancel()

    def _begin_to_close(self) -> None:
        self._closing = True
        self._leave.set()

    def _end(self) -> None:
        self._ended.wait()


def _start(context: int, number: int, partition: int) -> None:
    group = _worker.running.get(context)
    if isinstance(group, WorkGroup):
        group._start(Partition(partition, number, group._waker))
    else:
        lib.tenure_partition_end(partition, None)


_START = _c.StartWork(_start)
