"""The rules of docs/use/http.md, for ASGI and WSGI alike. tests/postgres/http_cases.py has them as a table."""
from __future__ import annotations

import contextlib
import dataclasses
from typing import Awaitable, Callable, Collection

from .. import _c, _sql_errors, errors
from .._execution import Execution
from .._kit import Key
from .._wait_notice import log
from ..coordinator import Coordinator
from .answer import Answer
from .database import Database
from .handling import Handling
from .origin import Origin
from .request import Request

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
        stored = await self._committed()
        if stored is not None:
            return Answer.replay(stored)

        execution = Execution(self._settings.coordinator._get(), self._key.scope, self._key.key)
        with contextlib.closing(execution):
            try:
                stored = await self._begin(execution)
            except errors.Aborted:
                return Answer.problem(409, "A request with this Idempotency-Key is under way")
            if stored is None:
                stored = await self._committed()  # an earlier run may have ended since the first look
            if stored is not None:
                return Answer.replay(stored)

            try:
                with self._handling.as_current():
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
        own = self._own_answer()
        offers = [] if self._handling.offered is None else [self._handling.offered]
        if self._must_record(own):
            offers.append(own)
            stored = await self._record(database, own)
        else:
            stored = await database.look_up(self._key)

        if stored is not None:
            if self._settings.in_cluster:
                await self._store_in_cluster(execution, stored)
            is_own = any(each.status == own.status and self._encode(each) == stored for each in offers)
            return own if is_own else Answer.replay(stored)
        if own.is_temporary:
            return own
        if offers:
            raise errors.Unavailable("the transaction that stored the answer was not committed")
        if own.is_success:
            raise errors.FailedPrecondition("the handler has not called tenure.http.complete()")
        return own

    def _own_answer(self) -> Answer:
        """The application's answer, or what its exception means for the client."""
        failure = self._handling.failure
        if failure is None:
            return self._handling.answer
        log.warning("a request with an Idempotency-Key has failed: %r", failure)
        if self._settings.database is not None:  # then a retry repeats no write
            if isinstance(failure, ConnectionError) or _sql_errors.is_timeout(failure):
                return Answer.failure(may_retry=True)
            failure = _sql_errors.translate(failure) or failure
        return Answer.failure(isinstance(failure, errors.Error) and errors.may_retry(failure))

    def _must_record(self, own: Answer) -> bool:
        """A decline must close its key. Otherwise a paused run could still book what the client has given up."""
        if not own.is_decline or own.is_cut:
            return False
        if self._handling.origin is Origin.HANDLER or self._handling.offered is not None:
            return True
        return own.status in (400, 402, 422)  # no router gives these

    # ---- The database

    async def _committed(self) -> bytes | None:
        if self._settings.database is None:
            return None
        return await self._settings.database.look_up(self._key)

    async def _record(self, database: Database, decline: Answer) -> bytes | None:
        """Returns the committed answer: this decline, or one that came first."""
        try:
            earlier = await database.look_up(self._key, else_store=self._encode(decline))
        except errors.Error:
            winner = await database.look_up(self._key)
            if winner is None:
                raise
            return winner
        return await database.look_up(self._key) if earlier is None else earlier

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
        try:
            with execution.finish(encoded) as call:
                if self._settings.is_async:
                    await call.wait_async()
                else:
                    call.wait()
        except errors.Error as error:
            log.warning("the answer to a request with an Idempotency-Key may not be stored: %s", error)

    def _encode(self, answer: Answer) -> bytes:
        return answer.encode(self._settings.replayed_headers)
