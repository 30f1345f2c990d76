"""Fails a flush of SQLAlchemy if fence() has dropped a change inside a value, such as one of JSON.

Until flag_modified(), such a change looks like another writer's, so fence() replaces the value. A later flag on a value
that has not changed since then shows that the change came before the fence.
"""
from __future__ import annotations

import pickle
import sys
import weakref
from typing import Any

from . import errors


def watch(session: Any, row: object, name: str, replaced: object) -> None:
    """Call it after the attribute has got a new value in place of `replaced`. It lasts for the transaction."""
    reloaded = vars(row).get(name)
    if reloaded is replaced or _is_immutable(replaced):
        return
    if session not in _watches:
        _watches[session] = _Watch(session)
    _watches[session].add(sys.modules["sqlalchemy"].inspect(row), name, reloaded)


class _Watch:
    def __init__(self, session: Any) -> None:
        self._reloaded: dict[tuple[Any, str], tuple[object, bytes]] = {}  # by the row's state and the attribute
        event = sys.modules["sqlalchemy"].event
        event.listen(session, "before_flush", self._before_flush)
        event.listen(session, "after_transaction_end", self._after_transaction_end)

    def add(self, state: Any, name: str, value: object) -> None:
        content = _content_of(value)
        if content is not None:
            self._reloaded[state, name] = value, content

    def _before_flush(self, session: Any, *_: object) -> None:
        for (state, name), (value, content) in list(self._reloaded.items()):
            if not state.modified or not state.attrs[name].history.has_changes():
                continue
            if state.dict.get(name) is value and _content_of(value) == content:
                raise errors.misplaced(errors.FailedPrecondition(
                    f"{state.class_.__name__}.{name} is flagged as modified, but equals what fence() has read from the "
                    "database, so a change from before the fence is lost: roll back, and change it after the fence"))
            del self._reloaded[state, name]

    def _after_transaction_end(self, session: Any, transaction: Any) -> None:
        if transaction.parent is None:
            self._reloaded.clear()


_watches: weakref.WeakKeyDictionary[Any, _Watch] = weakref.WeakKeyDictionary()  # by session


def _is_immutable(value: object) -> bool:
    """Only such a type may hash its value (https://docs.python.org/3/reference/datamodel.html#object.__hash__)."""
    return value is None or getattr(type(value), "__hash__") not in (None, object.__hash__)


def _content_of(value: object) -> bytes | None:
    """Unlike a copy, this can be compared even if the value cannot, as with NumPy's arrays."""
    try:
        return pickle.dumps(value)
    except Exception:
        return None
