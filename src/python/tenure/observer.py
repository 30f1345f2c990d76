from __future__ import annotations

import dataclasses
from typing import Callable, Generic, TypeVar

from . import _c
from ._c import Duration, Text, lib
from ._call import Call
from .signal import Signal, address_of

Observed = TypeVar("Observed")


@dataclasses.dataclass(frozen=True)
class Leader:
    value: str  # what the leader says of itself, such as its address
    term: int  # its fencing token
    label: str  # that of its coordinator


def leader_of(leader: object) -> Leader | None:
    if not leader:
        return None
    return Leader(lib.tenure_leader_value(leader).text(), lib.tenure_leader_term(leader),
                  lib.tenure_leader_label(leader).text())


def take_leader(call: Call) -> Leader | None:
    return leader_of(_c.Handle(lib.tenure_leader_free, lib.tenure_call_take_leader(call)))


class BaseObserver(Generic[Observed]):
    """`for` and `async for` give the present state, and then the state after each change.

    A new wait cancels a pending one. A cancelled wait loses no change.
    """

    def __init__(self, new: _c.Function, coordinator: _c.Handle, name: Text, take: Callable[[Call], Observed]) -> None:
        self._handle = _c.make(lib.tenure_observer_free, new, coordinator, _c.slice_of(name))
        self._take = take

    def next(self, wait: Duration = None, cancel: Signal | None = None) -> Observed:
        """Raises Aborted if nothing changed within `wait`."""
        with self._start(wait, cancel) as call:
            return self._take(call.wait())

    async def next_async(self, wait: Duration = None, cancel: Signal | None = None) -> Observed:
        with self._start(wait, cancel) as call:
            return self._take(await call.wait_async())

    @property
    def gap(self) -> bool:
        """Whether changes before the last result were missed."""
        return bool(lib.tenure_observer_gap(self._handle))

    def __iter__(self) -> BaseObserver[Observed]:
        return self

    def __aiter__(self) -> BaseObserver[Observed]:
        return self

    __next__ = next
    __anext__ = next_async

    def _start(self, wait: Duration, cancel: Signal | None) -> Call:
        return Call().start(lib.tenure_observer_next_start, self._handle, _c.milliseconds(wait), address_of(cancel))


class Observer(BaseObserver[Leader | None]):
    """From Coordinator.observe(). Gives the leader, or None if nobody leads."""

    def __init__(self, coordinator: _c.Handle, election: Text) -> None:
        super().__init__(lib.tenure_observer_new, coordinator, election, take_leader)
