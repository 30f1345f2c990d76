from __future__ import annotations

import ctypes
import typing
from typing import Callable

from . import _c, _own_holds, errors
from ._c import Duration, lib
from .signal import Signal


class Guard:
    """What this process holds: a lock, a term, a partition or an attempt. No method uses the network.

    token: The fencing token. Send it with every read and write, and let the receiver refuse lower ones.
    fence: The number to send instead under a shared lock. For other guards it is the token.
    """

    def __init__(self, guard: object, on_seen_invalid: Callable[[], object] = _own_holds.note_seen_invalid) -> None:
        self.token: int = lib.tenure_guard_token(guard)
        self.fence: int = lib.tenure_guard_fence(guard)
        self._guard = guard  # None when the library has taken it back
        self._on_seen_invalid = on_seen_invalid
        self._signals: dict[str, Signal] = {}
        self._mutex = _c.Mutex()

    def check(self) -> None:
        """Raises an Error that says why, unless this process certainly holds the guard."""
        self._call(lib.tenure_guard_check)

    def extend(self, at_least: Duration = 0) -> None:
        """Says that the work makes progress: its `hold_limit` begins again. Raises like check(), so a late call fails.

        at_least: Replaces a shorter limit until the next call. Pass it before a long step.
        """
        self._call(lib.tenure_guard_extend, _c.milliseconds(at_least))

    def remaining(self) -> float:
        """For how many seconds it stays valid without another renewal of the lease, and without extend()."""
        with self._mutex():
            remaining_ms = int(lib.tenure_guard_remaining_ms(self._guard))
        self._tell(is_valid=remaining_ms > 0)
        return remaining_ms / 1000

    @property
    def valid(self) -> bool:
        """True while this process certainly holds the guard, also right after a pause of the process."""
        with self._mutex():
            return self._tell(is_valid=not lib.tenure_guard_check(self._guard, None))

    @property
    def lost(self) -> Signal:
        """Is set when the guard is lost, but not when you release it."""
        return self._signal("lost")

    @property
    def stop(self) -> Signal:
        """Is set when the work should end. A term or a partition may still be valid then."""
        return self._signal("stop")

    def await_stop(self, timeout: Duration = None) -> bool:
        """Sleeps between two rounds of work, for `timeout` at most. Returns True if the work should end."""
        return not self.valid or self.stop.wait(timeout) or not self.valid

    async def await_stop_async(self, timeout: Duration = None) -> bool:
        return not self.valid or await self.stop.wait_async(timeout) or not self.valid

    def _tell(self, is_valid: bool) -> bool:
        """Every answer about the guard's validity passes through here on its way to the program."""
        if not is_valid:
            self._on_seen_invalid()
        return is_valid

    def _call(self, function: _c.Function, *arguments: object) -> None:
        """Calls a function that fails if the guard is invalid."""
        try:
            with self._mutex():
                _c.call(function, self._get(), *arguments)
        except errors.Error:
            self._tell(is_valid=False)
            raise

    def _get(self) -> object:
        if self._guard is None:
            raise errors.FailedPrecondition("the function that got this guard has ended", ownership_lost=True)
        return self._guard

    def _address(self) -> int:
        """Never NULL, which the library takes for no guard at all."""
        address = ctypes.cast(typing.cast(ctypes.c_void_p, self._get()), ctypes.c_void_p).value
        if address is None:
            raise errors.FailedPrecondition("this guard is released", ownership_lost=True)
        return address

    def _signal(self, name: str) -> Signal:
        with self._mutex():
            if name not in self._signals:
                self._signals[name] = self._follow(getattr(lib, f"tenure_guard_{name}")(self._guard))
            return self._signals[name]

    def _follow(self, signal: object) -> Signal:
        return Signal._following(signal, self._on_seen_invalid)

    def _give_back(self) -> None:
        """Ends the use of a borrowed guard. Its signals stay."""
        with self._mutex():
            try:
                self._signal("lost")
                self._signal("stop")
            finally:
                self._guard = None
