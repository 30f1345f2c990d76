from __future__ import annotations

import copy
import dataclasses
from typing import Any, Callable, Hashable, NamedTuple

_UNDEFINED = ("PydanticUndefinedType", "UndefinedType")  # how pydantic 2 and 1 mark that there is no default


class Field(NamedTuple):
    """The default of a field, in one form for dataclasses and both versions of pydantic."""

    default: Any = dataclasses.MISSING
    factory: Callable[..., Any] | None = None
    factory_takes_values: bool = False

    @staticmethod
    def of_dataclass(declared: dataclasses.Field[Any]) -> Field:
        if declared.default_factory is dataclasses.MISSING:
            return Field(declared.default)
        return Field(factory=declared.default_factory)

    @staticmethod
    def of_pydantic(declared: Any) -> Field:
        """Takes a pydantic.Field() or a PrivateAttr(). See https://docs.pydantic.dev/latest/api/fields/"""
        if declared.default_factory is not None:
            takes_values = getattr(declared, "default_factory_takes_validated_data", False)
            return Field(factory=declared.default_factory, factory_takes_values=takes_values)
        if type(declared.default).__name__ in _UNDEFINED:
            return Field()
        return Field(declared.default)

    @staticmethod
    def of_pydantic_1(declared: Any) -> Field:
        """Takes an entry of a model's __fields__."""
        if declared.required:
            return Field()
        return Field(declared.default, declared.default_factory)

    def has_default(self) -> bool:
        field = self._unwrapped()
        return field.factory is not None or field.default is not dataclasses.MISSING

    def make_default(self, values: dict[str, Any]) -> Any:
        """What a new record would get, given the values of its other fields."""
        field = self._unwrapped()
        if field.factory is None:
            # As in pydantic, records share only a default that is hashable.
            return field.default if isinstance(field.default, Hashable) else copy.deepcopy(field.default)
        if field.factory_takes_values:
            return field.factory(values)
        return field.factory()

    def _unwrapped(self) -> Field:
        """In a dataclass of pydantic, a pydantic.Field() can stand in the place of the default."""
        kind = type(self.default)
        if kind.__name__ == "FieldInfo" and kind.__module__.startswith("pydantic."):
            return Field.of_pydantic(self.default)
        return self
