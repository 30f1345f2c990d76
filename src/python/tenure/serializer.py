from __future__ import annotations

import base64
import collections
import dataclasses
import datetime
import decimal
import enum
import functools
import pathlib
import sys
import uuid
import zoneinfo
from typing import Any, Iterable

_COLLECTIONS = (list, tuple, set, frozenset, collections.deque)
_TEXTS = (decimal.Decimal, uuid.UUID, pathlib.PurePath)
_TIMES = (datetime.date, datetime.time)
_SET_FIELDS = ""  # the key of the fields that a model's caller has given


class Serializer:
    """Converts the arguments and results of idempotent functions that are not JSON.

    It knows dataclasses, pydantic's models, Decimal, UUID, enums, bytes, paths, times and the built-in collections. For
    further types, override both methods, and call super() for the rest.
    """

    def to_json(self, value: Any) -> Any:
        """Returns a text, a number, a list or a dict, whose parts are converted in turn. Raises TypeError."""
        if isinstance(value, enum.Enum):
            return value.value
        if dataclasses.is_dataclass(type(value)):
            return _attributes(value, (field.name for field in dataclasses.fields(value)))
        if is_model(type(value)):  # model_dump() would mask, rename and leave out fields
            extra = getattr(value, "model_extra", None) or {}
            return {**_attributes(value, value.__private_attributes__), **extra, _SET_FIELDS: sorted(set_fields(value))}
        if isinstance(value, _COLLECTIONS):
            return list(value)
        if isinstance(value, dict):
            return dict(value)
        if isinstance(value, bytes):
            return base64.b64encode(value).decode()
        if isinstance(value, datetime.datetime) and (zone := getattr(value.tzinfo, "key", None)):
            return f"{value.isoformat()}[{zone}]"  # RFC 9557
        if isinstance(value, _TIMES):
            return value.isoformat()
        if isinstance(value, datetime.timedelta):
            return value // datetime.timedelta(microseconds=1)
        if _is_text(type(value)):
            return str(value)
        if hasattr(value, "get_secret_value"):
            return value.get_secret_value()
        raise TypeError(f"{type(value).__name__} is not JSON: give idempotent() a serializer that knows it")

    def from_json(self, data: Any, kind: Any) -> Any:
        """Makes a value of the class `kind` from the result of to_json(). No validator runs a second time."""
        if issubclass(kind, enum.Enum) or _is_text(kind) or hasattr(kind, "get_secret_value"):
            return kind(data)
        if dataclasses.is_dataclass(kind):
            return _dataclass_of(data, kind)
        if is_model(kind):
            return _model_of(data, kind)
        if issubclass(kind, collections.defaultdict):
            return data
        if issubclass(kind, (dict, *_COLLECTIONS)):
            return getattr(kind, "_make", kind)(data)
        if issubclass(kind, bytes):
            return base64.b64decode(data)
        if issubclass(kind, datetime.datetime) and "[" in data:
            instant, zone = data[:-1].split("[")
            return kind.fromisoformat(instant).astimezone(zoneinfo.ZoneInfo(zone))
        if issubclass(kind, _TIMES):
            return kind.fromisoformat(data)
        if issubclass(kind, datetime.timedelta):
            return kind(microseconds=data)
        raise TypeError(f"the serializer does not know {kind.__name__}")


def is_model(kind: type) -> bool:
    return any(module.BaseModel in kind.__mro__
               for name in ("pydantic", "pydantic.v1") if (module := sys.modules.get(name)))


def set_fields(model: Any) -> set[str]:
    return set(model.model_fields_set if hasattr(model, "model_dump") else model.__fields_set__)


def _is_text(kind: type) -> bool:
    return (issubclass(kind, _TEXTS) or kind.__module__ == "ipaddress" or
            (kind.__module__.startswith("pydantic") and kind.__name__.endswith(("Url", "Dsn"))))


def _attributes(record: object, declared: Iterable[str]) -> dict[str, Any]:
    further = (name for name in getattr(record, "__dict__", ()) if not name.startswith("__") or name == "__root__")
    return {name: getattr(record, name) for name in (*declared, *further)
            if not isinstance(getattr(type(record), name, None), functools.cached_property) and hasattr(record, name)}


def _dataclass_of(data: dict[str, Any], kind: Any) -> object:
    for field in dataclasses.fields(kind):
        if data.setdefault(field.name, field.default) is dataclasses.MISSING:
            if field.default_factory is dataclasses.MISSING:
                raise ValueError(f"it lacks {kind.__name__}.{field.name}: give a new field a default")
            data[field.name] = field.default_factory()
    return _assemble(kind, data)


def _model_of(data: dict[str, Any], kind: Any) -> object:
    """model_construct() would run model_post_init again. See https://docs.pydantic.dev/latest/api/base_model/"""
    given, is_version_2 = set(data.pop(_SET_FIELDS)), hasattr(kind, "model_dump")
    private = {name: data.pop(name) for name in kind.__private_attributes__ if name in data}
    fields = {}
    for name, field in (kind.model_fields if is_version_2 else kind.__fields__).items():
        if name in data:
            fields[name] = data.pop(name)
        elif not (field.is_required() if is_version_2 else field.required):
            fields[name] = field.default_factory() if field.default_factory else field.get_default()
    if not is_version_2:
        return _assemble(kind, {"__dict__": {**fields, **data}, "__fields_set__": given, **private})
    extra = data if kind.model_config.get("extra") == "allow" else None
    state = {"__pydantic_private__": private if kind.__private_attributes__ else None, "__pydantic_extra__": extra}
    needed = {name: value for name, value in state.items() if getattr(kind, name) is not value}  # a RootModel has None
    return _assemble(kind, {"__dict__": fields, "__pydantic_fields_set__": given, **needed})


def _assemble(kind: type, attributes: dict[str, Any]) -> object:
    """Runs no code of the class. A field that has since been removed may have no slot."""
    record: object = object.__new__(kind)
    for name, value in attributes.items():
        if hasattr(kind, name) or hasattr(record, "__dict__"):
            object.__setattr__(record, name, value)
    return record
