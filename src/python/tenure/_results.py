from __future__ import annotations

import enum
import json
from typing import Any

from . import errors
from ._classes import Classes
from ._worker import refuse_awaitable
from .serializer import Serializer

_TYPED = b" "  # begins a result in which each JSON object is {"module:class": data}
_DICT = ""  # in the place of a class. Its data is a list in which keys and values alternate


def is_scalar(value: object) -> bool:
    return value is None or (isinstance(value, (str, int, float)) and not isinstance(value, enum.Enum))


class Results:
    """Encodes the results of one function. Plain JSON is stored as it is, so that every release can read it."""

    def __init__(self, serializer: Serializer, classes: Classes) -> None:
        self._serializer = serializer
        self._classes = classes

    def encode(self, result: object) -> bytes:
        """The operation has taken effect. So a failure here is one that is stored, and it does not run again."""
        refuse_awaitable(result)
        try:
            try:
                return _dumps(result)
            except TypeError:
                return _TYPED + _dumps(self._pack(result))
        except Exception as error:
            raise errors.FailedPrecondition(f"the function has run, but its result is not JSON: {error}") from error

    def decode(self, response: bytes) -> object:
        try:
            return json.loads(response, object_hook=self._unpack if response.startswith(_TYPED) else None)
        except (TypeError, ValueError, LookupError, AttributeError) as error:
            raise errors.Internal(f"the function has run, but its stored result cannot be read: {error}") from error

    def _pack(self, value: Any) -> object:
        kind = type(value)
        if is_scalar(value):
            return value
        if kind is list:
            return [self._pack(each) for each in value]
        if kind is dict:
            keys_and_values = [self._pack(part) for item in value.items() for part in item]
            return {_DICT: keys_and_values}
        return {self._classes.name_of(kind): self._pack(self._serializer.to_json(value))}

    def _unpack(self, packed: dict[str, Any]) -> object:
        [(name, data)] = packed.items()
        if name == _DICT:
            return dict(zip(data[::2], data[1::2]))
        return self._serializer.from_json(data, self._classes.named(name))


def _dumps(value: object) -> bytes:
    return json.dumps(value, separators=(",", ":"), ensure_ascii=False).encode(errors="backslashreplace")
