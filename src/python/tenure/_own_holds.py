"""Finds out whether a request for a lock would wait for a share or a `with` block of its own caller.

The caller is a thread or greenlet, in one contextvars context, and in one job of a thread pool. A greenlet and a task
have their own contexts. Frameworks give one to each job of their pools, but the standard library's two pools do not.
"""
from __future__ import annotations

import contextvars
import sys
import threading
import types
import weakref
from typing import TYPE_CHECKING, Generic, TypeVar

from . import _c, _pool_jobs, errors

if TYPE_CHECKING:
    from ._hold import Hold

Options = TypeVar("Options", _c.LockOptions, _c.BeginOptions)

_current: contextvars.ContextVar[_Caller | None] = contextvars.ContextVar("tenure.caller")


class _Caller:
    """Only its own thread uses it."""

    def __init__(self) -> None:
        self.thread = threading.get_ident()
        self.job = _pool_job()
        self.holds: dict[bytes, list[Hold]] = {}  # by the name of the lock; some may have ended
        self.sweep_at = 16
        _current.set(None)  # or the token would keep the earlier caller alive
        self.token = _current.set(self)

    def is_current(self) -> bool:
        if self.thread != threading.get_ident() or self.job != _pool_job():
            return False
        try:
            _current.reset(self.token)  # fails in a copy of the context
        except (ValueError, RuntimeError):
            return False
        self.token = _current.set(self)
        return True


def add(hold: Hold) -> None:
    """Records the hold of a `with` block, or a share that a blocking call has got."""
    caller = _current.get(None)
    if caller is None or not caller.is_current():
        caller = _Caller()
    if len(caller.holds) >= caller.sweep_at:
        caller.holds = {name: holds for name, holds in caller.holds.items() if any(each.is_held for each in holds)}
        caller.sweep_at = 2 * len(caller.holds) + 16
    name = hold.name.read()
    caller.holds[name] = [each for each in caller.holds.get(name, ()) if each.is_held] + [hold]


def note_seen_invalid() -> None:
    """The program has found some guard invalid, such as that of its attempt, and may stop halfway for that reason.

    If the blocks around this call are invalid too, as after close(), they must then fail.
    """
    caller = _current.get(None)
    for holds in list(caller.holds.values()) if caller is not None else []:
        for hold in holds:
            if hold.is_held and hold.is_in_block and hold.loss() is not None:
                hold.note_seen_invalid()


class UnlessNested(Generic[Options]):
    """Gives the options for a request. If that would wait for its own caller, they only try, and a failure is refused.

    A try can still succeed: for a stored response, or for a second share while no writer waits.
    """

    def __init__(self, coordinator: _c.Handle, name: _c.Slice, options: Options, *, shared: bool, blocks: bool) -> None:
        self._refusal = _refusal(coordinator, name, options.wait_ms, shared, blocks)
        self._options: Options = options

    def __enter__(self) -> Options:
        if self._refusal is None:
            return self._options
        once = type(self._options).from_buffer_copy(self._options)
        once.wait_ms = 0
        return once

    def __exit__(self, kind: object, raised: object, traceback: object) -> None:
        if self._refusal is not None and isinstance(raised, errors.Aborted):
            raise self._refusal from None


def _refusal(coordinator: _c.Handle, name: _c.Slice, wait_ms: int, shared: bool, blocks: bool) -> errors.Error | None:
    """The error for a request whose wait would be for its own caller.

    That is an endless wait inside the caller's block for the lock, or a blocking wait for a lock that it shares.
    """
    caller = _current.get(None)
    if caller is None or wait_ms <= 0:
        return None
    holds = [each for each in caller.holds.get(name.read(), ()) if each.coordinator is coordinator and each.is_held]
    if not holds:
        return None
    if blocks and not shared and any(each.is_shared and not each.is_async and each.loss() is None for each in holds):
        message = f"this thread shares the lock {name.text()!r}, and would wait for itself: release it first"
    elif wait_ms == _c.FOREVER and any(each.is_in_block and each.loss() is None for each in holds):
        message = (f"this call is inside a `with` block for the lock {name.text()!r}, and would wait for itself for "
                   "ever: take each lock only once")
    else:
        return None
    if not caller.is_current():
        return None
    error = errors.FailedPrecondition(message)
    error.transient_conflict = True
    return error


def _pool_job() -> object:
    """What tells apart the jobs that this thread runs for a pool of the standard library, or None."""
    pool = sys.modules.get("multiprocessing.pool")
    frame: types.FrameType | None = sys._getframe(1)
    while frame is not None:
        if (future := _pool_jobs.job_in(frame)) is not None:
            return weakref.ref(future), future.done()  # its callbacks run there too
        if pool is not None and frame.f_code is pool.worker.__code__:
            return frame.f_locals.get("job"), frame.f_locals.get("i")
        frame = frame.f_back
    return None
