from __future__ import annotations

import contextlib
import contextvars
import hashlib
import re
import sys
from typing import Any, Mapping

from .. import _c, errors, postgres
from .._c import Text
from .._execution import Execution
from .._wait_notice import log
from .answer import Answer
from .middleware import Middleware

current: contextvars.ContextVar[Exchange] = contextvars.ContextVar("tenure.http")


def complete(cursor: Any, status: int, headers: Mapping[str, str], body: bytes) -> None:
    """Stores this request's answer in the cursor's transaction. Call it after the last write, and return that answer.

    Let its exception pass, so that the transaction is rolled back. The middleware then sends the right answer.
    """
    exchange, answer = current.get(None), Answer(status, list(headers.items()), bytearray(body))
    if exchange is None or exchange.settings._database is None:
        raise errors.FailedPrecondition("complete() needs a middleware that has a `database`, and covers this path")
    if answer.is_temporary or status < 200:
        raise errors.InvalidArgument(f"the client may retry after a {status}: roll back, and do not store it")
    exchange.offered = answer.encode(exchange.settings._replayed_headers)
    postgres.complete(cursor, *exchange.key, exchange.offered)


class Exchange:
    """One request: the steps before and after the application. Both block."""

    def __init__(self, settings: Middleware) -> None:
        self.settings = settings
        self.key = ("", "", "")  # the scope, the key and the fingerprint
        self.offered: bytes | None = None  # to complete()
        self.raised: BaseException | None = None  # by the application
        self._execution: Execution | None = None
        if signals := sys.modules.get("django.core.signals"):
            signals.got_request_exception.connect(_note_exception)  # a second time does nothing

    def begin(self, caller: Text | None, key: str, method: str, path: bytes, query: bytes,
              body: bytes) -> Answer | None:
        """None if the application has to answer."""
        key = re.sub(r'^"(.*)"$', r"\1", key.strip(" \t"))  # the draft has quotes, and most clients do not
        if not caller:
            return Answer.problem(401, "The caller is not known")
        if not re.fullmatch("[ -~]{1,255}", key) or "," in key:  # a comma joins repeated headers
            return Answer.problem(400, "Send one Idempotency-Key of 1 to 255 ASCII characters, without a comma")
        if len(body) > self.settings._request_bytes_max:
            return Answer.problem(413, "The body is too long")
        scope = f"{self.settings._scope}/{hashlib.sha256(_c.slice_of(caller).read()).hexdigest()}"
        path = path.removesuffix(b"/")  # routers redirect between /pay/ and /pay
        request = b"%s %s%s\n%s" % (method.encode(), path, query and b"?" + query, body)
        self.key = scope, key, hashlib.sha256(request).hexdigest()
        try:
            self._execution = Execution(self.settings._coordinator._get(), scope, key)
            begun = postgres.begin(self._execution, self.key[2], self.settings._begin_options, self._committed)
            if isinstance(begun, bytes):
                return Answer.replay(begun)
            if (stored := self._committed()) is None:
                return None
            self._finish(stored)
            return Answer.replay(stored)
        except errors.Aborted:
            return Answer.problem(409, "A request with this Idempotency-Key is under way")
        except errors.Error as error:
            return _refusal(error)

    def end(self, own: Answer) -> Answer:
        """Call it when the application has returned, and so has committed or rolled back."""
        has_database, has_answered = self.settings._database is not None, not own.is_temporary
        if self.raised is not None:
            try:
                with postgres.translated() if has_database else contextlib.nullcontext():
                    raise self.raised
            except Exception as error:
                own = Answer.failure(error)
        try:
            stored = self._committed()
        except errors.Error as error:
            return _refusal(error)
        if not has_database and has_answered and own.status != 503:  # also the 500 of a failed background task
            stored = self.offered = own.encode(self.settings._replayed_headers)
        self._finish(stored)
        if own.is_cut:
            return Answer.failure(errors.Internal("the answer is too long"))
        if stored is not None:
            return own if stored == self.offered and stored.startswith(b"%d" % own.status) else Answer.replay(stored)
        if self.offered is not None and not own.is_temporary:
            return Answer.failure(errors.Unavailable("the transaction of complete() was not committed"))
        if own.status < 300 or own.status in (302, 303):  # a form's success is a redirect
            return Answer.failure(errors.FailedPrecondition("the handler has not called tenure.http.complete()"))
        return own

    def close(self) -> None:
        if self._execution is not None:
            self._execution.close()

    def _committed(self) -> bytes | None:
        if self.settings._database is None:
            return None
        with postgres.translated(), self.settings._database() as connection:
            with contextlib.closing(connection.cursor()) as cursor:
                return postgres.committed_outcome(cursor, *self.key)

    def _finish(self, stored: bytes | None) -> None:
        """The client gets its answer even if this fails, because a retry could run the handler again."""
        assert self._execution is not None
        if stored is None or not self.settings._in_cluster:
            self._execution.close()
            return
        try:
            with self._execution.finish(stored) as call:
                call.wait()
        except errors.Error as error:
            log.warning("the answer to a request with an Idempotency-Key may not be stored: %s", error)


def _note_exception(**_: object) -> None:
    """Django turns each exception into 500: https://docs.djangoproject.com/en/stable/ref/signals/"""
    if exchange := current.get(None):
        exchange.raised = sys.exc_info()[1]


def _refusal(error: errors.Error) -> Answer:
    if isinstance(error, errors.AlreadyExists):
        return Answer.problem(422, "This Idempotency-Key was used for another request")
    return Answer.failure(error)
