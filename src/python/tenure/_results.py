from __future__ import annotations

import enum
import functools
import json
import sys
from typing import Any

from . import errors
from ._worker import refuse_awaitable
from .serializer import Serializer

_TYPED = b" "  # begins a result in which each JSON object is {"module:class": data}


def is_scalar(value: object) -> bool:
    return value is None or (isinstance(value, (str, int, float)) and not isinstance(value, enum.Enum))


class Results:
    """Encodes the results of one function. Plain JSON is stored as it is, so that every release can read it."""

    def __init__(self, serializer: Serializer) -> None:
        self._serializer = serializer
        self._classes: dict[str, type] = {}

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
            return list(map(self._pack, value))
        if kind is dict:
            return {"": [self._pack(part) for item in value.items() for part in item]}
        name = f"{kind.__module__}:{kind.__qualname__}"
        self._classes[name] = kind
        return {name: self._pack(self._serializer.to_json(value))}

    def _unpack(self, packed: dict[str, Any]) -> object:
        (name, data), = packed.items()
        if not name:
            return dict(zip(data[::2], data[1::2]))
        if name not in self._classes:
            self._classes[name] = _loaded_class(*name.split(":", 1))
        return self._serializer.from_json(data, self._classes[name])


def _dumps(value: object) -> bytes:
    return json.dumps(value, separators=(",", ":"), ensure_ascii=False).encode(errors="backslashreplace")


def _loaded_class(module: str, name: str) -> type:
    """Imports nothing. A class that is local, or has moved, is found by its name."""
    named = functools.reduce(lambda outer, part: getattr(outer, part, None), name.split("."), sys.modules.get(module))
    if isinstance(named, type):
        return named
    classes: list[type] = [object]
    for each in classes:
        classes += [below for below in type.__subclasses__(each) if below.__bases__[0] is each]
    namesakes = {each.__module__: each for each in classes if each.__qualname__ == name}
    if not namesakes and "[" in name:  # a generic model that this process has not given these parameters
        return _loaded_class(module, name.partition("[")[0])
    if module not in namesakes and len(namesakes) != 1:
        raise LookupError(f"import the class {module}.{name}, or keep that name as an alias")
    return namesakes[module] if module in namesakes else namesakes.popitem()[1]
