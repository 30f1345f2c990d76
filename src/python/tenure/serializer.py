from __future__ import annotations

import dataclasses
import datetime
import decimal
import enum
import json
import sys
import types
import typing
import uuid
from typing import Any, Iterator

_TEXTS = (decimal.Decimal, uuid.UUID)
_TIMES = (datetime.date, datetime.time)
_UNIONS = (typing.Union, types.UnionType)
CLASS_KEY = "__tenure_class__"  # tells the classes of a union apart


class Serializer:
    """Converts the arguments and results of idempotent functions to JSON, and the results back.

    It knows dataclasses, pydantic's models, Decimal, UUID, enums, dates and times. For further types, override both
    methods, and call super() for the rest.
    """

    def to_json(self, value: Any) -> Any:
        """Gets each value that is not JSON. The parts of its result are converted in turn. Raises TypeError."""
        if isinstance(value, _TEXTS):
            return str(value)
        if isinstance(value, _TIMES):
            return value.isoformat()
        if isinstance(value, enum.Enum):
            return value.value
        if dataclasses.is_dataclass(type(value)):
            return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
        if is_model(type(value)):
            if hasattr(value, "model_dump"):
                return value.model_dump(mode="json", by_alias=True, round_trip=True)
            # pydantic 1 would make a float of a Decimal.
            return json.loads(value.json(by_alias=True, encoder=lambda each: (
                str(each) if isinstance(each, decimal.Decimal) else value.__json_encoder__(each))))
        raise TypeError(f"{type(value).__name__} is not JSON: give idempotent() a serializer that knows it")

    def from_json(self, data: Any, annotation: Any) -> Any:
        """Gets the decoded result with the function's return annotation, and then each part with its own."""
        annotation = _unaliased(annotation)
        kind, parts = typing.get_origin(annotation) or annotation, typing.get_args(annotation)
        if kind in _UNIONS:
            return self._from_union(data, parts)
        if data is None or not isinstance(kind, type):
            return data
        if is_record(kind):
            return self._from_record(data, annotation)
        if issubclass(kind, (*_TEXTS, enum.Enum)):
            return kind(data)
        if issubclass(kind, _TIMES):
            return kind.fromisoformat(data)
        if isinstance(data, dict) and typing.is_typeddict(kind):
            return {key: self.from_json(each, _hints(kind).get(key)) for key, each in data.items()}
        if isinstance(data, dict) and len(parts) == 2:
            return {self._from_key(key, parts[0]): self.from_json(each, parts[1]) for key, each in data.items()}
        if isinstance(data, list) and hasattr(kind, "_fields"):
            return annotation(*map(self.from_json, data, map(_hints(kind).get, getattr(kind, "_fields"))))
        if isinstance(data, list):
            fixed = kind is tuple and len(parts) == len(data) and ... not in parts
            items = map(self.from_json, data, parts if fixed else (parts[:1] or (Any,)) * len(data))
            return kind(items) if kind in (tuple, set, frozenset) else list(items)
        return data

    def _from_key(self, key: str, annotation: Any) -> Any:
        numeric = isinstance(annotation, type) and issubclass(annotation, (int, float))
        return self.from_json(json.loads(key) if numeric else key, annotation)

    def _from_union(self, data: Any, choices: tuple[Any, ...]) -> Any:
        if isinstance(data, dict) and CLASS_KEY in data:
            records = tuple(each for each in choices if is_record(typing.get_origin(each) or each))
            choices = tuple(each for each in records if each.__name__ == data[CLASS_KEY]) or records
        elif type(data) in choices:
            return data
        for choice in choices:
            kind = typing.get_origin(choice) or choice
            if kind in (str, int, float, bool, type(None)) or (isinstance(data, dict) and CLASS_KEY not in data and
                                                               is_record(kind) and needs_classes(choices)):
                continue
            try:
                return self.from_json(data, choice)
            except (TypeError, ValueError, ArithmeticError, AttributeError):
                if choice is choices[-1] or choices[1:] == (type(None),):
                    raise
        return data

    def _from_record(self, data: Any, annotation: Any) -> Any:
        kind = typing.get_origin(annotation) or annotation
        if isinstance(data, dict):
            data = {key: each for key, each in data.items() if key != CLASS_KEY}
        if is_model(kind):
            return (getattr(kind, "model_validate_json", None) or kind.parse_raw)(json.dumps(data))
        record = object.__new__(kind)  # __post_init__ has run once already
        hints, variables = _hints(kind), dict(zip(getattr(kind, "__parameters__", ()), typing.get_args(annotation)))
        for field in dataclasses.fields(kind):
            if field.name in data.keys():
                value = self.from_json(data[field.name], _filled(hints.get(field.name), variables))
            elif field.default_factory is not dataclasses.MISSING:
                value = field.default_factory()
            elif (value := field.default) is dataclasses.MISSING:
                raise ValueError(f"it lacks {kind.__name__}.{field.name}: give a new field a default")
            object.__setattr__(record, field.name, value)
        return record


def is_model(kind: object) -> bool:
    bases = tuple(module.BaseModel for name in ("pydantic", "pydantic.v1") if (module := sys.modules.get(name)))
    return any(base in getattr(kind, "__mro__", ()) for base in bases)


def is_record(kind: object) -> bool:
    return isinstance(kind, type) and (dataclasses.is_dataclass(kind) or is_model(kind))


def is_rich(kind: Any) -> bool:
    """Whether only a Serializer makes JSON of it."""
    return is_record(kind) or (isinstance(kind, type) and not typing.get_args(kind) and
                               issubclass(kind, (*_TEXTS, *_TIMES, enum.Enum)) and not issubclass(kind, (str, int)))


def needs_classes(choices: tuple[Any, ...]) -> bool:
    """Whether the JSON of a record could also be another choice of this union."""
    kinds = [typing.get_origin(each) or each for each in choices]
    return len(kinds) - kinds.count(type(None)) > 1 and any(map(is_record, kinds))


def has_such_union(annotation: Any) -> bool:
    return any(typing.get_origin(each) in _UNIONS and needs_classes(typing.get_args(each))
               for each in types_in(annotation, []))


def types_in(annotation: Any, seen: list[object]) -> Iterator[Any]:
    annotation = _unaliased(annotation)
    if annotation in seen:
        return
    seen.append(annotation)
    yield annotation
    has_fields = isinstance(annotation, type) and not is_model(annotation)
    for part in (typing.get_origin(annotation), *typing.get_args(annotation),
                 *(_hints(annotation).values() if has_fields else ())):
        yield from types_in(part, seen)


def _unaliased(annotation: Any) -> Any:
    """Looks through a NewType, and through the statement `type`."""
    inner = getattr(annotation, "__supertype__", None) or getattr(annotation, "__value__", None)
    return annotation if inner is None else _unaliased(inner)


def _filled(annotation: Any, variables: dict[Any, Any]) -> Any:
    if isinstance(annotation, typing.TypeVar):
        return variables.get(annotation, Any)
    free = getattr(annotation, "__parameters__", ()) if typing.get_origin(annotation) else ()
    return annotation[tuple(variables.get(each, Any) for each in free)] if free else annotation


def _hints(kind: type) -> dict[str, Any]:
    try:
        return typing.get_type_hints(kind)
    except (NameError, TypeError) as error:
        if is_record(kind):
            raise TypeError(f"cannot read the annotations of {kind.__name__}: {error}") from None
        return {}
