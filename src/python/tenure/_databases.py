"""Begins a Watch on the database libraries that the program has imported."""
from __future__ import annotations

from . import _django, _sqlalchemy
from ._uncommitted import Watch


def listen() -> bool:
    """False if the program uses none of them."""
    return _django.listen() | _sqlalchemy.listen()


def begin_watch() -> Watch | None:
    return Watch() if listen() else None
