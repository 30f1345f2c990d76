"""Finds the jobs that thread pools run. A coroutine that is cancelled stops waiting for its job, which goes on."""
from __future__ import annotations

import asyncio
import gc
import itertools
import sys
import threading
import time
import types
from typing import Container

from ._execution import Execution
from ._wait_notice import log

_POOLS = ("concurrent.futures.", "anyio.")
_IDLE = ("threading", "queue")


def may_outlive(raised: BaseException | None) -> bool:
    """Whether the exception may stem from a cancellation, as that of a timeout or of a group of tasks does."""
    while raised is not None and not (isinstance(raised, (asyncio.CancelledError, asyncio.TimeoutError, TimeoutError))
                                      or hasattr(raised, "exceptions")):
        raised = raised.__context__
    return raised is not None


def running(except_threads: Container[int] = ()) -> set[types.FrameType]:
    """The outermost frame of each job."""
    if threading.active_count() == 1:
        return set()
    # https://github.com/python/cpython/issues/106883
    if pauses := sys.version_info < (3, 12) and gc.isenabled():
        gc.disable()
    try:
        return {job for thread, frame in sys._current_frames().items()
                if thread not in except_threads and (job := _job_of(frame))}
    finally:
        if pauses:
            gc.enable()


def _job_of(frame: types.FrameType | None) -> types.FrameType | None:
    stack = []
    while frame is not None:
        stack.append((str(frame.f_globals.get("__name__")), frame))
        frame = frame.f_back
    for depth in reversed(range(1, len(stack))):
        if stack[depth][0].startswith(_POOLS):
            module, job = stack[depth - 1]
            return None if module in _IDLE else job
    return stack[0][1] if stack[0][0].startswith("anyio.") else None  # a function in C has no frame


def close_after(jobs: set[types.FrameType], execution: Execution) -> None:
    """Closes it when these jobs have ended: at once, or on a new thread."""
    def watch() -> None:
        for look in itertools.count():
            if not jobs & running(execution.rival_threads()):
                break
            if look == 200:
                log.warning("%s has failed, but its retry waits for a thread that it may have started", execution.title)
            time.sleep(0.05)
        execution.close()

    if jobs:
        threading.Thread(target=watch, daemon=True).start()
    else:
        execution.close()
