"""Finds out which `with` block of a shared Lock ends (docs/internals/python.md)."""
from __future__ import annotations

import contextlib
import functools
import sys
import threading
import types
import weakref
from typing import Any, Callable

from ._hold import Hold

_latest = threading.local()
# These ask the class for __exit__.
_STACKS = (contextlib.ExitStack.enter_context.__code__, contextlib.AsyncExitStack.enter_async_context.__code__)


class Block:
    """What the call of __enter__ leaves for the __exit__ that was looked up just before it."""

    hold: Hold | None = None
    exit: weakref.ref[Any]

    def __init__(self, lock: object, frame: types.FrameType) -> None:
        self.is_statement = lock is not None
        self._place = self._place_of(lock, frame)

    @staticmethod
    def entering(lock: object, frame: types.FrameType) -> Block | None:
        """None if __enter__ is called by hand."""
        block: Block | None = vars(_latest).pop("block", None)
        return block if block and block.exit() and block._place == block._place_of(lock, frame) else None

    def attach(self, hold: Hold) -> None:
        self.hold = hold
        if self.is_statement:  # an exception can keep __exit__ from running, but the statement still drops it
            self.exit = weakref.ref(self.exit(), hold.drop)

    def detach(self) -> None:
        self.hold = None
        del self.exit

    def _place_of(self, lock: object, frame: types.FrameType) -> tuple[int, ...]:
        call = id(frame), id(frame.f_code)
        return (*call, frame.f_lineno, id(lock)) if self.is_statement else call


class Exit:
    """A descriptor for __exit__. Each lookup gives a new callable, which passes `end` a Block of its own."""

    def __init__(self, end: Callable[..., Any]) -> None:
        self._end = end

    def __get__(self, lock: object, owner: object = None) -> Callable[..., Any]:
        frame = sys._getframe(1)
        block = Block(lock, frame)
        # Unlike a bound method's object, a partial is in no traceback.
        end = functools.partial(self._end, block) if lock is None else functools.partial(self._end, block, lock)
        if lock is not None or frame.f_code in _STACKS:
            block.exit = weakref.ref(end)
            _latest.block = block
        return end
