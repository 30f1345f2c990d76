"""Reads the loaded rows of a Session of SQLAlchemy again, because a query does not overwrite what is loaded.

A query does fill in expired attributes. Unlike the expiry of a whole row, that of named attributes does not cascade to
rows with changes. See https://docs.sqlalchemy.org/en/20/orm/session_state_management.html#refreshing-expiring

Relationships keep their members, because the application's query may have filtered them.
"""
from __future__ import annotations

import collections
import contextlib
import sys
from typing import Any

_ROWS_MAX = 4000  # in one query, whose parameters are limited


def reload_unchanged(session: Any) -> None:
    """Takes one query for each class. Does not flush."""
    with session.no_autoflush:
        for mapper, rows in _unchanged_by_mapper(session).items():
            for first in range(0, len(rows), _ROWS_MAX):
                _reload(session, mapper, rows[first:first + _ROWS_MAX])


def _unchanged_by_mapper(session: Any) -> dict[Any, list[Any]]:
    """A new value of a version counter would hide a StaleDataError. A new child is no change of its parent's row."""
    deleted = session.deleted
    rows = collections.defaultdict(list)
    for row in session.identity_map.values():
        mapper = sys.modules["sqlalchemy"].inspect(row).mapper
        is_changed = row in deleted or session.is_modified(row, include_collections=False)
        if mapper.version_id_col is None and not is_changed:
            rows[mapper].append(row)
    return rows


def _reload(session: Any, mapper: Any, rows: list[Any]) -> None:
    names = {each.key for each in mapper.column_attrs if _reads_a_table(each)} - set(_key_names(mapper))
    before = []
    for row in rows:
        if loaded := {name: value for name, value in vars(row).items() if name in names}:
            before.append((row, loaded))
    if not before:
        return

    query = _query_of(mapper, [row for row, _ in before], {name for _, loaded in before for name in loaded})
    composites = [(row, name, vars(row)[name]) for row in rows for name in vars(row).keys() & mapper.composites.keys()]
    try:
        for row, loaded in before:
            session.expire(row, list(loaded))
        session.scalars(query).unique().all()
        for row, loaded in before:
            # The row is deleted, or a listener hides it from queries, as after a soft delete.
            if missing := loaded.keys() - vars(row).keys():
                with contextlib.suppress(sys.modules["sqlalchemy.exc"].InvalidRequestError):
                    session.refresh(row, list(missing))
    finally:
        for row, loaded in before:
            _put_back(row, loaded)
        for row, name, old in composites:
            if name in vars(row) and _is_unchanged_mutable(old, vars(row)[name]):
                vars(row)[name] = old  # set_committed_value() takes no composite


def _query_of(mapper: Any, rows: list[Any], names: set[str]) -> Any:
    sqlalchemy, orm = sys.modules["sqlalchemy"], sys.modules["sqlalchemy.orm"]
    key = [getattr(mapper.class_, name) for name in _key_names(mapper)]
    identities = [sqlalchemy.inspect(row).identity for row in rows]
    if len(key) == 1:
        is_wanted = key[0].in_([value for value, in identities])
    else:
        is_wanted = sqlalchemy.tuple_(*key).in_(identities)
    # No option leaves anything out, because it would stay with the rows, and change how they load later.
    columns = [orm.undefer(getattr(mapper.class_, name)) for name in sorted(names)]
    return sqlalchemy.select(mapper).where(is_wanted).options(*columns)


def _put_back(row: object, loaded: dict[str, object]) -> None:
    """A value that is missing must stay readable. An unchanged one stays the object that its user may hold."""
    for name, old in loaded.items():
        if name not in vars(row) or _is_unchanged_mutable(old, vars(row)[name]):
            sys.modules["sqlalchemy.orm.attributes"].set_committed_value(row, name, old)


def _is_unchanged_mutable(old: object, new: object) -> bool:
    tracked = getattr(sys.modules.get("sqlalchemy.ext.mutable"), "MutableBase", ())
    return isinstance(old, (dict, list, set, tracked)) and (old == new) is True


def _key_names(mapper: Any) -> list[str]:
    return [mapper.get_property_by_column(each).key for each in mapper.primary_key]


def _reads_a_table(attribute: Any) -> bool:
    """A query_expression() does not. Only the application's query knows its value."""
    parts = sys.modules["sqlalchemy.sql.visitors"].iterate(attribute.expression)
    return any(getattr(each, "table", None) is not None for each in parts)
