"""Rows are the records that SQLAlchemy maps to a table, such as those of SQLModel.

See https://docs.sqlalchemy.org/en/20/orm/mapping_styles.html
"""
from __future__ import annotations

import sys
from typing import Any


def is_mapped(kind: type) -> bool:
    return _inspect(kind) is not None


def is_saved(record: object) -> bool:
    """Whether the record was written to a database, or read from one."""
    return is_mapped(type(record)) and bool(_inspect(record).has_identity)


def given_relationships(record: object) -> dict[str, list[object]]:
    """The rows that a row which is not saved refers to. A saved one among them appears as its primary key."""
    if not is_mapped(type(record)) or is_saved(record):
        return {}
    state = _inspect(record)
    given = {}
    for name in state.mapper.relationships.keys():
        rows = [each for each in state.attrs[name].history.added if each is not None]
        if rows:
            given[name] = [_inspect(each).identity or each for each in rows]
    return given


def mark_saved(row: object) -> None:
    """Its relationships then raise, and do not pass for empty ones."""
    sys.modules["sqlalchemy.orm"].make_transient_to_detached(row)


def blank(kind: type) -> object:
    """A row without values, made as a query makes it. It belongs to no session."""
    mapper = _inspect(kind)
    mapper.registry.configure(cascade=True)
    return mapper.class_manager.new_instance()


def fill(row: object, values: dict[str, Any]) -> None:
    """Runs no validator and no listener."""
    mapped = _inspect(type(row)).attrs
    for name, value in values.items():
        if name in mapped:
            sys.modules["sqlalchemy.orm.attributes"].set_committed_value(row, name, value)
        else:
            vars(row)[name] = value


def _inspect(subject: object) -> Any:
    inspect = getattr(sys.modules.get("sqlalchemy"), "inspect", None)
    if inspect is None:  # a program that has not imported SQLAlchemy has no rows
        return None
    return inspect(subject, raiseerr=False)
