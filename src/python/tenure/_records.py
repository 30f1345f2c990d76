"""Takes records apart, and puts them together again. A record is a dataclass or a model of pydantic."""
from __future__ import annotations

import dataclasses
import functools
import sys
from typing import Any

from . import _rows
from ._field import Field

SET_FIELDS = ""  # in a model's data, the key of the fields that its caller has given
IS_SAVED = "<saved>"  # in the data of a row that a database has


def is_record(kind: type) -> bool:
    return dataclasses.is_dataclass(kind) or is_model(kind)


def is_model(kind: type) -> bool:
    for name in "pydantic", "pydantic.v1":
        if getattr(sys.modules.get(name), "BaseModel", None) in kind.__mro__:
            return True
    return False


@functools.lru_cache(maxsize=256)
def fields_of(kind: Any) -> dict[str, Field]:
    if dataclasses.is_dataclass(kind):
        return {each.name: Field.of_dataclass(each) for each in dataclasses.fields(kind)}
    if _is_pydantic_2(kind):
        return {name: Field.of_pydantic(each) for name, each in kind.model_fields.items()}
    return {name: Field.of_pydantic_1(each) for name, each in kind.__fields__.items()}


def set_fields(model: Any) -> set[str]:
    """The fields that the model's caller has given or assigned."""
    return set(model.model_fields_set if _is_pydantic_2(type(model)) else model.__fields_set__)


def to_data(record: Any) -> dict[str, Any]:
    """pydantic's model_dump() would mask, rename and leave out fields."""
    data = {}
    for name in _attribute_names(record):
        is_cache = isinstance(getattr(type(record), name, None), functools.cached_property)
        if not is_cache and hasattr(record, name):
            data[name] = getattr(record, name)
    if is_model(type(record)):
        data.update(getattr(record, "model_extra", None) or {})
        data[SET_FIELDS] = sorted(set_fields(record))
    if _rows.is_saved(record):
        data[IS_SAVED] = True
    return data


def from_data(data: dict[str, Any], kind: type) -> object:
    """Runs no constructor, validator or hook. A field that the data lacks gets its default."""
    record = _rows.blank(kind) if _rows.is_mapped(kind) else object.__new__(kind)
    is_saved = data.pop(IS_SAVED, False)
    if dataclasses.is_dataclass(kind):
        _fill_dataclass(record, data)
    else:
        _fill_model(record, data)
    if is_saved and _rows.is_mapped(kind):
        _rows.mark_saved(record)
    return record


def _is_pydantic_2(kind: type) -> bool:
    return hasattr(kind, "model_construct")


def _attribute_names(record: Any) -> list[str]:
    kind: Any = type(record)
    declared = list(fields_of(kind))
    if _rows.is_mapped(kind):  # its __dict__ has SQLAlchemy's state, and after a commit nothing else
        return declared
    private = list(kind.__private_attributes__) if is_model(kind) else []
    further = [name for name in getattr(record, "__dict__", ()) if not name.startswith("__")]
    return private + declared + further


def _fill_dataclass(record: Any, data: dict[str, Any]) -> None:
    kind: Any = type(record)
    values = _take(fields_of(kind), data)
    for name in fields_of(kind):
        if name not in values:
            raise ValueError(f"it lacks {kind.__name__}.{name}: give a new field a default")
    if _rows.is_mapped(kind):
        _rows.fill(record, values)
    else:
        _set_attributes(record, values | data)


def _fill_model(model: Any, data: dict[str, Any]) -> None:
    """model_construct() would run model_post_init again. See https://docs.pydantic.dev/latest/api/base_model/"""
    kind: Any = type(model)
    given = set(data.pop(SET_FIELDS))
    values = _take(fields_of(kind), data)
    private_fields = {name: Field.of_pydantic(each) for name, each in kind.__private_attributes__.items()}
    private = _take(private_fields, data, others=values)

    if _is_pydantic_2(kind):
        state = {"__pydantic_fields_set__": given,
                 "__pydantic_private__": private if private_fields else None,
                 "__pydantic_extra__": data if kind.model_config.get("extra") == "allow" else None}
        for name, value in state.items():
            if getattr(kind, name) is not value:  # the class RootModel has None, and keeps it
                object.__setattr__(model, name, value)
    else:
        _set_attributes(model, {"__fields_set__": given, **private})
        values.update(data)

    if _rows.is_mapped(kind):
        _rows.fill(model, values)
    else:
        vars(model).update(values)


def _take(fields: dict[str, Field], data: dict[str, Any], others: dict[str, Any] | None = None) -> dict[str, Any]:
    """Moves these fields out of `data`, and adds their defaults. A factory can read `others` too."""
    values = {}
    for name, field in fields.items():
        if name in data:
            values[name] = data.pop(name)
        elif field.has_default():
            values[name] = field.make_default((others or {}) | values)
    return values


def _set_attributes(record: object, attributes: dict[str, Any]) -> None:
    for name, value in attributes.items():
        # A field that has since been removed may have no slot.
        if hasattr(type(record), name) or hasattr(record, "__dict__"):
            object.__setattr__(record, name, value)
