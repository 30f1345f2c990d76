from __future__ import annotations

import threading
import time

from .._log import log

_WARNINGS_MAX = 10  # in each period
_PERIOD_S = 60


class WarningLog:
    """Warns of requests, but of only a few in each period, and of each route only once. Thread-safe."""

    def __init__(self) -> None:
        self._mutex = threading.Lock()
        self._warned_of: set[str] = set()
        self._period_ends_s = 0.0

    def warn(self, method: str, path: str, finding: str) -> None:
        request = f"{method} {path}"[:200]
        with self._mutex:
            now_s = time.monotonic()
            if now_s >= self._period_ends_s:
                self._warned_of.clear()
                self._period_ends_s = now_s + _PERIOD_S
            if request in self._warned_of or len(self._warned_of) == _WARNINGS_MAX:
                return
            self._warned_of.add(request)
        log.warning("%r %s", request, finding)
