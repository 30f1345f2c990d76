from __future__ import annotations

import base64
import collections
import dataclasses
import datetime
import decimal
import enum
import pathlib
import sys
import uuid
from typing import Any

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
            return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
        if is_model(type(value)):  # model_dump() would mask, rename and leave out fields
            extra = getattr(value, "model_extra", None) or {}
            return {**vars(value), **extra, _SET_FIELDS: sorted(set_fields(value))}
        if isinstance(value, _COLLECTIONS):
            return list(value)
        if isinstance(value, dict):
            return dict(value)
        if isinstance(value, bytes):
            return base64.b64encode(value).decode()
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
            return (getattr(kind, "model_construct", None) or kind.construct)(set(data.pop(_SET_FIELDS)), **data)
        if issubclass(kind, collections.defaultdict):
            return data
        if issubclass(kind, (dict, *_COLLECTIONS)):
            return getattr(kind, "_make", kind)(data)
        if issubclass(kind, bytes):
            return base64.b64decode(data)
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


def _dataclass_of(data: dict[str, Any], kind: Any) -> object:
    record = object.__new__(kind)  # without __post_init__
    for field in dataclasses.fields(kind):
        if (value := data.get(field.name, field.default)) is dataclasses.MISSING:
            if field.default_factory is dataclasses.MISSING:
                raise ValueError(f"it lacks {kind.__name__}.{field.name}: give a new field a default")
            value = field.default_factory()
        object.__setattr__(record, field.name, value)
    return record
