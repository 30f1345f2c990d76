from __future__ import annotations

import dataclasses

from . import _c
from ._c import Duration, Text, lib
from ._call import Call
from .signal import Signal, address_of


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


class Observer:
    """From Coordinator.observe(). `for` and `async for` give the present leader, and then the leader after each change.

    None means that nobody leads. A new wait cancels a pending one. A cancelled wait loses no change.
    """

    def __init__(self, coordinator: _c.Handle, election: Text) -> None:
        self._handle = _c.make(lib.tenure_observer_free, lib.tenure_observer_new, coordinator, _c.slice_of(election))

    def next(self, wait: Duration = None, cancel: Signal | None = None) -> Leader | None:
        """Raises Aborted if nothing changed within `wait`."""
        with self._start(wait, cancel) as call:
            return take_leader(call.wait())

    async def next_async(self, wait: Duration = None, cancel: Signal | None = None) -> Leader | None:
        with self._start(wait, cancel) as call:
            return take_leader(await call.wait_async())

    @property
    def gap(self) -> bool:
        """Whether changes before the last result were missed."""
        return bool(lib.tenure_observer_gap(self._handle))

    def __iter__(self) -> Observer:
        return self

    def __aiter__(self) -> Observer:
        return self

    __next__ = next
    __anext__ = next_async

    def _start(self, wait: Duration, cancel: Signal | None) -> Call:
        return Call().start(lib.tenure_observer_next_start, self._handle, _c.milliseconds(wait), address_of(cancel))
