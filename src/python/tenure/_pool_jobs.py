"""Finds the jobs that thread pools run. A coroutine that is cancelled stops waiting for its job, which goes on."""
from __future__ import annotations

import gc
import itertools
import sys
import threading
import time
import types
from typing import Callable

from ._wait_notice import log

_POOLS = ("concurrent.futures.", "anyio.")
_IDLE = ("threading", "queue")


def running() -> set[types.FrameType]:
    """The outermost frame of each job."""
    if threading.active_count() == 1:
        return set()
    # https://github.com/python/cpython/issues/106883
    if pauses := sys.version_info < (3, 12) and gc.isenabled():
        gc.disable()
    try:
        return set(filter(None, map(_job_of, sys._current_frames().values())))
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
    return None


def after(jobs: set[types.FrameType], what: str, then: Callable[[], object]) -> None:
    """Calls `then` when these jobs have ended: at once, or on a new thread."""
    def watch() -> None:
        for look in itertools.count():
            if not jobs & running():
                break
            if look == 200:
                log.warning("%s has failed, but its retry waits for a thread that it may have started", what)
            time.sleep(0.05)
        then()

    if jobs:
        threading.Thread(target=watch, daemon=True).start()
    else:
        then()
