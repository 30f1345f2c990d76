"""The default fingerprint of a call.

A retry must match the fingerprint of the first call's arguments, even if a deployment has added a field to their class
meanwhile. So a call can have several forms of its fingerprint. Arguments that are plain JSON have only one.

Each new key gets the first form, which must never change, or retries fail during a deployment. It leaves out plain
defaults, empty collections that are the default, and immutable values from a model's factories. Other values from a
factory count, such as ["web"]. To leave them out, each call would have to run the factory, whose result can change
between a call and its retry.

Rule. Only after a mismatch, the call tries the forms that earlier code can have stored:

- The form of a class that lacked some fields. Each of those must have its default, and the caller of a model must not
  have given it. If two calls of a factory differ, as with uuid4, any value passes.
- The form of release 0.4.0. It leaves out each empty collection of a field with a factory, and each field that a new
  row lacks. It counts an explicit None in a saved row.

No such form leaves out a value of a saved row, or a relationship of a new one. Release 0.4.0 gives all expired rows of
a table one fingerprint, so that key may belong to any of them.

Argument. A first form lacks a field only if the field has its default, or the class does not have it. So a form that
leaves out defaults matches only the same call. There is one ambiguity. If `tags` defaults to ["web"], a key of 0.4.0
for `tags=[]` equals a key from before `tags` existed. Such a key answers both calls.
"""
from __future__ import annotations

import decimal
import inspect
import itertools
import json
from typing import Any, Collection, Iterator

from . import _records, _rows
from ._field import Field
from ._results import is_scalar
from .serializer import Serializer

_EXACT = decimal.Context(prec=decimal.MAX_PREC)
_CHOICES_MAX = 64  # each costs a request or two. It covers all choices among six fields

_FieldName = tuple[type, str]


def forms(bound: inspect.BoundArguments, skipped: int, serializer: Serializer) -> Iterator[str]:
    """First the text that a new key gets. Then those that earlier code can have stored for the same call."""
    given = {}
    for name, value in list(bound.arguments.items())[skipped:]:
        if not _is_same(value, bound.signature.parameters[name].default):
            given[name] = value

    try:
        plain = _plain_json(given)
        first = plain or _Form(serializer).text_of(given)
    except (TypeError, ValueError, RecursionError) as error:
        raise TypeError(f"the arguments must be JSON, or give idempotent() a fingerprint: {error}") from None
    yield first
    if plain:
        return

    tried = {first}
    for text in _earlier_forms(given, serializer):
        if text not in tried:
            tried.add(text)
            yield text


def _plain_json(given: dict[str, Any]) -> str | None:
    try:
        return json.dumps(given, sort_keys=True, separators=(",", ":"))
    except TypeError:
        return None


def _earlier_forms(given: dict[str, Any], serializer: Serializer) -> Iterator[str]:
    survey = _Survey(serializer)
    survey.text_of(given)
    for new_fields in itertools.islice(_choices(survey.fields_at_default()), _CHOICES_MAX):
        yield _Form(serializer, new_fields).text_of(given)
        yield _Form040(serializer, new_fields).text_of(given)


def _choices(fields: list[_FieldName]) -> Iterator[Collection[_FieldName]]:
    """Which of them a deployment may have added: none, all, one, two and so on."""
    yield ()
    yield fields
    for count in range(1, len(fields)):
        yield from itertools.combinations(fields, count)


class _Form:
    """Writes values as text, as if their classes did not have the `new_fields`."""

    def __init__(self, serializer: Serializer, new_fields: Collection[_FieldName] = ()) -> None:
        self._serializer = serializer
        self._new_fields = new_fields
        self._outer_rows: list[int] = []  # the ids of those whose relationships are being written

    def text_of(self, value: Any) -> str:
        if is_scalar(value):
            return json.dumps(value)
        if isinstance(value, (list, tuple)):
            return "[" + ",".join(self.text_of(each) for each in value) + "]"
        if isinstance(value, (dict, set, frozenset)):
            parts = value.items() if isinstance(value, dict) else value
            return "{" + ",".join(sorted(self.text_of(each) for each in parts)) + "}"
        return f"{type(value).__qualname__}({self.text_of(self._data_of(value))})"

    def _data_of(self, value: Any) -> Any:
        if isinstance(value, decimal.Decimal):
            value = value.normalize(_EXACT)
        data = self._serializer.to_json(value)
        if not isinstance(data, dict) or not _records.is_record(type(value)):
            return data
        fields = _records.fields_of(value.__class__)
        counting = {name: each for name, each in data.items() if self._counts(value, name, fields.get(name), each)}
        return counting | self._related_to(value)

    def _related_to(self, record: object) -> dict[str, list[str]]:
        """The rows that a caller has put into a new row, such as the lines of an order. But no way back to it."""
        related = {}
        self._outer_rows.append(id(record))
        for name, rows in _rows.given_relationships(record).items():
            if not any(id(each) in self._outer_rows for each in rows):
                related[name] = sorted(self.text_of(each) for each in rows)
        self._outer_rows.pop()
        return related

    def _counts(self, record: object, name: str, field: Field | None, value: object) -> bool:
        if name in (_records.SET_FIELDS, _records.IS_SAVED) or (type(record), name) in self._new_fields:
            return False
        if field is None:  # only an extra of the caller or serializer counts, and no private or derived attribute
            return _is_set(record, name) or not hasattr(record, name)
        if value is None and self._none_counts(record, name):
            return True
        if field.factory is None:
            return not _is_same(value, field.default)
        if _is_empty(value):
            return self._empty_counts(record, field)
        return not _is_untouched(record, name, value)  # such as an id or a time, which differs in a retry

    def _none_counts(self, record: object, name: str) -> bool:
        """In a PATCH, an explicit None clears the field. A saved row must equal the one that a retry reads."""
        return _is_set(record, name) and not _rows.is_saved(record)

    def _empty_counts(self, record: object, field: Field) -> bool:
        """An empty collection counts if the default is something else."""
        if field.factory in (list, dict, set):
            return False
        try:
            return not _is_empty(field.make_default(_records.to_data(record)))
        except Exception:  # the factory is the application's, and may not work here
            return False


class _Form040(_Form):
    """What release 0.4.0 stores, unless that lacks values of a row."""

    def _counts(self, record: object, name: str, field: Field | None, value: object) -> bool:
        is_new_row = _records.is_model(type(record)) and _rows.is_mapped(type(record)) and not _rows.is_saved(record)
        if is_new_row and field is not None and value is None and name not in vars(record):
            return False  # such as an id that the database will fill in
        return super()._counts(record, name, field, value)

    def _none_counts(self, record: object, name: str) -> bool:
        return _is_set(record, name)

    def _empty_counts(self, record: object, field: Field) -> bool:
        return _rows.is_saved(record) and super()._empty_counts(record, field)


class _Survey(_Form):
    """Finds the fields that count although they have their default, in each record that text_of() meets."""

    def __init__(self, serializer: Serializer) -> None:
        super().__init__(serializer)
        self._is_at_default: dict[_FieldName, bool] = {}

    def fields_at_default(self) -> list[_FieldName]:
        return [name for name, is_at_default in self._is_at_default.items() if is_at_default]

    def _counts(self, record: object, name: str, field: Field | None, value: object) -> bool:
        counts = super()._counts(record, name, field, value)
        field_name = (type(record), name)
        if counts and field is not None and self._is_at_default.get(field_name, True):
            self._is_at_default[field_name] = self._has_its_default(record, name, field, value)
        return counts

    def _has_its_default(self, record: object, name: str, field: Field, value: object) -> bool:
        if not field.has_default() or _rows.is_saved(record) or _is_set(record, name):
            return False
        if _is_untouched(record, name, value):  # a validator has converted the default
            return True
        form = _Form(self._serializer)
        try:
            default = form.text_of(field.make_default(_records.to_data(record)))
            next_default = form.text_of(field.make_default(_records.to_data(record)))
        except Exception:  # the factory is the application's, and may not work here
            return False
        if default != next_default:  # such as a random id, so any value can be a default
            return True
        return form.text_of(value) == default


def _is_set(record: object, name: str) -> bool:
    """Whether the caller is known to have given the field. A dataclass does not tell."""
    return _records.is_model(type(record)) and name in _records.set_fields(record)


def _is_untouched(record: object, name: str, value: object) -> bool:
    """Whether the field is known to have the value that its class gave it. A saved row has those of its database."""
    if not _records.is_model(type(record)) or _rows.is_saved(record) or _is_set(record, name):
        return False
    can_change_in_place = isinstance(value, (list, dict, set)) or type(value).__hash__ in (None, object.__hash__)
    return not can_change_in_place


def _is_empty(value: object) -> bool:
    return isinstance(value, (list, dict, set)) and not value


def _is_same(value: object, default: object) -> bool:
    return type(value) is type(default) and (value == default) is True
