from __future__ import annotations

import ctypes

from . import _c
from ._c import Duration, Text, lib
from ._call import Call
from .guard import Guard


class _GuardOf:
    """An argument for C. It is NULL once the collector has freed the attempt."""

    def __init__(self, attempt: _c.Handle) -> None:
        self._attempt = attempt

    @property
    def _as_parameter_(self) -> ctypes.c_void_p:
        return ctypes.c_void_p(lib.tenure_attempt_guard(self._attempt))


class Attempt(Guard):
    """The right to carry out an operation.

    key: The operation's key. Record it with your write, because the operation runs again if its process dies.
    number: 1 for the first attempt at this key, 2 for the second, and so on.
    recovery_point: The last checkpoint of an earlier attempt, or "".
    """

    def __init__(self, attempt: _c.Handle, key: str) -> None:
        super().__init__(_GuardOf(attempt))
        self._handle = attempt
        self.key = key
        self.number: int = lib.tenure_attempt_number(attempt)
        self.recovery_point: str = lib.tenure_attempt_recovery_point(attempt).text()

    def checkpoint(self, point: Text, timeout: Duration = 5) -> None:
        """Stores the progress for a process that may take over. Raises Aborted if one has."""
        with self._checkpoint(point, timeout) as call:
            call.wait()

    async def checkpoint_async(self, point: Text, timeout: Duration = 5) -> None:
        with self._checkpoint(point, timeout) as call:
            await call.wait_async()

    def _checkpoint(self, point: Text, timeout: Duration) -> Call:
        return Call().start(lib.tenure_checkpoint_start, self._handle, _c.slice_of(point), _c.milliseconds(timeout))
