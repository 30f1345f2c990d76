"""The rules of docs/use/http.md, for ASGI and WSGI alike. tests/postgres/http_cases.py has them as a table."""
from __future__ import annotations

import contextlib
import dataclasses
from typing import Awaitable, Callable, Collection

from .. import _c, _sql_errors, errors
from .._execution import Execution
from .._kit import Key
from .._log import log
from ..coordinator import Coordinator
from .answer import Answer
from .database import Database
from .handling import Handling
from .origin import Origin
from .request import Request
from .warning_log import WarningLog

Application = Callable[[Handling], Awaitable[None]]  # fills in the answer and its origin


@dataclasses.dataclass(frozen=True)
class Settings:
    coordinator: Coordinator
    database: Database | None
    in_cluster: bool  # the cluster stores answers
    scope: str
    replayed_headers: Collection[str]  # in lower case
    request_bytes_max: int
    begin_options: _c.BeginOptions
    is_async: bool  # False: the coroutines block, and never suspend
    warnings: WarningLog = dataclasses.field(default_factory=WarningLog)

    def new_handling(self, key: Key | None) -> Handling:
        return Handling(key, self.database is not None, self.replayed_headers)


class Exchange:
    """One request that the middleware covers."""

    def __init__(self, settings: Settings, request: Request) -> None:
        self._settings = settings
        self._request = request
        self._key = request.key_in(settings.scope)
        self._handling = settings.new_handling(self._key)

    async def run(self, application: Application) -> tuple[Answer, Exception | None]:
        """Returns the answer to send, and the application's exception to raise after that."""
        refusal = self._request.refusal(self._settings.request_bytes_max)
        if refusal is not None:
            return refusal, None
        try:
            answer = await self._replay_or_handle(application)
        except errors.AlreadyExists:
            answer = Answer.problem(422, "This Idempotency-Key was used for another request")
        except errors.Error as error:
            log.warning("a request with an Idempotency-Key has failed: %r", error)
            answer = Answer.failure(errors.may_retry(error))
        if self._handling.unreported is not None:
            answer.add_length()
        return answer, self._handling.unreported

    async def _replay_or_handle(self, application: Application) -> Answer:
        # A copy without the database stores its answers only in the cluster. Beside one, the cluster comes first.
        stored = None if self._settings.in_cluster else await self._committed()
        if stored is not None:
            return Answer.replay(stored)

        with contextlib.ExitStack() as undo:
            try:
                execution = Execution(self._settings.coordinator._get(), self._key.scope, self._key.key)
                undo.callback(execution.close)
                stored = await self._begin(execution)
            except errors.Error as refusal:
                return await self._committed_or(refusal)
            if stored is not None:
                return Answer.replay(stored)
            stored = await self._committed()  # an earlier run may have ended since the first look
            if stored is not None:
                await self._store_in_cluster(execution, stored)
                return Answer.replay(stored)

            try:
                with self._handling:
                    await application(self._handling)
            except Exception as error:
                self._handling.raised = error

            if self._settings.database is None:
                answer = await self._end_without_database(execution)
            else:
                answer = await self._end_with_database(execution, self._settings.database)
        if answer.is_cut:
            raise errors.Internal("the answer is too long")
        return answer

    # ---- After the application has returned

    async def _end_without_database(self, execution: Execution) -> Answer:
        handling = self._handling
        own = self._own_answer()
        # An exception after a lasting answer is stored as 500, because the handler has run.
        is_lasting = not handling.answer.is_temporary and own.status != 503
        if is_lasting and handling.origin is not Origin.ROUTER:
            await self._store_in_cluster(execution, self._encode(own))
        return own

    async def _end_with_database(self, execution: Execution, database: Database) -> Answer:
        self._handling.answer_with_late_decline()
        own = self._own_answer()
        offered = self._handling.offered
        if self._handling.is_key_alone:
            self._warn("has called complete() in a transaction without writes. If the handler commits before that, a "
                       "crash lets the retry write again: flush instead, and commit once, after complete()")
        # A handler that has sent its answer without an exception has waited for its COMMIT.
        confirmed = None
        if offered is not None and own.is_success and self._handling.failure is None:
            confirmed = self._encode(offered)
        stored = await database.look_up(self._key, confirmed)
        if stored is None and self._must_record(own):
            offered = own
            stored = await self._record(database, own)

        if stored is not None:
            await self._store_in_cluster(execution, stored)
            is_own = offered is not None and self._encode(offered) == stored and self._handling.has_given(offered)
            return self._handling.answer if is_own else Answer.replay(stored)
        if own.is_temporary:
            return own
        if offered is not None:
            # If the key was alone, the handler may have committed its writes earlier. A retry would repeat them.
            error = errors.FailedPrecondition if self._handling.is_key_alone else errors.Unavailable
            raise error("the transaction of complete() was not committed. A handler must commit after complete(), and "
                        "not before it")
        if own.is_success:
            if self._request.route.is_certain:
                raise errors.FailedPrecondition("the handler has not called complete() or awaited complete_async()")
            self._warn("has an Idempotency-Key, but each retry runs it again, because its handler does not call "
                       "complete(). The middleware covers it because one of `paths` equals the end of the root path")
        return own

    def _warn(self, finding: str) -> None:
        self._settings.warnings.warn(self._request.method, self._request.route.path, finding)

    def _own_answer(self) -> Answer:
        """The application's answer, or what its exception means for the client."""
        failure = self._handling.failure
        if failure is None:
            return self._handling.answer
        log.warning("a request with an Idempotency-Key has failed: %r", failure, exc_info=self._handling.unreported)
        if self._settings.database is not None:  # then a retry repeats no write
            if self._handling.has_declined_a_failed_write:
                return self._handling.answer
            if isinstance(failure, ConnectionError) or _sql_errors.is_timeout(failure):
                return Answer.failure(may_retry=True)
            failure = _sql_errors.translate(failure) or failure
        return Answer.failure(isinstance(failure, errors.Error) and errors.may_retry(failure))

    def _must_record(self, own: Answer) -> bool:
        """A decline must close its key. Otherwise a paused run could still book what the client has given up."""
        if not own.is_decline or own.is_cut:
            return False
        handling = self._handling
        if handling.origin is Origin.HANDLER or handling.offered is not None or handling.has_declined_a_failed_write:
            return True
        return own.status in (400, 402, 422)  # no router gives these

    # ---- The database

    async def _committed(self) -> bytes | None:
        if self._settings.database is None:
            return None
        return await self._settings.database.look_up(self._key)

    async def _committed_or(self, refusal: errors.Error) -> Answer:
        """A committed answer counts for more than what the cluster says."""
        stored = await self._committed()
        if stored is not None:
            return Answer.replay(stored)
        if isinstance(refusal, errors.Aborted):
            return Answer.problem(409, "A request with this Idempotency-Key is under way")
        raise refusal

    async def _record(self, database: Database, decline: Answer) -> bytes:
        """Returns the committed answer: this decline, or one that came first."""
        failure: errors.Error = errors.Unavailable("the context manager of `database` has not committed the decline")
        try:
            await database.offer(self._key, self._encode(decline))
        except errors.Error as error:
            failure = error
        stored = await database.look_up(self._key)
        if stored is None:
            raise failure
        return stored

    # ---- The cluster

    async def _begin(self, execution: Execution) -> bytes | None:
        """The answer that the cluster has stored. None: this request may run."""
        if self._settings.is_async:
            begun = await execution.begin_async(self._key.fingerprint, self._settings.begin_options)
        else:
            begun = execution.begin(self._key.fingerprint, self._settings.begin_options)
        return begun if isinstance(begun, bytes) else None

    async def _store_in_cluster(self, execution: Execution, encoded: bytes) -> None:
        """The client gets its answer even if this fails, because a retry could run the handler again."""
        if not self._settings.in_cluster:
            return
        try:
            with execution.finish(encoded) as call:
                if self._settings.is_async:
                    await call.wait_async()
                else:
                    call.wait()
        except errors.Error as error:
            log.warning("the answer to a request with an Idempotency-Key may not be stored: %r", error)

    def _encode(self, answer: Answer) -> bytes:
        return answer.encode(self._settings.replayed_headers)
