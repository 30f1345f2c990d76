"""Finds out which `with` block of a shared Lock ends.

__exit__ must release the hold of the block that ends, but it gets only the Lock. The current thread does not identify
the block, because a generator can move between threads.

Rule. Each lookup of __exit__ gives a new callable. The next call of __enter__ attaches its hold to that callable, if it
comes from the same frame and line. For ExitStack, the same frame of enter_context is enough, also if it looks __exit__
up through helpers, as in Python 3.15. All other blocks are "entered by hand", and their holds end when the last of them
does.

Argument. A `with` statement looks up __exit__ before it calls __enter__, and keeps it until the block ends
(https://docs.python.org/3/reference/compound_stmts.html#the-with-statement). So a callable ends only its own block. If
the two calls are not paired, the block counts as entered by hand, which can only delay a release.

Blocks of a shared lock that are entered by hand can overlap for ever, so their holds would pile up. Once more than 64
such blocks have ended, the Lock releases a hold whose guard has been garbage-collected. It still keeps more holds than
there are open blocks.
"""
from __future__ import annotations

import asyncio
import contextlib
import functools
import inspect
import sys
import threading
import types
import weakref
from typing import Any, Callable, TypeVar

from ._hold import Hold

Function = TypeVar("Function")

_latest = threading.local()  # its `block` is that of this thread's last lookup of __exit__
_ENTER_CONTEXT = (contextlib.ExitStack.enter_context.__code__, contextlib.AsyncExitStack.enter_async_context.__code__)


class Block:
    """What the call of __enter__ leaves for the __exit__ that was looked up just before it."""

    hold: Hold | None = None
    exit: weakref.ref[Any]

    def __init__(self, lock: object, frame: types.FrameType) -> None:
        self.is_on_stack = frame.f_code in _ENTER_CONTEXT
        self._place = self._place_of(lock, frame)

    @staticmethod
    def entering(lock: object, frame: types.FrameType) -> Block | None:
        """None if __enter__ is called by hand."""
        block: Block | None = vars(_latest).pop("block", None)
        if block is None or block.exit() is None:
            return None
        if block._place != block._place_of(lock, frame):
            return None
        return block

    def attach(self, hold: Hold) -> None:
        self.hold = hold
        if not self.is_on_stack:  # an exception can keep __exit__ from running, but a statement still drops it
            self.exit = weakref.ref(self.exit(), hold.drop)

    def detach(self) -> None:
        self.hold = None
        del self.exit

    def _place_of(self, lock: object, frame: types.FrameType) -> tuple[int, ...]:
        if self.is_on_stack:  # one call of enter_context() enters one block
            return id(frame), id(frame.f_code)
        return id(frame), id(frame.f_code), frame.f_lineno, id(lock)


class Exit:
    """A descriptor for __exit__ or __aexit__. Each lookup gives a new callable, which passes `end` its own Block."""

    def __init__(self, end: Callable[..., Any], *, is_async: bool) -> None:
        self._end = end
        self._is_async = is_async
        if is_async:
            mark_async(self)

    def __get__(self, lock: object, owner: object = None) -> Callable[..., Any]:
        block = Block(lock, _origin_of_lookup(sys._getframe(1)))
        # Unlike a bound method's object, a partial is in no traceback.
        if lock is None:
            end = functools.partial(self._end, block)
        else:
            end = functools.partial(self._end, block, lock)
        if self._is_async:
            mark_async(end)
        if lock is not None or block.is_on_stack:
            block.exit = weakref.ref(end)
            _latest.block = block
        return end


def mark_async(function: Function) -> Function:
    """Says that a plain function returns a coroutine, so that unittest.mock makes an AsyncMock for it."""
    if sys.version_info >= (3, 12):
        inspect.markcoroutinefunction(function)
    else:  # the same, as asgiref.sync.markcoroutinefunction does it for these versions
        setattr(function, "_is_coroutine", getattr(asyncio.coroutines, "_is_coroutine"))
    return function


def _origin_of_lookup(frame: types.FrameType) -> types.FrameType:
    """The frame itself, unless it is a helper through which an ExitStack looks up __exit__, as in Python 3.15."""
    caller: types.FrameType | None = frame
    while caller is not None and caller.f_globals.get("__name__") in ("contextlib", "inspect"):
        if caller.f_code in _ENTER_CONTEXT:
            return caller
        caller = caller.f_back
    return frame
