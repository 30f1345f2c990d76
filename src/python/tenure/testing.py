"""Tests of code that uses Tenure, without a cluster (docs/use/python.md, Test your code)."""
from __future__ import annotations

import contextlib
from typing import ContextManager, Iterator

from . import _c, _drain, _hold, _worker, coordinator, errors
from ._c import Text, lib
from ._scopes import Scopes
from .signal import wait_for
from .http.handling import Handling

__all__ = ["State", "fresh_state", "without_middleware"]

_TIMEOUT_MS = 5000
_REASON = _c.slice_of("a test has taken it away")


class State:
    """From fresh_state(). Causes the faults that your code must survive."""

    def __init__(self, own: coordinator.Coordinator, outer: set[_hold.Hold]) -> None:
        self._own, self._outer = own, outer

    def lose_lock(self, name: Text) -> None:
        """Takes the lock from its holders, and returns when their guards are lost. Raises NotFound if it is free."""
        lock = _c.slice_of(name)
        guards = [each.guard for each in _hold.held - self._outer
                  if each.name.read() == lock.read() and not each.loss()]
        if not guards:
            raise errors.NotFound(f"nobody holds the lock {name!r}")
        for guard in guards:
            lost = lib.tenure_guard_lost(guard)
            _c.call(lib.tenure_break_lock, self._own._get(), lock, lib.tenure_guard_token(guard), _REASON, _TIMEOUT_MS)
            wait_for(lost, _TIMEOUT_MS)

    def lose_term(self, election: Text) -> None:
        """Ends the leader's term. Its elector campaigns again. Raises NotFound if nobody leads."""
        leader = self._own.leader(election)
        if leader is None:
            raise errors.NotFound(f"nobody leads the election {election!r}")
        _c.call(lib.tenure_break_term, self._own._get(), _c.slice_of(election), leader.term, _REASON, _TIMEOUT_MS)

    def forget_key(self, scope: Text, key: Text) -> None:
        """Deletes the key's outcome, as the end of its retention does. The next call runs the function again."""
        _c.call(lib.tenure_forget, self._own._get(), _c.slice_of(scope), _c.slice_of(key), _TIMEOUT_MS)


@contextlib.contextmanager
def fresh_state() -> Iterator[State]:
    """Within the block, all coordinators of this process share one empty state in memory, whatever their address.

    That includes those that were opened before, with their Locks and idempotent functions. Electors, groups and
    observers from before stay on their cluster. The end of the block closes what began in it. Only one thread at a
    time may enter or leave such a block.
    """
    before = {each: (each._handle, each._scopes) for each in coordinator._open}
    outer_state, holds, workers = coordinator._test_state, _hold.held.copy(), list(_worker.running.values())
    coordinator._test_state = _c.make(lib.tenure_coordinator_free, lib.tenure_open, _c.slice_of("memory:"), None)
    try:
        for each in before:
            each._handle, each._scopes = each._open_for_test(), Scopes()
        yield State(coordinator.open("memory:"), holds)
    finally:
        try:
            _drain.close_all([each for each in _worker.running.copy().values() if each not in workers])
            for each in list(coordinator._open):
                each.close()
        finally:
            _hold.held.intersection_update(holds)
            coordinator._test_state = outer_state
            for each, (handle, scopes) in before.items():
                each._handle, each._scopes = handle, scopes


def without_middleware() -> ContextManager[None]:
    """Inside this block, tenure.http.complete() does nothing, unless a middleware covers the request.

    It is for tests that call a handler past the middleware, as Django's test client does.
    """
    return Handling(key=None, has_database=True, replayed_headers=())
