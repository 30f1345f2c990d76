"""Fails a flush of SQLAlchemy if fence() has dropped a change inside a value, such as one of JSON.

Until flag_modified(), such a change looks like another writer's, so fence() replaces the value. A later flag on a value
that has not changed since then suggests that the change came before the fence. Or the other writer has made the same
change, and then a retry succeeds.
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
    if reloaded is replaced or not _may_hide_a_change(replaced):
        return
    if session not in _watches:
        _watches[session] = _Watch(session)
    _watches[session].add(sys.modules["sqlalchemy"].inspect(row), name, reloaded)


class _Watch:
    def __init__(self, session: Any) -> None:
        self._reloaded: dict[tuple[Any, str], bytes] = {}  # by the row's state and the attribute
        event = sys.modules["sqlalchemy"].event
        event.listen(session, "before_flush", self._before_flush)
        event.listen(session, "after_transaction_end", self._after_transaction_end)

    def add(self, state: Any, name: str, value: object) -> None:
        content = _content_of(value)
        if content is not None:
            self._reloaded[state, name] = content

    def _before_flush(self, session: Any, *_: object) -> None:
        for (state, name), content in list(self._reloaded.items()):
            if not state.modified or not state.attrs[name].history.has_changes():
                continue
            if _content_of(state.dict.get(name)) == content:
                raise errors.Aborted(
                    f"{state.class_.__name__}.{name} is flagged as modified, but equals what fence() has read, so a "
                    "change from before the fence may be lost: roll back, and try again. Change the value only after "
                    "the fence, and flag it only if it has changed")
            del self._reloaded[state, name]

    def _after_transaction_end(self, session: Any, transaction: Any) -> None:
        if transaction.parent is None:
            self._reloaded.clear()


_watches: weakref.WeakKeyDictionary[Any, _Watch] = weakref.WeakKeyDictionary()  # by session


def _may_hide_a_change(value: Any) -> bool:
    """SQLAlchemy's mutable containers report their own changes, but not those inside their items."""
    mutable = sys.modules.get("sqlalchemy.ext.mutable")
    if mutable is None or not isinstance(value, (mutable.MutableDict, mutable.MutableList, mutable.MutableSet)):
        return not _is_immutable(value)
    return not all(_is_immutable(each) for each in (value.values() if isinstance(value, dict) else value))


def _is_immutable(value: object) -> bool:
    """Only such a type may hash its value (https://docs.python.org/3/reference/datamodel.html#object.__hash__)."""
    return value is None or getattr(type(value), "__hash__") not in (None, object.__hash__)


def _content_of(value: object) -> bytes | None:
    """Unlike a copy, this can be compared even if the value cannot, as with NumPy's arrays."""
    try:
        return pickle.dumps(value)
    except Exception:
        return None
