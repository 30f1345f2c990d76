from __future__ import annotations

import contextlib
import functools
import hashlib
import inspect
from typing import Any, Awaitable, Callable, Concatenate, Iterator, ParamSpec, TypeVar, overload

from . import _c, _fingerprint, _pool_jobs, errors
from ._c import Duration, Text
from ._execution import Execution
from ._results import Results
from ._scopes import Scopes
from ._worker import is_async, refuse_awaitable
from .attempt import Attempt
from .serializer import Serializer

Parameters = ParamSpec("Parameters")
Instance = TypeVar("Instance")
Result = TypeVar("Result")


class Idempotent:
    """From Coordinator.idempotent(). A decorator, whose methods also run operations that return bytes."""

    def __init__(self, coordinator: Callable[[], _c.Handle], scope: Text | Callable[[Any], Text], *, wait: Duration,
                 deadline: Duration, retention: Duration, fingerprint: Callable[..., Text] | None,
                 serializer: Serializer | None, scopes: Scopes) -> None:
        self._coordinator, self._scopes = coordinator, scopes
        self._scope: Text | Callable[[Any], Text] = scope if callable(scope) else _c.slice_of(scope).text()
        self._times = dict(wait_ms=_c.milliseconds(wait), deadline_ms=_c.milliseconds(deadline),
                           retention_ms=_c.milliseconds(retention))
        self._fingerprint, self._serializer = fingerprint, serializer or Serializer()

    @overload
    def __call__(self, function: Callable[Concatenate[Attempt, Parameters], Result]
                 ) -> Callable[Concatenate[str, Parameters], Result]: ...

    @overload
    def __call__(self, function: Callable[Concatenate[Instance, Attempt, Parameters], Result]
                 ) -> Callable[Concatenate[Instance, str, Parameters], Result]: ...

    def __call__(self, function: Any) -> Any:
        signature, results = inspect.signature(function), Results(self._serializer)
        key_at = self._place_of_key(list(signature.parameters))
        if self._fingerprint is None and not callable(self._scope):
            self._scopes.claim(_c.slice_of(self._scope).read(), function)

        def prepare(given: tuple[Any, ...], keywords: dict[str, object]) -> tuple[Execution, str, Callable[..., Any]]:
            if len(given) <= key_at:
                raise TypeError("the first argument of an idempotent function is the key")
            instance, key, arguments = given[:key_at], given[key_at], given[key_at + 1:]
            bound = signature.bind(*given, **keywords)
            if self._fingerprint is not None:
                text = self._fingerprint(*instance, *arguments, **keywords)
            else:  # two methods can compute the same scope
                text = (function.__name__ if key_at else "") + _fingerprint.describe(
                    bound, key_at + 1, self._serializer)
            return (self._execution(key, *instance), hashlib.sha256(_c.slice_of(text).read()).hexdigest(),
                    lambda attempt: function(*instance, attempt, *arguments, **keywords))

        def call(*given: object, **keywords: object) -> object:
            execution, fingerprint, run = prepare(given, keywords)
            return results.decode(self._run(execution, fingerprint, lambda attempt: results.encode(run(attempt))))

        async def call_async(*given: object, **keywords: object) -> object:
            execution, fingerprint, run = prepare(given, keywords)

            async def operation(attempt: Attempt) -> bytes:
                return results.encode(await run(attempt))
            return results.decode(await self._run_async(execution, fingerprint, operation))

        wrapper: Any = call_async if is_async(function) else call
        return functools.wraps(function)(wrapper)

    def execute(self, key: str, fingerprint: Text, operation: Callable[[Attempt], bytes], *, lock: Text = "") -> bytes:
        """Returns what `operation` returned for this key, here or in another process.

        The fingerprint has at most 512 bytes. `lock` names a lock to hold during the attempt.
        """
        return self._run(self._execution(key), fingerprint, operation, lock)

    async def execute_async(self, key: str, fingerprint: Text, operation: Callable[[Attempt], Awaitable[bytes]], *,
                            lock: Text = "") -> bytes:
        return await self._run_async(self._execution(key), fingerprint, operation, lock)

    def _place_of_key(self, parameters: list[str]) -> int:
        is_method = parameters[:1] in (["self"], ["cls"])
        if len(parameters) <= is_method:
            raise TypeError("the first parameter of an idempotent function must be the attempt")
        if is_method and self._fingerprint is None and not callable(self._scope):
            raise TypeError("instances would get each other's results. Name the instance in the scope or the "
                            "fingerprint, as in idempotent(lambda self: f'charges/{self.shop}')")
        if callable(self._scope) and not is_method:
            raise TypeError("the scope can be a function only for a method, whose first parameter is `self`")
        return int(is_method)

    def _execution(self, key: str, *instance: object) -> Execution:
        return Execution(self._coordinator(), self._scope(*instance) if callable(self._scope) else self._scope, key)

    def _options(self, lock: Text) -> _c.BeginOptions:
        return _c.options(_c.BeginOptions, lock=_c.slice_of(lock), **self._times)

    def _run(self, execution: Execution, fingerprint: Text, operation: Callable[[Attempt], bytes],
             lock: Text = "") -> bytes:
        try:
            begun = execution.begin(fingerprint, self._options(lock))
            if isinstance(begun, bytes):
                return begun
            try:
                response = _checked(operation(begun))
            except errors.Error as failure:
                with execution.finish(failure) as call, _same_failure(failure):
                    call.wait()
                raise
            with execution.finish(response) as call:
                call.wait()
            return response
        except BaseException:
            execution.close()
            raise

    async def _run_async(self, execution: Execution, fingerprint: Text,
                         operation: Callable[[Attempt], Awaitable[bytes]], lock: Text = "") -> bytes:
        earlier_jobs = None
        try:
            begun = await execution.begin_async(fingerprint, self._options(lock))
            if isinstance(begun, bytes):
                return begun
            earlier_jobs = _pool_jobs.running()
            try:
                response = _checked(await operation(begun))
            except errors.Error as failure:
                if errors.is_stored(failure):
                    earlier_jobs = None
                    with execution.finish(failure) as call, _same_failure(failure):
                        await call.wait_async()
                raise
            earlier_jobs = None
            with execution.finish(response) as call:
                await call.wait_async()
            return response
        except BaseException as raised:
            jobs = set()
            if earlier_jobs is not None and _pool_jobs.may_outlive(raised):
                jobs = _pool_jobs.running() - earlier_jobs
            _pool_jobs.close_after(jobs, execution)
            raise


@contextlib.contextmanager
def _same_failure(failure: errors.Error) -> Iterator[None]:
    """The library answers a failure with that failure. The caller gets the original, with its traceback."""
    try:
        yield
    except errors.Error as answer:
        if answer.code != errors.code_of(failure):
            raise answer from failure


def _checked(response: object) -> bytes:
    """The operation has taken effect. So its failure is one that is stored, and it does not run again."""
    refuse_awaitable(response)
    if not isinstance(response, bytes):
        raise errors.FailedPrecondition(f"the operation has run, but returned {type(response).__name__}, not bytes")
    return response
