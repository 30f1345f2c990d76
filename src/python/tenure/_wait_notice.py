"""Tells the logger why a call waits, because a wait without a limit never fails."""
from __future__ import annotations

import logging
import time
import weakref
from typing import Callable

from . import _c, errors
from ._c import lib
from ._call import Call

log = logging.getLogger("tenure")

_SPAN_MS = 2500
_REPEAT_S = 60
# All waits of a coordinator share one question, and one line.
_ask_at_s: weakref.WeakKeyDictionary[_c.Handle, float] = weakref.WeakKeyDictionary()


class WaitNotice:
    """The spans for Call.wait(). Between them it asks the cluster, so it needs no thread."""

    def __init__(self, coordinator: _c.Handle, what: str, on_long_wait: Callable[[], object] = bool) -> None:
        self._coordinator, self._what, self._on_long_wait = coordinator, what, on_long_wait
        self._spans = 0
        self._question: Call | None = None

    def __iter__(self) -> WaitNotice:
        return self

    def __next__(self) -> int:
        self._spans += 1
        if self._spans == 3:
            self._on_long_wait()
        if self._question is not None and lib.tenure_signal_wait(lib.tenure_call_done(self._question), 0):
            try:
                self._question.wait()
            except errors.Error as why:
                log.warning("still waits for %s: %s", self._what, why)
                _ask_at_s[self._coordinator] = time.monotonic() + _REPEAT_S
            self._question = None
        if self._spans > 1 and self._question is None and time.monotonic() >= _ask_at_s.get(self._coordinator, 0):
            _ask_at_s[self._coordinator] = time.monotonic() + _SPAN_MS / 1000
            self._question = Call().start(lib.tenure_check_ready_start, self._coordinator, _SPAN_MS - 500)
        return _SPAN_MS
