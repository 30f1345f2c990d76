from __future__ import annotations

import ctypes
from typing import Iterable

from . import _c, _own_holds, _pool_jobs, errors
from ._c import Text, lib
from ._call import Call
from .attempt import Attempt


class Execution:
    """One call with an idempotency key. It exists before it asks, so that close() can undo it at any point."""

    def __init__(self, coordinator: _c.Handle, scope: Text, key: str) -> None:
        self.coordinator, self._scope, self.key = coordinator, _c.slice_of(scope), key
        self.title = f"the operation {key!r} of {scope!r}"
        self._call = Call()
        self._attempt = _c.Handle(lib.tenure_attempt_free)

    @property
    def scope(self) -> str:
        return self._scope.text()

    def begin(self, fingerprint: Text, options: _c.BeginOptions) -> Attempt | bytes:
        """The right to run the operation, or its stored response."""
        with self._unless_nested(options, blocks=True) as given:
            self._start(fingerprint, given).wait()
        return self._result()

    async def begin_async(self, fingerprint: Text, options: _c.BeginOptions) -> Attempt | bytes:
        with self._unless_nested(options, blocks=False) as given:
            await self._start(fingerprint, given).wait_async()
        return self._result()

    def begin_any(self, fingerprints: Iterable[Text], options: _c.BeginOptions) -> Attempt | bytes:
        """Tries the next fingerprint only after a mismatch. So a new key gets the first."""
        refusals = []
        for fingerprint in fingerprints:
            try:
                return self.begin(fingerprint, options)
            except errors.AlreadyExists as refusal:
                refusals.append(refusal)
                self._renew_call()
        raise refusals[0]

    async def begin_any_async(self, fingerprints: Iterable[Text], options: _c.BeginOptions) -> Attempt | bytes:
        refusals = []
        for fingerprint in fingerprints:
            try:
                return await self.begin_async(fingerprint, options)
            except errors.AlreadyExists as refusal:
                refusals.append(refusal)
                self._renew_call()
        raise refusals[0]

    def finish(self, outcome: bytes | errors.Error) -> Call:
        failure = _c.Handle(lib.tenure_error_free)
        if isinstance(outcome, errors.Error):
            _c.new_error(outcome, failure.output())
            outcome = b""
        failure.retire()
        call = Call().start(lib.tenure_finish_start, self._attempt, _c.slice_of(outcome), failure)
        self._attempt.retire()
        return call

    def close(self) -> None:
        """Lets the next caller try, unless an outcome is on its way."""
        self._call.free()
        if self._attempt:
            self.finish(errors.Unknown("abandoned")).free()  # a failure of this kind is never stored

    def _unless_nested(self, options: _c.BeginOptions, blocks: bool) -> _own_holds.UnlessNested[_c.BeginOptions]:
        return _own_holds.UnlessNested(self.coordinator, options.lock, options, shared=False, blocks=blocks)

    def _renew_call(self) -> None:
        self._call.free()
        self._call = Call()

    def _start(self, fingerprint: Text, options: _c.BeginOptions) -> Call:
        if options.wait_ms == _c.FOREVER and (lock := options.lock.read()):
            _pool_jobs.note_endless_wait((id(self.coordinator), lock))
        return self._call.start(lib.tenure_begin_start, self.coordinator, self._scope, _c.slice_of(self.key),
                                _c.slice_of(fingerprint), ctypes.byref(options))

    def _result(self) -> Attempt | bytes:
        with self._call as call:
            if self._attempt.take(lib.tenure_call_take_attempt, call):
                return Attempt(self._attempt, self.key)
            self._attempt.free()
            response = _c.Handle(lib.tenure_bytes_free, lib.tenure_call_take_response(call))
            response.retire()
            return bytes(lib.tenure_bytes_get(response).read())
