"""Reads the loaded rows of a Session of SQLAlchemy again, because a query does not overwrite what is loaded.

It selects columns and no entities, so no eager loader runs, and an unchanged value stays the object that its user may
hold. Collections keep their members, because the application's query may have filtered them.
See https://docs.sqlalchemy.org/en/20/orm/session_state_management.html#refreshing-expiring
"""
from __future__ import annotations

import collections
import contextlib
import sys
from typing import Any

from . import _dropped_changes

_PARAMETERS_MAX = 8000  # in one query. asyncpg takes 32,767


def reload_unchanged(session: Any) -> None:
    """Takes one query for each class, and one for each row that needs _refresh(). Keeps pending changes unflushed."""
    with session.no_autoflush:
        for mapper, rows in _rows_by_mapper(session).items():
            rows_max = _PARAMETERS_MAX // len(mapper.primary_key)
            for first in range(0, len(rows), rows_max):
                _reload(session, mapper, rows[first:first + rows_max])


def _rows_by_mapper(session: Any) -> dict[Any, list[Any]]:
    """A new value of a version counter would hide a StaleDataError.

    A query here could read another table's row in place of one with an identity token, or one of a polymorphic union.
    """
    deleted = session.deleted
    rows = collections.defaultdict(list)
    # A commit expires all rows, so a batch has thousands that need nothing.
    for state in [each for each in session.identity_map.all_states() if not each.expired]:
        row = state.object
        is_ambiguous = state.identity_token is not None or (state.mapper.concrete and state.mapper.with_polymorphic)
        if row is not None and row not in deleted and state.mapper.version_id_col is None and not is_ambiguous:
            rows[state.mapper].append(row)
    return rows


def _reload(session: Any, mapper: Any, rows: list[Any]) -> None:
    columns = {each.key for each in mapper.column_attrs if _can_be_selected(each)} - set(_key_names(mapper))
    loaded = [_loaded_values(row, columns) for row in rows]
    names = sorted({name for values in loaded for name in values})
    if not names:
        return
    current = _select(session, mapper, rows, names)
    for row, old in zip(rows, loaded):
        new = current.get(sys.modules["sqlalchemy"].inspect(row).identity)
        if new is None:  # the row is deleted, or a listener hides it from queries, as after a soft delete
            _refresh(session, mapper, row, list(old))
            continue
        changed = [name for name in old if not _are_equal(old[name], new[name])]
        if _may_have_listeners(mapper) or _references_by(mapper, row, changed):
            _refresh(session, mapper, row, changed)
        else:
            for name in changed:
                _set_loaded(row, name, new[name])
        for name in changed:
            _dropped_changes.watch(session, row, name, old[name])


def _loaded_values(row: Any, columns: set[str]) -> dict[str, object]:
    """Those without a pending change. A column that a new row never got is absent, but reads as None."""
    state = sys.modules["sqlalchemy"].inspect(row)
    deferred = {name for name in columns if state.mapper.column_attrs[name].deferred or name in state.callables}
    unloaded = (deferred | state.expired_attributes) - vars(row).keys()
    return {name: vars(row).get(name) for name in columns - unloaded if not _is_pending(state, name)}


def _is_pending(state: Any, name: str) -> bool:
    return bool(state.modified and state.attrs[name].history.has_changes())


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
    """Only SQLAlchemy's own refresh calls listeners, and follows a foreign key. A deleted row stays readable."""
    if not columns:
        return
    references = _references_by(mapper, row, columns)
    old = {name: vars(row).get(name) for name in columns + references}
    # Under always_refresh, a joined load would overwrite a changed parent. A lazy one takes it from the session.
    lazy = [name for name in references
            if any(isinstance(each, mapper.relationships[name].mapper.class_) for each in session.dirty)]
    try:
        with contextlib.suppress(sys.modules["sqlalchemy.exc"].InvalidRequestError):
            if lazy:
                session.expire(row, lazy)
            session.refresh(row, [name for name in old if name not in lazy])
            for name in references:
                getattr(row, name)  # the refresh of version 1.4 only expires it, too
    finally:
        for name in old.keys() - vars(row).keys():
            _set_loaded(row, name, old[name])


def _references_by(mapper: Any, row: Any, columns: list[str]) -> list[str]:
    """The loaded many-to-one relationships without a pending change, whose foreign keys are among these attributes."""
    state = sys.modules["sqlalchemy"].inspect(row)
    keys = {column for name in columns for column in mapper.column_attrs[name].columns}
    many_to_one = sys.modules["sqlalchemy.orm.interfaces"].MANYTOONE
    return [each.key for each in mapper.relationships
            if each.direction is many_to_one and each.key in vars(row) and keys & each.local_columns
            and not _is_pending(state, each.key)]


def _set_loaded(row: object, name: str, value: object) -> None:
    sys.modules["sqlalchemy.orm.attributes"].set_committed_value(row, name, value)


def _are_equal(old: object, new: object) -> bool:
    try:
        return bool(old == new)
    except Exception:  # such as for NumPy's arrays, which have no truth value
        return False


def _may_have_listeners(mapper: Any) -> bool:
    """Mutable values and composites listen to the event `refresh` too. True if SQLAlchemy does not tell."""
    return bool(getattr(getattr(mapper.class_manager, "dispatch", None), "refresh", True))


def _key_names(mapper: Any) -> list[str]:
    return [mapper.get_property_by_column(each).key for each in mapper.primary_key]


def _can_be_selected(attribute: Any) -> bool:
    """Only the application's query knows the value of a parameter, or of a query_expression(), which has no column."""
    expression = sys.modules["sqlalchemy.sql.expression"]
    parts = list(sys.modules["sqlalchemy.sql.visitors"].iterate(attribute.expression))
    if any(isinstance(each, expression.BindParameter) and each.required for each in parts):
        return False
    return any(isinstance(each, (expression.ColumnClause, expression.TextClause)) for each in parts)
