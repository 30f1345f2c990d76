from __future__ import annotations

import contextvars
import dataclasses
import functools
import secrets
import sys
from typing import Any, Collection, Mapping

from .. import _sql_errors, attempt, errors
from .._blocking import run_blocking
from .._kit import Key, Kit
from .answer import Answer
from .origin import Origin

_current: contextvars.ContextVar[Handling] = contextvars.ContextVar("tenure.http")


@dataclasses.dataclass
class Handling:
    """One run of the application: what complete() needs, and what the application has done."""

    key: Key | None  # None: the request was admitted without one
    has_database: bool
    replayed_headers: Collection[str]

    answer: Answer = dataclasses.field(default_factory=Answer)
    origin: Origin = Origin.UNKNOWN
    offered: Answer | None = None  # to complete()
    is_key_alone: bool = False  # complete() has stored a success in a transaction that had no writes
    declined_too_late: bool = False  # complete() has got a decline in a failed transaction, and raised
    raised: Exception | None = None  # has left the application
    caught: BaseException | None = None  # Django has reported it, and answered 500

    def __enter__(self) -> None:
        """Inside the block, complete() belongs to this run."""
        signals = sys.modules.get("django.core.signals")
        if signals is not None:
            signals.got_request_exception.connect(_note_caught)  # a second time does nothing
        self._token = _current.set(self)

    def __exit__(self, *exception: object) -> None:
        _current.reset(self._token)

    @functools.cached_property
    def random_key(self) -> str:
        return secrets.token_hex(16)

    def has_given(self, offered: Answer) -> bool:
        """Whether the application's answer stands for `offered`. An exception may have cut its body."""
        return self.answer.status == offered.status and (self.failure is None or self.answer.body == offered.body)

    @property
    def failure(self) -> BaseException | None:
        error = self.caught if self.raised is None else self.raised
        # A group of tasks wraps its one exception.
        while type(error).__name__ == "ExceptionGroup" and len(getattr(error, "exceptions")) == 1:
            [error] = getattr(error, "exceptions")
        return error

    def answer_with_late_decline(self) -> None:
        """If the exception of complete() has kept the application from sending its decline, that becomes the answer."""
        failure = self.failure
        if self.offered is None or not self.declined_too_late:
            return
        if failure is None and self.answer.status == self.offered.status:
            return
        self.answer = self.offered
        if failure is not None and _sql_errors.is_in_failed_transaction(failure):
            self.raised = self.caught = None

    @property
    def has_declined_a_failed_write(self) -> bool:
        """Whether the exception only repeats the reason for a decline, as the commit of a dependency does."""
        failure = self.failure
        is_whole_decline = self.answer.is_decline and self.answer.has_its_announced_length
        return is_whole_decline and failure is not None and _sql_errors.is_in_failed_transaction(failure)

    @property
    def unreported(self) -> Exception | None:
        """The exception for the server. The middleware handles only Tenure's own errors that a retry can mend."""
        if isinstance(self.failure, errors.Error) and errors.may_retry(self.failure):
            return None
        return self.raised


def complete(cursor: Any, status: int, headers: Mapping[str, str], body: bytes | str) -> None:
    """Stores this request's answer in the cursor's transaction. Call it after the last write, and return that answer.

    `cursor` is as for tenure.postgres, and a session is flushed. Let the exception of this call pass, so that the
    transaction is rolled back. The middleware then sends the right answer.
    """
    run_blocking(_complete(cursor, _answer_of(status, headers, body), is_async=False))


async def complete_async(cursor: Any, status: int, headers: Mapping[str, str], body: bytes | str) -> None:
    """Like complete(), for an AsyncSession, asyncpg and asynchronous psycopg."""
    await _complete(cursor, _answer_of(status, headers, body), is_async=True)


def unique_key() -> str:
    """The key to pass on to another service: a digest of this request's scope, caller and key.

    A request that was admitted without a key gets a random one.
    """
    handling = _current.get(None)
    if handling is None:
        raise errors.FailedPrecondition("unique_key() needs a middleware that covers this path")
    if handling.key is None:
        return handling.random_key
    return attempt.unique_key(handling.key.scope, handling.key.key)


def _answer_of(status: int, headers: Mapping[str, str], body: bytes | str) -> Answer:
    if isinstance(body, str):
        body = body.encode()
    if not isinstance(body, (bytes, bytearray, memoryview)):
        raise TypeError(f"the body must be bytes or text, such as response.body, not {type(body).__name__}")
    return Answer(status, list(headers.items()), bytearray(body))


async def _complete(cursor: Any, answer: Answer, *, is_async: bool) -> None:
    handling = _current.get(None)
    if handling is None or not handling.has_database:
        raise errors.FailedPrecondition("complete() needs a middleware that has a `database`, and covers this path")
    if answer.is_temporary or answer.status < 200:
        raise errors.InvalidArgument(f"the client may retry after a {answer.status}: roll back, and do not store it")
    kit = Kit(cursor, is_async=is_async)
    if handling.key is None:
        return
    handling.offered, handling.declined_too_late = answer, False
    try:
        await kit.send_writes()
        is_key_alone = answer.is_success and not await kit.has_writes()
        await kit.store(handling.key, answer.encode(handling.replayed_headers))
        handling.is_key_alone = is_key_alone
    except Exception as error:
        # It may be only a savepoint that has failed. So the exception must undo the writes before that too.
        handling.declined_too_late = answer.is_decline and _sql_errors.is_in_failed_transaction(error)
        raise


def _note_caught(**_: object) -> None:
    """https://docs.djangoproject.com/en/stable/ref/signals/#got-request-exception"""
    handling = _current.get(None)
    if handling is not None:
        handling.caught = sys.exc_info()[1]
