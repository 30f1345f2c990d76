"""The default fingerprint of a call. It must never change, or retries fail during a deployment.

It leaves defaults out, so that a new optional parameter or field changes nothing.
"""
from __future__ import annotations

import dataclasses
import decimal
import inspect
import json
from typing import Any

from ._results import is_scalar
from .serializer import Serializer, is_model, set_fields

_EXACT = decimal.Context(prec=decimal.MAX_PREC)


def describe(bound: inspect.BoundArguments, skipped: int, serializer: Serializer) -> str:
    given = {name: value for name, value in list(bound.arguments.items())[skipped:]
             if not _is_same(value, bound.signature.parameters[name].default)}
    try:
        try:
            return json.dumps(given, sort_keys=True, separators=(",", ":"))
        except TypeError:
            return _text_of(given, serializer)
    except (TypeError, ValueError, RecursionError) as error:
        raise TypeError(f"the arguments must be JSON, or give idempotent() a fingerprint: {error}") from None


def _text_of(value: Any, serializer: Serializer) -> str:
    if is_scalar(value):
        return json.dumps(value)
    if isinstance(value, (list, tuple)):
        return "[%s]" % ",".join(_text_of(each, serializer) for each in value)
    if isinstance(value, (dict, set, frozenset)):
        parts = value.items() if isinstance(value, dict) else value
        return "{%s}" % ",".join(sorted(_text_of(each, serializer) for each in parts))
    data = serializer.to_json(value.normalize(_EXACT) if isinstance(value, decimal.Decimal) else value)
    if isinstance(data, dict) and (dataclasses.is_dataclass(value) or is_model(type(value))):
        data = {name: each for name, each in data.items() if name and not _is_default(value, name, each)}
    return f"{type(value).__qualname__}({_text_of(data, serializer)})"


def _is_default(record: Any, name: str, value: object) -> bool:
    if is_model(kind := type(record)):
        field = (kind.model_fields if hasattr(kind, "model_dump") else kind.__fields__).get(name)
    else:
        field = next((each for each in dataclasses.fields(kind) if each.name == name), None)
    is_set = is_model(kind) and name in set_fields(record)
    if field is None:  # a private or derived attribute, unless a serializer has added it
        return not is_set and hasattr(record, name)
    if is_set and value is None:  # in a PATCH, that clears the field
        return False
    if not callable(field.default_factory):
        return _is_same(value, field.default)
    if isinstance(value, (list, dict, set)):
        return not value
    # Such as an id or a time, which differs in a retry. What hashes by value was not changed in place.
    return is_model(kind) and not is_set and type(value).__hash__ not in (None, object.__hash__)


def _is_same(value: object, default: object) -> bool:
    return type(value) is type(default) and (value == default) is True
