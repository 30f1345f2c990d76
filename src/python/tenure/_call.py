from __future__ import annotations

from typing import Iterable

from . import _c
from ._c import lib
from .signal import wait_for, wait_for_async


class Call(_c.Handle):
    """A call of the library that is under way. free() or the end of `with` cancels it, and releases its result."""

    def __init__(self) -> None:
        super().__init__(lib.tenure_call_free)

    def start(self, function: _c.Function, *arguments: object) -> Call:
        _c.call(function, *arguments, self.output())
        return self

    def __enter__(self) -> Call:
        return self

    def __exit__(self, *exception: object) -> None:
        self.free()

    def wait(self, spans_ms: Iterable[int] = (_c.FOREVER,)) -> Call:
        """Raises the call's error. A generator of spans can act between them."""
        for span_ms in spans_ms:
            if wait_for(lib.tenure_call_done(self), span_ms):
                break
        _c.call(lib.tenure_call_check, self)
        return self

    async def wait_async(self, spans_ms: Iterable[int] = (_c.FOREVER,)) -> Call:
        for span_ms in spans_ms:
            if await wait_for_async(lib.tenure_call_done(self), span_ms):
                break
        _c.call(lib.tenure_call_check, self)
        return self
