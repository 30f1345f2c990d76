"""Reads the loaded rows of a Session of SQLAlchemy again, because a query does not overwrite what is loaded.

It selects columns and no entities, so no eager loader runs, and an unchanged value stays the object that its user may
hold. Collections keep their members, because the application's query may have filtered them.
See https://docs.sqlalchemy.org/en/20/orm/session_state_management.html#refreshing-expiring
"""
from __future__ import annotations

import collections
import contextlib
import sys
from typing import Any, Hashable

_PARAMETERS_MAX = 8000  # in one query. asyncpg takes 32,767


def reload_unchanged(session: Any) -> None:
    """Takes one query for each class, and one for each row whose change is not plain. Does not flush."""
    with session.no_autoflush:
        for mapper, rows in _unchanged_by_mapper(session).items():
            rows_max = _PARAMETERS_MAX // len(mapper.primary_key)
            for first in range(0, len(rows), rows_max):
                _reload(session, mapper, rows[first:first + rows_max])


def _unchanged_by_mapper(session: Any) -> dict[Any, list[Any]]:
    """A new value of a version counter would hide a StaleDataError. A new child is no change of its parent's row.

    A row with an identity token is from another shard or schema than a query here would read.
    """
    deleted = session.deleted
    rows = collections.defaultdict(list)
    for row in session.identity_map.values():
        state = sys.modules["sqlalchemy"].inspect(row)
        is_changed = row in deleted or session.is_modified(row, include_collections=False)
        if state.mapper.version_id_col is None and state.identity_token is None and not is_changed:
            rows[state.mapper].append(row)
    return rows


def _reload(session: Any, mapper: Any, rows: list[Any]) -> None:
    columns = {each.key for each in mapper.column_attrs if _reads_a_table(each)} - set(_key_names(mapper))
    names = sorted({name for row in rows for name in columns & vars(row).keys()})
    if not names:
        return
    current = _select(session, mapper, rows, names)
    for row in rows:
        old = {name: vars(row)[name] for name in names if name in vars(row)}
        new = current.get(sys.modules["sqlalchemy"].inspect(row).identity)
        if new is None:  # the row is deleted, or a listener hides it from queries, as after a soft delete
            _refresh(session, mapper, row, list(old))
            continue
        changed = [name for name in old if not _are_equal(old[name], new[name])]
        are_plain = all(_is_plain(old[name]) and _is_plain(new[name]) for name in changed)
        if are_plain and not mapper.composites and not _references_by(mapper, row, changed):
            for name in changed:
                _set_loaded(row, name, new[name])
        else:
            _refresh(session, mapper, row, changed)


def _select(session: Any, mapper: Any, rows: list[Any], names: list[str]) -> dict[tuple[Any, ...], dict[str, Any]]:
    """The values in the database, by each row's identity."""
    sqlalchemy = sys.modules["sqlalchemy"]
    key = [getattr(mapper.class_, name) for name in _key_names(mapper)]
    identities = [sqlalchemy.inspect(row).identity for row in rows]
    if len(key) == 1:
        is_wanted = key[0].in_([value for value, in identities])
    else:  # a tuple's IN ignores bind_expression (https://github.com/sqlalchemy/sqlalchemy/issues/8992)
        is_wanted = sqlalchemy.or_(*(sqlalchemy.and_(*(column == value for column, value in zip(key, identity)))
                                     for identity in identities))
    query = sqlalchemy.select(*key, *(getattr(mapper.class_, name) for name in names)).where(is_wanted)
    return {tuple(values[:len(key)]): dict(zip(names, values[len(key):])) for values in session.execute(query)}


def _refresh(session: Any, mapper: Any, row: Any, columns: list[str]) -> None:
    """Only SQLAlchemy's own refresh tracks a mutable value, and builds a composite. A deleted row stays readable."""
    if not columns:
        return
    references = _references_by(mapper, row, columns)
    old = {name: vars(row)[name] for name in columns + references}
    try:
        with contextlib.suppress(sys.modules["sqlalchemy.exc"].InvalidRequestError):
            session.refresh(row, list(old))
            old.clear()
            for name in references:
                getattr(row, name)  # version 1.4 has only expired it
    finally:
        for name in old.keys() - vars(row).keys():
            _set_loaded(row, name, old[name])


def _references_by(mapper: Any, row: Any, columns: list[str]) -> list[str]:
    """The loaded many-to-one relationships whose foreign keys are among these attributes."""
    keys = {column for name in columns for column in mapper.column_attrs[name].columns}
    many_to_one = sys.modules["sqlalchemy.orm.interfaces"].MANYTOONE
    return [each.key for each in mapper.relationships
            if each.direction is many_to_one and each.key in vars(row) and keys & each.local_columns]


def _set_loaded(row: object, name: str, value: object) -> None:
    sys.modules["sqlalchemy.orm.attributes"].set_committed_value(row, name, value)


def _are_equal(old: object, new: object) -> bool:
    try:
        return bool(old == new)
    except ValueError:  # NumPy's arrays have no truth value
        return False


def _is_plain(value: object) -> bool:
    tracked = getattr(sys.modules.get("sqlalchemy.ext.mutable"), "MutableBase", ())
    return isinstance(value, Hashable) and not isinstance(value, tracked)


def _key_names(mapper: Any) -> list[str]:
    return [mapper.get_property_by_column(each).key for each in mapper.primary_key]


def _reads_a_table(attribute: Any) -> bool:
    """A query_expression() does not. Only the application's query knows its value."""
    expression = sys.modules["sqlalchemy.sql.expression"]
    parts = sys.modules["sqlalchemy.sql.visitors"].iterate(attribute.expression)
    return any(isinstance(each, (expression.ColumnClause, expression.TextClause)) for each in parts)
