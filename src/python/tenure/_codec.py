from __future__ import annotations

import dataclasses
import functools
import hashlib
import inspect
import json
import typing
from typing import Any, Callable

from . import _c, errors
from ._c import Text
from ._worker import refuse_awaitable
from .serializer import CLASS_KEY, Serializer, has_such_union, is_model, is_record, is_rich, types_in


class Codec:
    """The fingerprints and stored results of one function. For plain JSON, all releases must agree on both."""

    def __init__(self, function: Callable[..., Any], fingerprint: Callable[..., Text] | None,
                 serializer: Serializer | None) -> None:
        self.signature = inspect.signature(function)
        self._function, self._fingerprint = function, fingerprint
        self._serializer, self._is_replaced = serializer or Serializer(), serializer is not None

    def fingerprint(self, instance: tuple[object, ...], arguments: tuple[object, ...],
                    keywords: dict[str, object]) -> str:
        """`instance` is empty for a function. A mistake raises TypeError here, before the function has run."""
        bound = self.signature.bind(*instance, None, *arguments, **keywords)
        self._result_type
        if self._fingerprint is not None:
            return hashlib.sha256(_c.slice_of(self._fingerprint(*instance, *arguments, **keywords)).read()).hexdigest()
        # Without defaults, so that a new optional parameter changes no fingerprint.
        given = {name: value for name, value in list(bound.arguments.items())[len(instance) + 1:]
                 if not _is_same(value, self.signature.parameters[name].default)}
        try:
            return hashlib.sha256(_dumps(given, self._argument_to_json, sort_keys=True).encode()).hexdigest()
        except (TypeError, ValueError, RecursionError) as error:
            raise TypeError(f"the arguments must be JSON, or give idempotent() a fingerprint: {error}") from None

    def encode(self, result: object) -> bytes:
        """The operation has taken effect. So a failure here is one that is stored, and it does not run again."""
        refuse_awaitable(result)
        try:
            return _dumps(result, self._result_to_json, ensure_ascii=False).encode(errors="backslashreplace")
        except (TypeError, ValueError, LookupError, AttributeError, RecursionError) as error:
            raise errors.FailedPrecondition(f"the function has run, but its result is not JSON: {error}") from error

    def decode(self, response: bytes) -> object:
        data, (annotation, _) = json.loads(response), self._result_type
        try:
            return data if annotation is None else self._serializer.from_json(data, annotation)
        except (TypeError, ValueError, ArithmeticError, AttributeError) as error:
            raise errors.Internal(f"the function has run, but its stored result is no {annotation}: {error}") from error

    @functools.cached_property
    def _result_type(self) -> tuple[Any, bool]:
        """None for plain JSON, and whether records need their class. The class may be defined after the function."""
        function = inspect.unwrap(getattr(self._function, "func", self._function))
        holder = type("", (), {"__annotations__": {"return": self.signature.return_annotation}})
        try:
            near = dict(inspect.getclosurevars(function).nonlocals) if inspect.isfunction(function) else {}
            annotation = typing.get_type_hints(holder, getattr(function, "__globals__", {}), near)["return"]
        except (NameError, TypeError, ValueError, SyntaxError, AttributeError):  # it is only for a type checker
            annotation = Any
        if self._is_replaced or any(map(is_rich, list(types_in(annotation, [])))):
            return annotation, has_such_union(annotation)
        return None, False

    def _result_to_json(self, value: Any) -> Any:
        data = self._serializer.to_json(value)
        tagged = self._result_type[1] and is_record(type(value)) and isinstance(data, dict)
        return {**data, CLASS_KEY: type(value).__name__} if tagged else data

    def _argument_to_json(self, value: Any) -> Any:
        """Leaves out defaults, which a deployment can add, and which can differ in a retry."""
        if is_model(type(value)):
            given = value.model_fields_set if hasattr(value, "model_dump") else value.__fields_set__
            return {name: each for name, each in value if name in given}
        if type(value).__module__.startswith(("pydantic", "ipaddress", "pathlib")):
            return str(value.get_secret_value() if hasattr(value, "get_secret_value") else value)
        data = self._serializer.to_json(value)
        if dataclasses.is_dataclass(value) and isinstance(data, dict):
            defaults = {field.name: field.default for field in dataclasses.fields(value)}
            return {name: each for name, each in data.items() if not _is_same(each, defaults.get(name, self))}
        return data


def _is_same(value: object, default: object) -> bool:
    return type(value) is type(default) and (value == default) is True


def _dumps(value: object, convert: Callable[[Any], Any], **options: Any) -> str:
    def plain(each: Any, is_field: bool) -> Any:
        if each is None or isinstance(each, (str, int, float)):
            return each
        if isinstance(each, dict):
            return {plain(key, is_field): plain(part, is_field) for key, part in each.items()}
        if isinstance(each, (list, tuple)):
            return [plain(part, is_field) for part in each]
        if is_field and isinstance(each, (set, frozenset)):  # a field's annotation brings the set back
            return sorted(plain(list(each), is_field), key=repr)
        return plain(convert(each), True)

    try:
        return json.dumps(value, separators=(",", ":"), **options)
    except TypeError:
        return json.dumps(plain(value, False), separators=(",", ":"), **options)
