"""Wakes the threads of a blocking work group a few at a time.

A thread that waits for the GIL wakes every 5 ms. Thousands of such threads leave no CPU time to the GIL's holder, or to
the renewal of the lease. That would happen when the signals of all partitions fire together, as at close(), and when
their timeouts pass while the GIL is busy. So these threads sleep on a lock without a timeout, and the Waker wakes the
next one only when an earlier one has got the GIL. That adds a delay when the GIL is busy, so small groups have
no Waker.
"""
from __future__ import annotations

import contextlib
import functools
import heapq
import itertools
import os
import select
import threading
import time
from typing import Callable

from . import _c, errors
from ._c import Duration, lib
from ._call_thread import on_new_thread
from ._signal_queue import SignalQueue
from .signal import Signal, longest_block_ms

_WAKING_THREADS_MAX = 16
_POLL_MAX_S = 3600
# Debian's mypy has no declarations of these.
_eventfd, _eventfd_read, _eventfd_write = (getattr(os, name) for name in ("eventfd", "eventfd_read", "eventfd_write"))


class Waker:
    """It has a thread of its own until close()."""

    def __init__(self) -> None:
        self._pid = os.getpid()
        self._waking = threading.Semaphore(_WAKING_THREADS_MAX)
        self._numbers = itertools.count()
        self._mutex = threading.Lock()  # guards the fields below
        self._queue = SignalQueue()
        self._alarms: dict[int, threading.Lock] = {}  # by the number of each sleep
        self._deadlines: list[tuple[float, int]] = []  # a heap of times and numbers; some sleeps may have ended
        self._is_closed = False
        try:
            self._changed = _eventfd(0)  # readable after close(), or after a new earliest deadline
        except OSError as failure:
            raise errors.ResourceExhausted(f"{failure}: raise the limit of open files (ulimit -n)") from None
        try:
            on_new_thread(self._serve)
        except RuntimeError:
            os.close(self._changed)
            raise

    def sleep(self, signal: _c.Handle, deadline_s: float) -> None:
        """Returns soon after the signal or the deadline. It returns early if the caller has to wait by itself.

        That is so after close(), in a child of fork(), and on a thread that must run signal handlers or greenlets.
        """
        if self._pid != os.getpid() or longest_block_ms() != _c.FOREVER:
            return
        number, alarm = next(self._numbers), threading.Lock()
        alarm.acquire()
        with contextlib.ExitStack() as undo:
            with self._mutex:
                if self._is_closed:
                    return
                self._queue.watch(signal, functools.partial(self._wake, number), undo)
                self._alarms[number] = alarm
                self._add_deadline(deadline_s, number)
            alarm.acquire()
            self._waking.release()

    def close(self) -> None:
        with self._mutex:
            self._is_closed = True
            _eventfd_write(self._changed, 1)

    def _add_deadline(self, deadline_s: float, number: int) -> None:
        if len(self._deadlines) > 2 * len(self._alarms):
            self._deadlines = sorted(each for each in self._deadlines if each[1] in self._alarms)
        heapq.heappush(self._deadlines, (deadline_s, number))
        if self._deadlines[0][1] == number:
            _eventfd_write(self._changed, 1)

    def _wake(self, number: int) -> None:
        with self._mutex:
            alarm = self._alarms.pop(number, None)
        if alarm is not None:
            self._waking.acquire()
            alarm.release()

    def _serve(self) -> None:
        readable = select.poll()
        for descriptor in self._queue.descriptor, self._changed:
            readable.register(descriptor, select.POLLIN)
        while not self._is_closed:
            if self._changed in dict(readable.poll(1000 * self._time_to_deadline_s())):
                _eventfd_read(self._changed)
            self._queue.wake()
            for number in self._pop_due():
                self._wake(number)
        with self._mutex:  # close() has finished its write
            os.close(self._changed)
            del self._queue  # frees its descriptor, although the program may keep the group
        for number in list(self._alarms):
            self._wake(number)

    def _time_to_deadline_s(self) -> float:
        with self._mutex:
            left_s = self._deadlines[0][0] - time.monotonic() if self._deadlines else _POLL_MAX_S
        return min(max(left_s, 0), _POLL_MAX_S)

    def _pop_due(self) -> list[int]:
        due, now_s = [], time.monotonic()
        with self._mutex:
            while self._deadlines and self._deadlines[0][0] <= now_s:
                due.append(heapq.heappop(self._deadlines)[1])
        return due


class PacedSignal(Signal):
    """A signal whose blocking waits go through a Waker."""

    def __init__(self, signal: object, waker: Waker, on_seen: Callable[[], object]) -> None:
        self._handle, self._on_seen = _c.make(lib.tenure_signal_free, lib.tenure_signal_copy, signal), on_seen
        self._waker = waker

    def wait(self, timeout: Duration = None) -> bool:
        timeout_ms = _c.milliseconds(timeout)
        deadline_s = time.monotonic() + timeout_ms / 1000
        if timeout_ms > 0:
            self._waker.sleep(self._handle, deadline_s)
        return super().wait(max(deadline_s - time.monotonic(), 0))
