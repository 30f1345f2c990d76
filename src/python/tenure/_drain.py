"""Closes the electors and work groups of coordinators that are about to be closed themselves.

A function of such a worker may be waiting for a lock, and only the cancellation of its coordinator's waits ends that
wait. But the function may also need a lock for its last write. So the waits are cancelled only when every worker that
still runs has passed its drain timeout, after which its guards are invalid anyway.
"""
from __future__ import annotations

import concurrent.futures
import contextlib
import os
import threading
import time
from typing import Collection

from . import _c, _worker
from ._c import lib
from ._call_thread import on_new_thread
from ._log import log
from ._worker import Worker

_LOOK_INTERVAL_S = 0.01
_EXIT_PATIENCE_S = 1
_LOG_PATIENCE_S = 1


class _Drain:
    """Tells all workers to stop, so that they drain at the same time."""

    def __init__(self, workers: Collection[Worker]) -> None:
        self._workers = workers
        for worker in workers:
            worker._begin_to_close()
        self._began_s = time.monotonic()
        self._has_cancelled = False

    def time_left_s(self, worker: Worker) -> float:
        """It is negative after the worker's drain timeout."""
        return self._began_s + worker._drain_timeout_ms / 1000 - time.monotonic()

    def cancel_waits_if_overdue(self) -> None:
        busy = [each for each in self._workers if each._calls]
        if self._has_cancelled or not busy or any(self.time_left_s(each) > 0 for each in busy):
            return
        self._has_cancelled = True
        for worker in busy:
            if (coordinator := worker._coordinator) is not None:
                _c.call(lib.tenure_cancel_waits, coordinator)
                log.warning("%s still runs your function after its drain_timeout, so closing the coordinator has "
                            "cancelled all waits. Let the function return when its guard's `stop` is set, or raise "
                            "drain_timeout", worker._title)


def close_all(workers: Collection[Worker]) -> None:
    """Waits for the workers' functions without a limit."""
    if not workers:
        return
    drain, has_ended = _Drain(workers), threading.Event()

    def supervise() -> None:
        while not has_ended.wait(_LOOK_INTERVAL_S):
            drain.cancel_waits_if_overdue()

    with contextlib.ExitStack() as afterwards:
        with contextlib.suppress(RuntimeError):  # no thread can be started
            supervisor = on_new_thread(supervise)
            # The process may end next, and lose the supervisor's warning. The wait has a limit, because a signal
            # handler that calls close() may have interrupted the holder of the log's lock.
            afterwards.callback(lambda: concurrent.futures.wait([supervisor], _LOG_PATIENCE_S))
        afterwards.callback(has_ended.set)
        for worker in workers:
            worker.close()


def close_at_exit() -> None:
    """Leaves a worker open if one of its functions outlasts the drain timeout, so that the process can end."""
    workers = [each for each in _worker.running.copy().values() if each._pid == os.getpid()]
    drain = _Drain(workers)
    for worker in workers:
        while worker._calls and drain.time_left_s(worker) > -_EXIT_PATIENCE_S:
            time.sleep(_LOOK_INTERVAL_S)
            drain.cancel_waits_if_overdue()
        if worker._calls:
            log.warning("%s: the process exits while your function still runs", worker._title)
        else:
            worker.close()
