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
    """Wakes the tasks of one event loop when their C signals fire, through one descriptor. It ends with its loop."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        descriptor = ctypes.c_int()
        self._handle = _c.make(lib.tenure_signal_queue_free, lib.tenure_signal_queue_new, ctypes.byref(descriptor))
        self._tags = itertools.count(1)
        self._wakers: dict[int, Callable[[], object]] = {}
        # The loop would keep the variables of the first task that waits.
        contextvars.Context().run(loop.add_reader, descriptor.value, self._wake)

    def watch(self, signal: object, wake: Callable[[], object], undo: contextlib.ExitStack) -> None:
        """Calls `wake` on the loop when the signal fires, unless `undo` has ended."""
        own = _c.make(lib.tenure_signal_free, lib.tenure_signal_copy, signal)
        undo.callback(own.free)
        tag = next(self._tags)
        undo.callback(lambda: self._wakers.pop(tag, None))
        self._wakers[tag] = wake
        _c.call(lib.tenure_signal_queue_watch, self._handle, own, tag)

    def _wake(self) -> None:
        while tag := lib.tenure_signal_queue_pop(self._handle):
            if wake := self._wakers.get(tag):
                wake()


# By the ids of the process and the loop. The loop's reader keeps its queue alive.
_queues: weakref.WeakValueDictionary[tuple[int, int], SignalQueue] = weakref.WeakValueDictionary()


def queue_of(loop: asyncio.AbstractEventLoop) -> SignalQueue:
    """Raises ResourceExhausted if the loop has none yet, and no descriptor can be opened."""
    key = os.getpid(), id(loop)
    return _queues.get(key) or _queues.setdefault(key, SignalQueue(loop))
