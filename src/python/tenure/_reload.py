"""Reads the loaded rows of a Session of SQLAlchemy again, because a query does not overwrite what is loaded.

A query does fill in expired attributes. Unlike the expiry of a whole row, that of named attributes does not cascade to
rows with changes. See https://docs.sqlalchemy.org/en/20/orm/session_state_management.html#refreshing-expiring
"""
from __future__ import annotations

import collections
import sys
from typing import Any, Collection

_ROWS_MAX = 4000  # in one query, whose parameters are limited


def reload_unchanged(session: Any) -> None:
    """Takes one query for each class, and one for each of its loaded relationships. Does not flush."""
    with session.no_autoflush:
        for mapper, rows in _unchanged_by_mapper(session).items():
            for first in range(0, len(rows), _ROWS_MAX):
                _reload_class(session, mapper, rows[first:first + _ROWS_MAX])


def _unchanged_by_mapper(session: Any) -> dict[Any, list[Any]]:
    """A new value of a version counter would hide a StaleDataError."""
    deleted = session.deleted
    rows = collections.defaultdict(list)
    for row in session.identity_map.values():
        mapper = _state_of(row).mapper
        if mapper.version_id_col is None and row not in deleted and not session.is_modified(row):
            rows[mapper].append(row)
    return rows


def _reload_class(session: Any, mapper: Any, rows: list[Any]) -> None:
    orm = sys.modules["sqlalchemy.orm"]
    key = [mapper.get_property_by_column(each) for each in mapper.primary_key]
    loaded = {name for row in rows for name in vars(row)}

    def query_of(columns: list[Any]) -> Any:
        only = orm.load_only(*(getattr(mapper.class_, each.key) for each in columns))
        return sys.modules["sqlalchemy"].select(mapper).options(only, orm.Load(mapper).lazyload("*"))

    columns = [each for each in mapper.column_attrs if each.key in loaded and each not in key and _reads_a_table(each)]
    _reload_attributes(session, query_of(key + columns), rows, [each.key for each in columns])
    for relationship in mapper.relationships:
        if relationship.key in loaded and relationship.lazy not in ("noload", None):
            join = orm.joinedload(getattr(mapper.class_, relationship.key), innerjoin=False)
            _reload_attributes(session, query_of(key).options(join), rows, [relationship.key])


def _reload_attributes(session: Any, query: Any, rows: list[Any], names: Collection[str]) -> None:
    """A row that the query does not give keeps its values, because an AsyncSession cannot load them on access."""
    before = [(row, values) for row in rows if (values := _loaded_values(row, names))]
    if not before:
        return
    try:
        for row, values in before:
            session.expire(row, list(values))
        session.scalars(query.where(_is_one_of([row for row, _ in before]))).unique().all()
    finally:
        for row, values in before:
            for name in values.keys() - vars(row).keys():
                sys.modules["sqlalchemy.orm.attributes"].set_committed_value(row, name, values[name])


def _loaded_values(row: object, names: Collection[str]) -> dict[str, object]:
    """A collection of any class appears as a list."""
    state = _state_of(row)
    values = {}
    for name in vars(row).keys() & names:
        is_collection = getattr(state.mapper.attrs[name], "uselist", False)
        values[name] = list(state.attrs[name].history.unchanged) if is_collection else vars(row)[name]
    return values


def _is_one_of(rows: list[Any]) -> Any:
    mapper = _state_of(rows[0]).mapper
    key = [getattr(mapper.class_, mapper.get_property_by_column(each).key) for each in mapper.primary_key]
    identities = [_state_of(row).identity for row in rows]
    if len(key) == 1:
        return key[0].in_([value for value, in identities])
    return sys.modules["sqlalchemy"].tuple_(*key).in_(identities)


def _reads_a_table(attribute: Any) -> bool:
    """A query_expression() does not. Only the application's query knows its value."""
    parts = sys.modules["sqlalchemy.sql.visitors"].iterate(attribute.expression)
    return any(getattr(each, "table", None) is not None for each in parts)


def _state_of(row: object) -> Any:
    return sys.modules["sqlalchemy"].inspect(row)
