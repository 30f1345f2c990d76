"""Begins a Watch on the database libraries that the program has imported."""
from __future__ import annotations

import weakref

from . import _c, _django, _sqlalchemy
from ._uncommitted import Watch

# The coordinators on "memory:", which includes all under fresh_state().
in_tests: weakref.WeakSet[_c.Handle] = weakref.WeakSet()


def listen() -> bool:
    """False if the program uses none of them."""
    return _django.listen() | _sqlalchemy.listen()


def begin_watch(coordinator: _c.Handle) -> Watch | None:
    return Watch(is_in_test=coordinator in in_tests) if listen() else None
