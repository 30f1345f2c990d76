from __future__ import annotations

import ctypes
import hashlib
import itertools

from . import _c
from ._c import Duration, Text, lib
from ._call import Call
from .guard import Guard


def unique_key(scope: str, key: str) -> str:
    """Attempt.unique_key of that scope and key, for an operation that gets no Attempt."""
    return hashlib.sha256(f"{scope}\0{key}".encode()).hexdigest()[:32]


class _Argument(map):  # type: ignore[type-arg]
    """An argument for C that each call computes anew.

    It runs no bytecode, because ctypes would turn the exception of a signal's handler into an ArgumentError.
    """

    _as_parameter_ = property(next)


class Attempt(Guard):
    """The right to carry out an operation.

    key: As the caller has chosen it. Other scopes can have the same key.
    unique_key: A digest of the scope and the key. Record it with your write, or pass it on to another service, because
        the operation runs again if its process dies.
    number: 1 for the first attempt at this key, 2 for the second, and so on.
    recovery_point: The last checkpoint of an earlier attempt, or "".
    """

    def __init__(self, attempt: _c.Handle, key: str) -> None:
        guards = map(lib.tenure_attempt_guard, itertools.repeat(attempt))  # NULL once the collector has freed it
        super().__init__(_Argument(ctypes.c_void_p, guards))
        self._handle = attempt
        self.key = key
        self.unique_key: str = lib.tenure_attempt_unique_key(attempt).text()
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
