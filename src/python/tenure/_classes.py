"""Finds the class that a stored result names, by the rules in the docstring of Idempotent. It loads no module.

A module that exists but is not loaded may still have the class. So a class of that name in another module does not
prove that the class has moved. importlib.util.find_spec tells whether the module exists, without running it. If another
thread is importing the module, the replay waits for that thread.
"""
from __future__ import annotations

import functools
import importlib
import importlib.util
import inspect
import pathlib
import sys
import types
import typing
from typing import Any


class Classes:
    """The classes in the results of one function, by their stored names, such as "billing:Status"."""

    def __init__(self, function: Any, return_annotation: object) -> None:
        self._function = function
        self._return_annotation = return_annotation
        self._known: dict[str, type] = {}

    def name_of(self, kind: type) -> str:
        stored_name = f"{kind.__module__}:{kind.__qualname__}"
        self._known[stored_name] = kind
        return stored_name

    def named(self, stored_name: str) -> type:
        """Raises LookupError."""
        if stored_name not in self._known:
            module, name = stored_name.split(":", 1)
            self._known[stored_name] = self._find(module, name)
        return self._known[stored_name]

    def _find(self, module: str, name: str) -> type:
        if not _is_loaded(module) and module == _name_of_main():
            module = "__main__"
        kind = _attribute_of(module, name)
        if isinstance(kind, type):
            return kind

        annotated = {each.__module__: each for each in self._annotated() if each.__qualname__ == name}
        namesakes = _loaded_classes_named(name) | annotated
        if module in namesakes:  # a class in a function, or a generic model with its parameters
            return namesakes[module]
        if len(annotated) == 1:
            return annotated.popitem()[1]
        if len(namesakes) == 1 and _has_left(module, name):
            return namesakes.popitem()[1]
        if "[" in name:  # a generic model that this process has not given these parameters
            return self._find(module, name.partition("[")[0])
        raise LookupError(f"import the module {module} before the call, and keep {name} there, at least as an alias")

    def _annotated(self) -> list[type]:
        """The classes in the return annotation. Those of the parameters may exist only for a type checker."""
        function = inspect.unwrap(self._function)
        while isinstance(function, functools.partial):
            function = inspect.unwrap(function.func)
        only_result = types.SimpleNamespace(__annotations__={"return": self._return_annotation})
        try:
            hints = typing.get_type_hints(only_result, getattr(function, "__globals__", {}))
        except Exception:  # an annotation can be any expression
            return []
        return _classes_in(hints["return"])


def _classes_in(annotation: object) -> list[type]:
    outer = typing.get_origin(annotation) or annotation
    classes = [outer] if isinstance(outer, type) else []
    for argument in typing.get_args(annotation):
        classes += _classes_in(argument)
    return classes


def _name_of_main() -> str:
    """The name under which another process imports this one's main module."""
    main = sys.modules["__main__"]
    spec = getattr(main, "__spec__", None)
    if spec is not None:  # python -m
        return str(spec.name)
    return pathlib.Path(getattr(main, "__file__", "")).stem


def _is_loaded(module: str) -> bool:
    return sys.modules.get(module) is not None


def _attribute_of(module: str, name: str) -> object:
    if not _is_loaded(module):
        return None
    found: object = importlib.import_module(module)  # this only waits, if another thread is still importing it
    for part in name.split("."):
        found = getattr(found, part, None)
    return found


def _has_left(module: str, name: str) -> bool:
    """Whether the module is known to have the class no longer."""
    if not _is_loaded(module):
        return not _may_exist(module)
    # A generic model or a function can still make the class.
    maker = name.partition("[")[0].partition(".<locals>")[0]
    return _attribute_of(module, maker) is None


def _may_exist(module: str) -> bool:
    package = module.rpartition(".")[0]
    if package and not _is_loaded(package):  # find_spec() would import the package
        return _may_exist(package)
    try:
        return importlib.util.find_spec(module) is not None
    except ModuleNotFoundError:  # the parent is no package
        return False


def _loaded_classes_named(name: str) -> dict[str, type]:
    """By their modules. Of a class that was defined several times, the latest counts."""
    classes: list[type] = [object]
    for base in classes:  # the list grows meanwhile
        classes += [each for each in type.__subclasses__(base) if each.__bases__[0] is base]
    return {each.__module__: each for each in classes if each.__qualname__ == name}
