"""Ends each hold although a signal handler can raise between any two bytecodes, also before the first of __exit__.

- A Hold or an Execution exists before it asks the cluster, and an exception undoes it. No release waits for the garbage
  collector, because a traceback keeps its frames alive.
- A pointer enters and leaves its Handle without a bytecode in between.
- A `with` statement drops its __exit__ when it ends. If the hold is still attached then, a weak reference releases it.

A second exception during that clean-up can still leave a lock held. So can a single exception while an ExitStack enters
or ends the block, or between acquire() and the caller's `try`.
"""
from __future__ import annotations

import asyncio
import ctypes
import itertools
import threading
from concurrent.futures import Future
from typing import Any, Iterator

from . import _c, _databases, _django, _own_holds, errors
from ._c import lib
from ._call import Call
from ._log import log
from ._pool_jobs import LockName, PoolJobs, current_job, note_endless_wait, run_afterwards
from ._uncommitted import Watch
from .signal import SLICE_MS, longest_block_ms

# The holds that are not released. So no lock ends because its guard is collected.
held: set[Hold] = set()
_owners = itertools.count(1)
_LONG_WAIT_MS = 5000
_UNLOCK_TIMEOUT_MS = 5000


class Hold:
    """One request for a lock, from its wait to its release. Each is an owner of its own.

    It exists before it asks. So drop() can undo it, wherever an exception has interrupted it.
    """

    def __init__(self, coordinator: _c.Handle, name: _c.Slice, in_block: bool, allow_uncommitted: bool) -> None:
        self.coordinator, self.name = coordinator, name
        self.thread = threading.get_ident() if in_block else None  # the one that entered its `with` block
        self.is_in_block = in_block  # until that block has ended
        self.is_shared = False
        self.jobs: PoolJobs | None = None  # those of its block, if that is part of a coroutine
        self._allows_uncommitted = allow_uncommitted
        self._watch: Watch | None = None
        self.guard = _c.Handle(lib.tenure_guard_free)
        self._is_seen_invalid = False
        self._task = 0
        self._call = Call()

    @property
    def is_held(self) -> bool:
        return self in held

    @property
    def is_async(self) -> bool:
        return self._task != 0

    def acquire(self, options: _c.LockOptions) -> None:
        with self._unless_nested(options) as given:
            if not self._ask(given, min(longest_block_ms(), SLICE_MS)):
                self._call.wait(self._spans_ms(given))
                self._take()
        if self.is_in_block:
            self._begin_block()
        elif options.shared:
            _own_holds.add(self)

    async def acquire_async(self, options: _c.LockOptions) -> None:
        self._task = id(asyncio.current_task())
        if self.is_in_block and not self._allows_uncommitted:
            await _django.run_on_waiting_thread(_django.listen)
        with self._unless_nested(options) as given:
            if not self._ask(given, 0):
                await self._call.wait_async(self._spans_ms(given))
                self._take()
        if self.is_in_block:
            self._begin_block()

    def end_block(self) -> None:
        self.is_in_block = False
        if self.jobs is not None:
            self.jobs.__exit__()
        if self._watch is not None:
            self._watch.end()

    def failure_of_block(self, raised: object) -> errors.Error | None:
        """The lock's loss, or else what is wrong with a block that has not `raised`. Call it before end_block()."""
        loss = self.loss_for_block()
        if loss or raised is not None or self._watch is None:
            return loss
        if not self._watch.has_writes(self.jobs.unfinished() if self.jobs else ()):
            return None
        # The block has run, and may have had other effects. So this is an error that an idempotent function stores.
        return errors.FailedPrecondition(
            f"the block for the lock {self.name.text()!r} has left writes to a later commit, so the next holder would "
            "not see them. Commit inside the block: under Django's ATOMIC_REQUESTS, the view needs "
            "@transaction.non_atomic_requests. Or fence the transaction with guard.token before its first read, as "
            "tenure.postgres.fence does (docs/use/fencing.md). If the lock guards something else, such as another "
            "service, give lock() allow_uncommitted=True")

    def note_token_read(self, token: int) -> None:
        if self._watch is not None and token not in self._watch.tokens:
            self._watch.tokens |= {token}

    def drop_after(self, jobs: list[Future[Any]]) -> None:
        run_afterwards(jobs, self.drop, f"the block for the lock {self.name.text()!r} has ended, but keeps the lock",
                       self._lock_name())

    def loss(self) -> errors.Error | None:
        try:
            _c.call(lib.tenure_guard_check, self.guard)
        except errors.Error as error:
            return error.with_traceback(None)
        return None

    def note_seen_invalid(self) -> None:
        self._is_seen_invalid = True

    def note_guard_seen_invalid(self) -> None:
        """Its own guard counts on any thread, and also for the other blocks around that call."""
        self.note_seen_invalid()
        _own_holds.note_seen_invalid()

    def loss_for_block(self) -> errors.Error | None:
        """close() only makes the guard invalid. That fails a block only if it may have stopped halfway for it."""
        if not self._is_seen_invalid and lib.tenure_guard_holds_lock(self.guard):
            return None
        return self.loss()

    def unlock(self, timeout_ms: int = _UNLOCK_TIMEOUT_MS) -> None:
        if longest_block_ms() != _c.FOREVER:
            with self.start_unlock(timeout_ms) as call:
                call.wait()
        else:
            self._release(lib.tenure_unlock, timeout_ms)

    def start_unlock(self, timeout_ms: int = _UNLOCK_TIMEOUT_MS) -> Call:
        call = Call()
        self._release(lib.tenure_unlock_start, timeout_ms, call.output())
        return call

    def drop(self, *ignored: object) -> None:
        """Leaves the queue, or releases the lock in the background. It may be repeated."""
        self.end_block()
        if not _c.exiting:
            self._call.free()
            with Call() as call:
                lib.tenure_unlock_start(self.guard, _UNLOCK_TIMEOUT_MS, call.output(), None)
            self.guard.retire()
            held.discard(self)

    def _begin_block(self) -> None:
        _own_holds.add(self)
        if not self._allows_uncommitted:
            self._watch = _databases.begin_watch(self.coordinator)
        if asyncio._get_running_loop() is not None:
            self.jobs = PoolJobs(self.coordinator)
            self.jobs.__enter__()

    def _unless_nested(self, options: _c.LockOptions) -> _own_holds.UnlessNested[_c.LockOptions]:
        self.is_shared = options.shared
        return _own_holds.UnlessNested(self.coordinator, self.name, options, shared=options.shared,
                                       blocks=not self.is_async)

    def _ask(self, options: _c.LockOptions, block_ms: int) -> bool:
        own = _c.LockOptions.from_buffer_copy(options)
        owner = b"hold %d" % next(_owners)
        own.owner, own.block_ms, own.scoped = _c.Slice(owner, len(owner)), block_ms, self.is_in_block
        self._call.start(lib.tenure_lock_start, self.coordinator, self.name, ctypes.byref(own))
        return self._take()

    def _take(self) -> bool:
        if taken := self.guard.take(lib.tenure_call_take_guard, self._call):
            held.add(self)
            self._call.free()
        return taken

    def _release(self, function: _c.Function, *arguments: object) -> None:
        try:
            held.discard(self)
            _c.call(function, self.guard, *arguments)
            self.guard.retire()
        except BaseException:
            self.drop()
            raise

    def _lock_name(self) -> LockName:
        return id(self.coordinator), self.name.read()

    def _spans_ms(self, options: _c.LockOptions) -> Iterator[int]:
        if options.wait_ms == _c.FOREVER:
            note_endless_wait(self._lock_name())
        yield _LONG_WAIT_MS
        self._warn_if_nested()
        yield _c.FOREVER

    def _warn_if_nested(self) -> None:
        holds = [each for each in held.copy() if each.name.read() == self.name.read()]
        # A task can wait for another one of its thread, but not if one of them blocks that thread.
        if any(each.thread == threading.get_ident() and (each._task == self._task or not each._task or not self._task)
               for each in holds):
            log.warning("still waits for the lock %r, which a block holds that began on the same thread or task. A "
                        "lock is not reentrant, and that block may need this thread to end", self.name.text())
        elif any(each.jobs is not None and current_job() in each.jobs.unfinished() for each in holds):
            log.warning("still waits for the lock %r, in a thread that the block of that lock has begun. A lock is not "
                        "reentrant, so that block must not await this thread", self.name.text())
        elif any(each.jobs is not None and each.jobs.covers_caller() for each in holds):
            log.warning("still waits for the lock %r, in a task that the block of that lock has begun. A lock is not "
                        "reentrant, so that block must not await this task", self.name.text())
