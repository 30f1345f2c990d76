from __future__ import annotations

import base64
import collections
import datetime
import decimal
import enum
import pathlib
import uuid
import zoneinfo
from typing import Any

from . import _records

_COLLECTIONS = (list, tuple, set, frozenset, collections.deque)
_TEXTS = (decimal.Decimal, uuid.UUID, pathlib.PurePath)
_TIMES = (datetime.date, datetime.time)


class Serializer:
    """Converts the arguments and results of idempotent functions that are not JSON.

    It knows dataclasses, pydantic's models, Decimal, UUID, enums, bytes, paths, times and the built-in collections. For
    further types, override both methods, and call super() for the rest.
    """

    def to_json(self, value: Any) -> Any:
        """Returns a text, a number, a list or a dict, whose parts are converted in turn. Raises TypeError."""
        if isinstance(value, enum.Enum):
            return value.value
        if _records.is_record(type(value)):
            return _records.to_data(value)
        if isinstance(value, _COLLECTIONS):
            return list(value)
        if isinstance(value, dict):
            return dict(value)
        if isinstance(value, bytes):
            return base64.b64encode(value).decode()
        if isinstance(value, datetime.datetime):
            return _text_with_zone(value)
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
        if _records.is_record(kind):
            return _records.from_data(data, kind)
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


def _text_with_zone(instant: datetime.datetime) -> str:
    zone = getattr(instant.tzinfo, "key", None)
    if zone:
        return f"{instant.isoformat()}[{zone}]"  # RFC 9557
    return instant.isoformat()


def _is_text(kind: type) -> bool:
    is_url = kind.__module__.startswith("pydantic") and kind.__name__.endswith(("Url", "Dsn"))
    return is_url or issubclass(kind, _TEXTS) or kind.__module__ == "ipaddress"
