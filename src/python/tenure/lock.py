from __future__ import annotations

import asyncio
import sys
import weakref
from typing import TYPE_CHECKING, Any, Callable, Coroutine

from . import _c, errors
from ._block import Block, Exit, mark_async
from ._c import Duration, Text, lib
from ._call import Call
from ._hold import Hold, held
from ._log import log
from .guard import Guard
from .signal import Signal, address_of

_SURPLUS_MAX = 64


class _ForFencing:
    """An attribute of a LockGuard. Once the program has read it, the check for uncommitted writes looks for it."""

    def __set_name__(self, owner: type, name: str) -> None:
        self._name = name

    def __set__(self, guard: LockGuard, number: int) -> None:
        vars(guard)[self._name] = number

    def __get__(self, guard: LockGuard | None, owner: object = None) -> object:
        if guard is None:
            return self
        number = vars(guard)[self._name]
        guard._hold.note_token_read(number)
        return number


class LockGuard(Guard):
    """Holds a lock until unlock(), or until the coordinator is closed."""

    if not TYPE_CHECKING:
        token, fence = _ForFencing(), _ForFencing()

    def __init__(self, hold: Hold) -> None:
        super().__init__(hold.guard, hold.note_guard_seen_invalid)
        self._hold = hold

    def reserve(self, lasts: Duration, timeout: Duration = 5) -> None:
        """For the next `lasts`, at most 24 hours, the lock is granted only to callers with this lock's `reservation`.

        Without that id, it is granted to nobody. The reservation outlives the guard and its process. Each call replaces
        the earlier one, and 0 ends it. Costs one round trip. Raises NotFound if the lock had been lost.
        """
        with self._start_reserving(lasts, timeout) as call:
            call.wait()

    async def reserve_async(self, lasts: Duration, timeout: Duration = 5) -> None:
        with self._start_reserving(lasts, timeout) as call:
            await call.wait_async()

    def _start_reserving(self, lasts: Duration, timeout: Duration) -> Call:
        call = Call()
        _c.call(lib.tenure_guard_reserve_start, self._hold.guard, _c.milliseconds(lasts), _c.milliseconds(timeout),
                call.output())
        return call

    def unlock(self, timeout: Duration = 5) -> None:
        """Releases the lock, and waits for the answer. Raises NotFound if the lock had been lost."""
        self._hold.unlock(_c.milliseconds(timeout))

    async def unlock_async(self, timeout: Duration = 5) -> None:
        with self._hold.start_unlock(_c.milliseconds(timeout)) as call:
            await call.wait_async()


def _exit(block: Block, lock: Lock, raised: type[BaseException] | None, *details: object) -> None:
    hold = lock._hold_of(block, raised)
    if hold is None or not _leave_to_jobs(block, hold, raised):
        lock._end(block, hold, raised, Hold.unlock)


def _exit_async(block: Block, lock: Lock, raised: type[BaseException] | None,
                *details: object) -> Coroutine[Any, Any, None]:
    hold = lock._hold_of(block, raised)
    if hold is None or hold.jobs is None or not hold.jobs.unfinished():
        return _await_release(lock._end(block, hold, raised, Hold.start_unlock), raised)
    if block.hold:
        block.detach()  # or the hold would end as soon as the statement drops its __aexit__
    return _exit_beside_jobs(block, lock, hold, raised)


async def _exit_beside_jobs(block: Block, lock: Lock, hold: Hold, raised: type[BaseException] | None) -> None:
    try:
        await asyncio.sleep(0)  # the block may just have cancelled a task, which passes that on to its job now
    except BaseException as interrupted:
        if not _leave_to_jobs(block, hold, type(interrupted)):
            hold.drop()
        raise
    if not _leave_to_jobs(block, hold, raised):
        await _await_release(lock._end(block, hold, raised, Hold.start_unlock), raised)


def _leave_to_jobs(block: Block, hold: Hold, raised: type[BaseException] | None) -> bool:
    """Ends a block whose jobs in thread pools still count as its work, and keep the lock. False if it has none."""
    if hold.jobs is None or not (left := hold.jobs.unfinished() if raised else hold.jobs.given_up()):
        return False
    loss = hold.failure_of_block(raised) if hold in held else None
    if block.hold:
        block.detach()
    hold.end_block()
    hold.drop_after(left)
    if loss and raised is None:
        raise loss
    return True


async def _await_release(call: Call | None, raised: object) -> None:
    if call is not None:
        try:
            with call:
                await call.wait_async()
        except errors.Error as answer:
            _raise_if_lost(answer, raised)


def _raise_if_lost(answer: errors.Error, raised: object) -> None:
    """After another answer, the lock was held to the end, and its release goes on in the background."""
    if raised is None and isinstance(answer, errors.NotFound):
        raise errors.NotFound(str(answer), ownership_lost=True) from None


class Lock:
    """From Coordinator.lock(). It holds nothing by itself: use `with`, `async with` or acquire().

    The end of the block releases the lock. It raises an Error with `ownership_lost` if the lock was lost meanwhile,
    unless the block has raised an exception of its own. Threads and tasks may share a Lock. Their blocks contend like
    processes.

    If the coordinator is closed while the block runs, the guard turns invalid, but the lock stays held until the block
    ends. Such a block succeeds, unless the program has seen that the guard is invalid, because it may then have stopped
    halfway. It sees that through `valid`, check(), extend(), remaining(), await_stop(), `lost` or `stop`. If you pass
    one of these two signals as `cancel`, or take its fileno(), it counts as seen.

    It raises FailedPrecondition if the block leaves writes to a later commit of Django or SQLAlchemy. Let that
    exception pass, so that the transaction is rolled back. An idempotent function around the block stores it, because
    the block has run. The block may leave writes if it fences them: it passes the guard's `token` or `fence` to
    tenure.postgres.fence(), or that number appears in a statement of the same transaction, in its parameters, or in a
    changed row.

    The check sees the block's own thread or task, its child tasks, and the threads of to_thread(). It misses writes in
    a stored procedure, by COPY, and straight through a driver. Shared locks and acquire() are not checked.

    A block in a coroutine can leave a thread behind, as of asyncio.to_thread(). The release waits for that thread if
    the block is cancelled, raises, or has cancelled its wait for the thread.

    Ctrl-C ends a wait, and the process leaves the lock's queue. Such an exception from a signal handler can arrive at
    any point, and a `with` statement still releases its lock.

    In your own context managers, call acquire() and the guard's unlock(), instead of __enter__() and __exit__(). A Lock
    cannot tell such blocks apart, so it releases none of them until all have ended.
    """

    def __init__(self, coordinator: Callable[[], _c.Handle], name: Text, *, shared: bool, wait: Duration,
                 cancel: Signal | None, value: Text, lock_delay: Duration, hold_limit: Duration,
                 allow_uncommitted: bool, reservation: Text, must_be_reserved: bool) -> None:
        self._coordinator = coordinator
        self._name = _c.slice_of(name)
        self._cancel = cancel
        self._allow_uncommitted = allow_uncommitted or shared  # a share protects no write
        self._options = _c.options(_c.LockOptions, shared=shared, wait_ms=_c.milliseconds(wait),
                                   cancel=address_of(cancel), value=_c.slice_of(value),
                                   lock_delay_ms=_c.milliseconds(lock_delay),
                                   hold_limit_ms=_c.hold_limit_ms(hold_limit), reservation=_c.slice_of(reservation),
                                   must_be_reserved=must_be_reserved)
        # The blocks that were entered by hand, and how many of them have ended. Nobody knows which.
        self._by_hand: dict[Hold, weakref.ref[LockGuard]] = {}
        self._ended = 0
        self._mutex = _c.Mutex()

    def acquire(self) -> LockGuard:
        """Blocks until it has the lock. Raises Aborted if the wait is over, and Unavailable if no cluster answered.

        Unlike a `with` block, the guard's unlock() does not check for uncommitted writes. So commit before you call it.
        """
        return self._acquire(None, in_block=False)

    async def acquire_async(self) -> LockGuard:
        """Cancelling the task leaves the lock's queue."""
        return await self._acquire_async(None, in_block=False)

    def __enter__(self) -> LockGuard:
        return self._acquire(Block.entering(self, sys._getframe(1)), in_block=True)

    @mark_async
    def __aenter__(self) -> Coroutine[Any, Any, LockGuard]:
        return self._acquire_async(Block.entering(self, sys._getframe(1)), in_block=True)

    if TYPE_CHECKING:
        def __exit__(self, raised: type[BaseException] | None, *details: object) -> None: ...
        async def __aexit__(self, raised: type[BaseException] | None, *details: object) -> None: ...
    else:
        __exit__ = Exit(_exit, is_async=False)
        __aexit__ = Exit(_exit_async, is_async=True)

    def _acquire(self, block: Block | None, in_block: bool) -> LockGuard:
        hold = Hold(self._coordinator(), self._name, in_block, self._allow_uncommitted)
        try:
            hold.acquire(self._options)
            return self._begin(block, hold)
        except BaseException:
            self._undo(hold)
            raise

    async def _acquire_async(self, block: Block | None, in_block: bool) -> LockGuard:
        hold = Hold(self._coordinator(), self._name, in_block, self._allow_uncommitted)
        try:
            await hold.acquire_async(self._options)
            return self._begin(block, hold)
        except BaseException:
            self._undo(hold)
            raise

    def _begin(self, block: Block | None, hold: Hold) -> LockGuard:
        guard = LockGuard(hold)
        if block is not None:
            block.attach(hold)
        elif hold.thread is not None:
            with self._mutex():
                if self._by_hand and next(iter(self._by_hand)).guard.inherited:  # those blocks are the parent's
                    self._by_hand, self._ended = {}, 0
                self._by_hand[hold] = weakref.ref(guard)
        return guard

    def _undo(self, hold: Hold) -> None:
        hold.drop()
        with self._mutex():
            self._by_hand.pop(hold, None)

    def _hold_of(self, block: Block, raised: type[BaseException] | None) -> Hold | None:
        return block.hold or self._end_by_hand(raised)

    def _end(self, block: Block, hold: Hold | None, raised: type[BaseException] | None,
             release: Callable[[Hold], Call | None]) -> Call | None:
        if hold is None:
            return None
        call, loss = None, hold.failure_of_block(raised) if hold in held else None
        hold.end_block()
        try:
            if hold in held:
                if loss or (raised is not None and not issubclass(raised, Exception)):
                    hold.drop()  # the answer is not worth a wait
                else:
                    call = release(hold)
        except errors.Error as answer:
            _raise_if_lost(answer, raised)
        if block.hold:
            block.detach()
        if loss and raised is None:
            raise loss
        return call

    def _end_by_hand(self, raised: object) -> Hold | None:
        """Returns the hold of the only such block. Of several, it releases all when the last one ends."""
        with self._mutex():
            if not self._by_hand:
                return None
            if len(self._by_hand) == 1:
                return self._by_hand.popitem()[0]
            losses = [loss for hold in self._by_hand if hold in held and (loss := hold.loss_for_block())]
            self._ended += 1
            over = list(self._by_hand) if self._ended == len(self._by_hand) else []
            if not over and self._ended > _SURPLUS_MAX and not losses and held.issuperset(self._by_hand):
                # Readers may overlap for ever. The other shares stand in for one whose guard is collected.
                over = [hold for hold, guard in self._by_hand.items() if guard() is None][:1]
            if not over and not self._options.shared:
                log.warning("the lock %r stays held until each __enter__() by hand has its __exit__(): use acquire()",
                            self._name.text())
            for hold in over:
                self._undo(hold)
            self._ended -= len(over)
        if losses and raised is None:
            raise losses[0]
        return None
