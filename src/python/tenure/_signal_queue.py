from __future__ import annotations

import asyncio
import contextlib
import contextvars
import ctypes
import itertools
import os
import weakref
from typing import Callable

from . import _c
from ._c import lib


class SignalQueue:
    """Tells of many C signals through one descriptor. Call wake() when that is readable."""

    def __init__(self) -> None:
        descriptor = ctypes.c_int()
        self._handle = _c.make(lib.tenure_signal_queue_free, lib.tenure_signal_queue_new, ctypes.byref(descriptor))
        self.descriptor = descriptor.value
        self._tags = itertools.count(1)
        self._wakers: dict[int, Callable[[], object]] = {}

    def watch(self, signal: object, wake: Callable[[], object], undo: contextlib.ExitStack) -> None:
        """Has wake() call `wake` once the signal has fired, unless `undo` has ended."""
        own = _c.make(lib.tenure_signal_free, lib.tenure_signal_copy, signal)
        undo.callback(own.free)
        tag = next(self._tags)
        undo.callback(lambda: self._wakers.pop(tag, None))
        self._wakers[tag] = wake
        _c.call(lib.tenure_signal_queue_watch, self._handle, own, tag)

    def wake(self) -> None:
        while tag := lib.tenure_signal_queue_pop(self._handle):
            if wake := self._wakers.get(tag):
                wake()


# By the ids of the process and the loop. The loop's reader keeps its queue alive.
_queues: weakref.WeakValueDictionary[tuple[int, int], SignalQueue] = weakref.WeakValueDictionary()


def queue_of(loop: asyncio.AbstractEventLoop) -> SignalQueue:
    """The queue that wakes the tasks of `loop`. Raises ResourceExhausted if a new one can open no descriptor."""
    key = os.getpid(), id(loop)
    if (queue := _queues.get(key)) is None:
        queue = SignalQueue()
        # The loop would keep the variables of the first task that waits.
        contextvars.Context().run(loop.add_reader, queue.descriptor, queue.wake)
        _queues[key] = queue
    return queue
