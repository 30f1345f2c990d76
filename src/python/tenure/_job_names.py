"""Names the jobs of thread pools in the log."""
from __future__ import annotations

import contextvars
import functools
import types
import weakref
from concurrent.futures import Future
from typing import Any, Sequence

_NAMED_MAX = 5
_names: weakref.WeakKeyDictionary[Future[Any], str] = weakref.WeakKeyDictionary()


def record(job: Future[Any], call: Sequence[Any]) -> None:
    """`call` is the job's function, followed by its positional arguments."""
    _names[job] = _name_of(_function_of(call))


def describe(jobs: Sequence[Future[Any]]) -> str:
    names = list(dict.fromkeys(_names.get(job, "a job that was submitted elsewhere") for job in jobs))
    return ", ".join(names if len(names) <= _NAMED_MAX else [*names[:_NAMED_MAX], "and others"])


def _function_of(call: Sequence[Any]) -> object:
    """Looks through partial() and Context.run(), in which to_thread() and sync_to_async() wrap the function.

    It avoids isinstance(), which would evaluate a lazy argument such as Django's request.user.
    """
    if issubclass(type(call[0]), functools.partial):
        return _function_of([call[0].func, *call[0].args, *call[1:]])
    for place, each in enumerate(call[:-1]):
        if issubclass(type(each), types.BuiltinMethodType) and isinstance(each.__self__, contextvars.Context):
            return _function_of(call[place + 1:])
    return call[0]


def _name_of(function: Any) -> str:
    if issubclass(type(function), types.MethodType):
        function = function.__func__
    if not issubclass(type(function), (types.FunctionType, types.BuiltinFunctionType)):
        function = type(function)
    return ".".join(filter(None, [function.__module__, function.__qualname__]))
