from __future__ import annotations

import dataclasses

from . import _c
from ._c import lib
from ._call import Call


@dataclasses.dataclass(frozen=True)
class Holder:
    value: str  # what the holder of a lock says of itself
    token: int  # its fencing token
    label: str  # that of its coordinator


def take_holders(call: Call) -> list[Holder]:
    holders = _c.Handle(lib.tenure_holders_free)
    holders.take(lib.tenure_call_take_holders, call)
    holders.retire()
    return [Holder(lib.tenure_holders_value(holders, index).text(), lib.tenure_holders_token(holders, index),
                   lib.tenure_holders_label(holders, index).text())
            for index in range(lib.tenure_holders_count(holders))]
