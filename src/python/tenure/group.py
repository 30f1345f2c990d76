from __future__ import annotations

import concurrent.futures
import contextlib
import ctypes
import threading
from concurrent.futures import Future
from typing import Callable

from . import _c, _pool_jobs, _worker, errors
from ._c import Duration, Text, lib
from ._log import log
from ._pool_jobs import PoolJobs
from .guard import Guard
from .signal import Signal, address_of


class Partition(Guard):
    """The ownership of one partition. `number` is from 0 to `partitions` - 1."""

    def __init__(self, guard: int, number: int) -> None:
        super().__init__(guard)
        self.number = number

    def _end(self, failure: errors.Error | None) -> None:
        """Frees the guard of async work, which this object owns."""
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
        # The async work that has not ended, each with the Future of its end.
        self._tasks: dict[Future[None], Future[None]] = {}
        is_async = _worker.is_async(work)
        options = _c.options(
            _c.GroupOptions, partitions=_c.uint32(partitions, "partitions"), weight=_c.uint32(weight, "weight"),
            partitions_max=_c.uint32(partitions_max, "partitions_max"), id=_c.slice_of(id), value=_c.slice_of(value),
            ttl_ms=_c.milliseconds(ttl), drain_timeout_ms=_c.milliseconds(drain_timeout),
            restart_delay_ms=_c.milliseconds(restart_delay), cancel=address_of(self._leave),
            work=_c.Work(0) if is_async else _WORK, on_start=_START_TASK if is_async else _c.StartWork(0),
            on_error=self._error_callback(), context=self._context, hold_limit_ms=self._hold_limit_ms,
            grace_ms=_c.milliseconds(grace))
        thread = threading.Thread(target=self._be_member, args=(coordinator, _c.slice_of(group), options), daemon=True)
        _worker.running[self._context] = self
        try:
            thread.start()
        except RuntimeError:
            del _worker.running[self._context]
            raise
        if is_async:
            self._close_with_loop()

    def _be_member(self, coordinator: _c.Handle, name: _c.Slice, options: _c.GroupOptions) -> None:
        try:
            with contextlib.ExitStack() as afterwards:
                afterwards.callback(self._await_tasks)
                _c.call(lib.tenure_group_run, coordinator, name, ctypes.byref(options))
        except errors.Error as failure:
            self._failure = failure
            self._report(failure)
        finally:
            self._ended.set()

    def _start_task(self, partition: Partition) -> None:
        assert self._loop is not None
        loop = self._loop
        if self._loop_ends():
            partition._end(None)
            return
        jobs = PoolJobs(self._coordinator)
        run = self._until_lost(self._function, jobs)
        self._calls.add(partition)
        task = self._submit(loop, lambda: run(partition), partition)
        self._tasks[task] = Future()

        def end() -> None:
            thrown = None if task.cancelled() else task.exception()
            if isinstance(thrown, errors.Error) and self._has_left and self._on_error is not None:
                log.warning("%s: %r", self._title, thrown)  # the library calls `on_error` no more
            try:
                partition._end(None if thrown is None else self._failure_of(thrown, partition))
            finally:
                self._calls.discard(partition)
                self._tasks.pop(task).set_result(None)

        def end_after_jobs(_: object) -> None:
            if threads := jobs.unfinished():  # no cancellation ends them
                threads[0].add_done_callback(end_after_jobs)
            else:
                end()

        def warn_of_jobs(_: object) -> None:
            if threads := jobs.unfinished():
                _pool_jobs.warn_later(threads, self._notice_of_jobs(partition), loop)

        task.add_done_callback(warn_of_jobs)
        task.add_done_callback(end_after_jobs)

    def _notice_of_jobs(self, guard: Guard) -> str:
        assert isinstance(guard, Partition)
        return f"{self._title} cannot hand over partition {guard.number}"

    def _await_tasks(self) -> None:
        """Call it when the member has left. The partitions of the remaining tasks are invalid then."""
        self._has_left = True
        while concurrent.futures.wait(self._tasks.copy().values(), 1).not_done:
            if self._closing and self._loop is not None and not self._loop.is_running():
                for task in self._tasks.copy():
                    task.cancel()

    def _begin_to_close(self) -> None:
        self._closing = True
        self._leave.set()

    def _end(self) -> None:
        self._ended.wait()


def _work(context: int, number: int, partition: int, error: int) -> int:
    group = _worker.running.get(context)
    return group._work(group._function, Partition(partition, number), error) if isinstance(group, WorkGroup) else 0


def _start_task(context: int, number: int, partition: int) -> None:
    group = _worker.running.get(context)
    if isinstance(group, WorkGroup):
        group._start_task(Partition(partition, number))
    else:
        lib.tenure_partition_end(partition, None)


_WORK = _c.Work(_work)
_START_TASK = _c.StartWork(_start_task)
