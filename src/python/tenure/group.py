from __future__ import annotations

import ctypes
import threading
from typing import Callable

from . import _c, _worker, errors
from ._c import Duration, Text, lib
from .guard import Guard
from .signal import Signal, address_of


class Partition(Guard):
    """The ownership of one partition. `number` is from 0 to `partitions` - 1."""

    def __init__(self, guard: int, number: int) -> None:
        super().__init__(guard)
        self.number = number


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
        options = _c.options(
            _c.GroupOptions, partitions=_c.uint32(partitions, "partitions"), weight=_c.uint32(weight, "weight"),
            partitions_max=_c.uint32(partitions_max, "partitions_max"), id=_c.slice_of(id), value=_c.slice_of(value),
            ttl_ms=_c.milliseconds(ttl), drain_timeout_ms=_c.milliseconds(drain_timeout),
            restart_delay_ms=_c.milliseconds(restart_delay), cancel=address_of(self._leave), work=_WORK,
            on_error=self._error_callback(), context=self._context, hold_limit_ms=self._hold_limit_ms,
            grace_ms=_c.milliseconds(grace))
        thread = threading.Thread(target=self._be_member, args=(coordinator, _c.slice_of(group), options), daemon=True)
        _worker.running[self._context] = self
        try:
            thread.start()
        except RuntimeError:
            del _worker.running[self._context]
            raise

    def _be_member(self, coordinator: _c.Handle, name: _c.Slice, options: _c.GroupOptions) -> None:
        try:
            _c.call(lib.tenure_group_run, coordinator, name, ctypes.byref(options))
        except errors.Error as failure:
            self._failure = failure
            self._report(failure)
        finally:
            self._ended.set()

    def _begin_to_close(self) -> None:
        self._closing = True
        self._leave.set()

    def _end(self) -> None:
        self._ended.wait()


def _work(context: int, number: int, partition: int, error: int) -> int:
    group = _worker.running.get(context)
    return group._work(group._function, Partition(partition, number), error) if isinstance(group, WorkGroup) else 0


_WORK = _c.Work(_work)
