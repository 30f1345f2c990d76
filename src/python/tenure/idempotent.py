from __future__ import annotations

import contextlib
import functools
import hashlib
import inspect
import shlex
import sys
from typing import Any, Awaitable, Callable, Concatenate, Iterable, Iterator, ParamSpec, TypeVar, overload

from . import _c, _databases, _django, _fingerprint, errors
from ._c import Duration, Text
from ._classes import Classes
from ._execution import Execution
from ._pool_jobs import PoolJobs, run_afterwards, stems_from_cancellation
from ._results import Results
from ._scopes import Scopes
from ._worker import is_async, refuse_awaitable
from .attempt import Attempt
from .serializer import Serializer

Parameters = ParamSpec("Parameters")
Instance = TypeVar("Instance")
Result = TypeVar("Result")


class Idempotent:
    """From Coordinator.idempotent(). A decorator, whose methods also run operations that return bytes.

    Results. A result that json.dumps accepts comes back as plain JSON, so a tuple becomes a list, and an IntEnum a
    number. Any other result keeps its types. If the result cannot be stored, an error is stored in its place:
    FailedPrecondition for an unsupported type, and Internal for more than 64 KiB. A retry raises a stored error as
    Tenure's own class, even if you raised a subclass.

    Arguments. The package stores a fingerprint of the arguments with each key, and a retry must match it. The
    fingerprint covers an object's declared fields. So a dataclass with a random id needs the same id in a retry. In a
    pydantic model, an explicit None differs from an unset field. So send a model through a queue as
    `order.model_dump(exclude_unset=True)`. Two functions with `fingerprint=` may share a scope, and then replay each
    other's results.

    Rows of SQLModel. The fingerprint of an unsaved row also covers the rows in its relationships. If your function
    changes or saves a row, a retry no longer matches, so pass the row's id or values instead. A returned row has its
    stored fields, but no relationships and no session. The package must read those fields, and after a commit that runs
    a query. So if the session is async, or is closed by then, call `session.refresh(row)` after the commit, or use
    `expire_on_commit=False`.

    A new field. Give it a default. A retry then gets the earlier result, with that default filled in. Prefer a plain
    default or an empty collection, which change no fingerprint. Any other `default_factory` has these limits:

    - Tenure may call the factory to compare an argument with the default.
    - A replica with the old class may raise AlreadyExists for a key that the new class has stored.
    - If a call's arguments have more than six such fields, a retry across the deployment may raise AlreadyExists.
    - In a saved row, such a field always changes the fingerprint. So give a new column a plain default.

    A result's class. Import it at the top of your module, and do not give two classes of a module the same name. A
    replay looks for it under its stored module and name, such as `billing.Status`, and never imports a module. If the
    class has moved, the replay accepts it in three cases:

    - `billing` is imported, and keeps `Status` as an alias.
    - The function's return annotation names the class, as in `-> list[Status]`.
    - Only one loaded class is named `Status`. In addition, `billing` no longer exists, or is imported and has no
      `Status`.

    Otherwise the call raises Internal, which names the module to import. The result stays stored.

    Cancellation. A cancelled coroutine stores no result. The retry waits for the attempt's running jobs in thread
    pools, and then runs the function again. That prevents an overlap, but not a second effect. So put asyncio.shield
    around the whole call.
    """

    def __init__(self, coordinator: Callable[[], _c.Handle], scope: Text | Callable[[Any], Text], *, wait: Duration,
                 deadline: Duration, retention: Duration, fingerprint: Callable[..., Text] | None,
                 serializer: Serializer | None, outlives_rollback: bool, scopes: Scopes) -> None:
        self._coordinator = coordinator
        self._scopes = scopes
        self._scope: Text | Callable[[Any], Text] = scope if callable(scope) else _c.slice_of(scope).text()
        self._times = dict(wait_ms=_c.milliseconds(wait), deadline_ms=_c.milliseconds(deadline),
                           retention_ms=_c.milliseconds(retention))
        self._fingerprint = fingerprint
        self._serializer = serializer or Serializer()
        self._outlives_rollback = outlives_rollback

    @overload
    def __call__(self, function: Callable[Concatenate[Attempt, Parameters], Result]
                 ) -> Callable[Concatenate[str, Parameters], Result]: ...

    @overload
    def __call__(self, function: Callable[Concatenate[Instance, Attempt, Parameters], Result]
                 ) -> Callable[Concatenate[Instance, str, Parameters], Result]: ...

    def __call__(self, function: Any) -> Any:
        _databases.listen()
        signature = _signature_of(function)
        results = Results(self._serializer, Classes(function, signature.return_annotation))
        key_at = self._place_of_key(list(signature.parameters))
        if self._fingerprint is None and not callable(self._scope):
            self._scopes.claim(_c.slice_of(self._scope).read(), function)

        def call(*given: object, **keywords: object) -> object:
            invocation = _Invocation(function, signature, key_at, given, keywords)

            def operation(attempt: Attempt) -> bytes:
                return results.encode(invocation.run(attempt))

            execution = self._execution(invocation.key, *invocation.instance)
            return results.decode(self._run(execution, self._fingerprints(invocation), operation))

        async def call_async(*given: object, **keywords: object) -> object:
            invocation = _Invocation(function, signature, key_at, given, keywords)

            async def operation(attempt: Attempt) -> bytes:
                return results.encode(await invocation.run(attempt))

            execution = self._execution(invocation.key, *invocation.instance)
            return results.decode(await self._run_async(execution, self._fingerprints(invocation), operation))

        wrapper: Any = call_async if is_async(function) else call
        return functools.wraps(function)(wrapper)

    def execute(self, key: str, fingerprint: Text, operation: Callable[[Attempt], bytes], *, lock: Text = "") -> bytes:
        """Returns what `operation` returned for this key, here or in another process.

        The fingerprint has at most 512 bytes. `lock` names a lock to hold during the attempt.
        """
        return self._run(self._execution(key), [fingerprint], operation, lock)

    async def execute_async(self, key: str, fingerprint: Text, operation: Callable[[Attempt], Awaitable[bytes]], *,
                            lock: Text = "") -> bytes:
        return await self._run_async(self._execution(key), [fingerprint], operation, lock)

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

    def _fingerprints(self, invocation: _Invocation) -> Iterator[str]:
        if self._fingerprint is not None:
            yield _digest(self._fingerprint(*invocation.instance, *invocation.arguments, **invocation.keywords))
            return
        method = invocation.function.__name__ if invocation.instance else ""  # two methods can compute the same scope
        for form in _fingerprint.forms(invocation.bound, len(invocation.instance) + 1, self._serializer):
            yield _digest(method + form)

    def _options(self, lock: Text) -> _c.BeginOptions:
        return _c.options(_c.BeginOptions, lock=_c.slice_of(lock), **self._times)

    @contextlib.contextmanager
    def _watching_writes(self, execution: Execution, jobs: PoolJobs | None) -> Iterator[None]:
        """The function may have had other effects. So the error is one that is stored, and it does not run again."""
        watch = None if self._outlives_rollback else _databases.begin_watch(execution.coordinator)
        try:
            yield
            if watch is not None and watch.has_writes(jobs.unfinished() if jobs else ()):
                forget = shlex.join(["tenure", "forget", "key", f"--scope={execution.scope}", execution.key])
                raise errors.FailedPrecondition(
                    "the function has run, but has left writes to a later commit. A rollback would undo them, and keep "
                    "its result. Commit inside the function, or give idempotent() outlives_rollback=True. This error "
                    f"is the key's outcome. To run the function again, use `{forget}`")
        finally:
            if watch is not None:
                watch.end()

    def _run(self, execution: Execution, fingerprints: Iterable[Text], operation: Callable[[Attempt], bytes],
             lock: Text = "") -> bytes:
        try:
            if not self._outlives_rollback:
                _django.refuse_inside_atomic()
            begun = execution.begin_any(fingerprints, self._options(lock))
            if isinstance(begun, bytes):
                return begun
            try:
                with self._watching_writes(execution, None):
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

    async def _run_async(self, execution: Execution, fingerprints: Iterable[Text],
                         operation: Callable[[Attempt], Awaitable[bytes]], lock: Text = "") -> bytes:
        jobs = PoolJobs(execution.coordinator)
        has_outcome = False
        try:
            if not self._outlives_rollback:
                await _django.run_on_waiting_thread(_django.refuse_inside_atomic)
            begun = await execution.begin_any_async(fingerprints, self._options(lock))
            if isinstance(begun, bytes):
                return begun
            try:
                with jobs, self._watching_writes(execution, jobs):
                    response = _checked(await operation(begun))
            except errors.Error as failure:
                if errors.is_stored(failure):
                    has_outcome = True
                    with execution.finish(failure) as call, _same_failure(failure):
                        await call.wait_async()
                raise
            has_outcome = True
            with execution.finish(response) as call:
                await call.wait_async()
            return response
        except BaseException as raised:
            left = jobs.unfinished() if stems_from_cancellation(raised) else jobs.given_up()
            run_afterwards([] if has_outcome else left, execution.close,
                           f"{execution.title} has failed, but cannot be retried yet")
            raise


class _Invocation:
    """The arguments of one call of a decorated function."""

    def __init__(self, function: Any, signature: inspect.Signature, key_at: int, given: tuple[Any, ...],
                 keywords: dict[str, object]) -> None:
        if len(given) <= key_at:
            raise TypeError("the first argument of an idempotent function is the key")
        self.function = function
        self.instance = given[:key_at]  # empty, unless the function is a method
        self.key: str = given[key_at]
        self.arguments = given[key_at + 1:]
        self.keywords = keywords
        self.bound = signature.bind(*given, **keywords)

    def run(self, attempt: Attempt) -> Any:
        return self.function(*self.instance, attempt, *self.arguments, **self.keywords)


def _signature_of(function: Any) -> inspect.Signature:
    if sys.version_info >= (3, 14):  # an annotation may name a class that only a type checker imports (PEP 649)
        import annotationlib
        return inspect.signature(function, annotation_format=annotationlib.Format.FORWARDREF)
    return inspect.signature(function)


def _digest(text: Text) -> str:
    return hashlib.sha256(_c.slice_of(text).read()).hexdigest()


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
