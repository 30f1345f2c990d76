from __future__ import annotations

import asyncio
import contextlib
import ctypes
import importlib
import select
import sys
import threading
import time
from typing import Callable

from . import _c, errors
from ._c import Duration, lib
from ._signal_queue import queue_of

# Python runs the handlers of SIGINT and others on the main thread, and only between two calls into C. A wait
# without a file descriptor also looks this often.
SLICE_MS = 100


def green_library(*modules: str) -> str:
    """"gevent" or "eventlet" if it has patched one of these modules, or by default any. Otherwise ""."""
    modules = modules or ("socket", "time", "select", "threading", "thread")
    if (monkey := sys.modules.get("gevent.monkey")) and any(map(monkey.is_module_patched, modules)):
        return "gevent"
    if (patcher := sys.modules.get("eventlet.patcher")) and any(map(patcher.is_monkey_patched, modules)):
        return "eventlet"
    return ""


def longest_block_ms() -> int:
    """How long this thread may stay in C."""
    if green_library():
        return 0
    return SLICE_MS if threading.get_ident() == threading.main_thread().ident else _c.FOREVER


def wait_for(signal: object, timeout_ms: int) -> bool:
    """Blocks until a C signal has fired. A handler's exception, such as KeyboardInterrupt, ends the wait."""
    block_ms = longest_block_ms()
    deadline_ms = time.monotonic_ns() // 1_000_000 + timeout_ms
    while not lib.tenure_signal_wait(signal, min(timeout_ms, block_ms)):
        timeout_ms = deadline_ms - time.monotonic_ns() // 1_000_000
        if timeout_ms <= 0:
            return False
        if block_ms == 0:
            _run_other_greenlets(signal, min(timeout_ms, SLICE_MS) / 1000)
    return True


def _run_other_greenlets(signal: object, timeout_s: float) -> None:
    name = green_library()
    try:
        if name == "gevent":
            poll = importlib.import_module("gevent.select").poll()
            poll.register(_descriptor_of(signal), select.POLLIN)
            poll.poll(1000 * timeout_s)
        else:
            own = _copy_of(signal)  # eventlet allows one reader for each descriptor
            importlib.import_module("eventlet.green.select").select([_descriptor_of(own)], [], [], timeout_s)
    except errors.ResourceExhausted:
        sys.modules[name].sleep(timeout_s)


async def wait_for_async(signal: object, timeout_ms: int) -> bool:
    if not lib.tenure_signal_wait(signal, 0) and timeout_ms > 0:
        loop = asyncio.get_running_loop()
        over = asyncio.Event()
        with contextlib.ExitStack() as undo:
            if timeout_ms != _c.FOREVER:
                undo.callback(loop.call_later(timeout_ms / 1000, over.set).cancel)
            try:
                queue_of(loop).watch(signal, over.set, undo)
            except errors.ResourceExhausted:  # the call is under way, so this must not fail it
                while not over.is_set() and not lib.tenure_signal_wait(signal, 0):
                    await asyncio.sleep(SLICE_MS / 1000)
            else:
                await over.wait()
    return bool(lib.tenure_signal_wait(signal, 0))


def _descriptor_of(signal: object) -> int:
    descriptor = ctypes.c_int()
    _c.call(lib.tenure_signal_fd, signal, ctypes.byref(descriptor))
    return descriptor.value


def _copy_of(signal: object) -> _c.Handle:
    return _c.make(lib.tenure_signal_free, lib.tenure_signal_copy, signal)


class Signal:
    """An event that is set once, like threading.Event: a loss, or a request to stop. It can cancel any wait."""

    _on_seen: Callable[[], object] | None = None

    def __init__(self) -> None:
        self._handle = _c.make(lib.tenure_signal_free, lib.tenure_signal_new)

    @classmethod
    def _following(cls, signal: object, on_seen: Callable[[], object] | None) -> Signal:
        """`on_seen` is called when the program finds the signal set, or hands it to something that could."""
        made = cls.__new__(cls)
        made._handle, made._on_seen = _copy_of(signal), on_seen
        return made

    def set(self) -> None:
        """Sets a Signal() of your own, and ignores those of a guard. A handler of SIGTERM may call it."""
        lib.tenure_signal_fire(self._handle)

    def is_set(self) -> bool:
        return self._tell(bool(lib.tenure_signal_wait(self._handle, 0)))

    def __bool__(self) -> bool:
        """Like is_set(), so that `if guard.lost:` means what it says."""
        return self.is_set()

    def wait(self, timeout: Duration = None) -> bool:
        """Blocks until the signal is set, for `timeout` at most. Returns whether it is set."""
        return self._tell(wait_for(self._handle, _c.milliseconds(timeout)))

    async def wait_async(self, timeout: Duration = None) -> bool:
        return self._tell(await wait_for_async(self._handle, _c.milliseconds(timeout)))

    def fileno(self) -> int:
        """A descriptor for select(), which is readable once the signal is set. Do not read or close it."""
        return _descriptor_of(self._hand_out())

    def _tell(self, is_set: bool) -> bool:
        if is_set and self._on_seen is not None:
            self._on_seen()
        return is_set

    def _hand_out(self) -> _c.Handle:
        """For a use that can learn of the signal without this object."""
        if self._on_seen is not None:
            self._on_seen()
        return self._handle


def address_of(signal: Signal | None) -> int | None:
    if signal is not None and not isinstance(signal, Signal):
        raise TypeError(f"cancel must be a tenure.Signal, not {type(signal).__name__}")
    return None if signal is None else signal._hand_out().address
