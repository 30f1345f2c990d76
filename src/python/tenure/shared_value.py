from __future__ import annotations

import contextlib
import ctypes
import dataclasses
from typing import Callable

from . import _c, errors
from ._c import Duration, Text, lib
from ._call import Call
from .guard import Guard
from .observer import BaseObserver


@dataclasses.dataclass(frozen=True)
class StoredValue:
    """It is false if the value is absent."""

    data: bytes
    revision: int  # of the last write; 0: the value is absent
    label: str  # that of the writer's coordinator

    @property
    def text(self) -> str:
        return self.data.decode(errors="surrogateescape")

    def __bool__(self) -> bool:
        return self.revision != 0


def _take_value(call: Call) -> StoredValue:
    value = _c.Handle(lib.tenure_value_free)
    value.take(lib.tenure_call_take_value, call)
    value.retire()
    return StoredValue(lib.tenure_value_bytes(value).read(), lib.tenure_value_revision(value),
                       lib.tenure_value_label(value).text())


class ValueObserver(BaseObserver[StoredValue]):
    """From SharedValue.observe(). The cluster keeps only the last change, so a slow observer sees a `gap`."""

    def __init__(self, coordinator: _c.Handle, name: Text) -> None:
        super().__init__(lib.tenure_observer_new_value, coordinator, name, _take_value)


class SharedValue:
    """From Coordinator.shared_value(). A few bytes that outlive processes. Each call asks the cluster."""

    def __init__(self, coordinator: Callable[[], _c.Handle], name: Text) -> None:
        self._coordinator = coordinator
        self._name = name

    def get(self, timeout: Duration = 5) -> StoredValue:
        """The present value. An absent one has the revision 0."""
        with self._read(timeout) as call:
            return _take_value(call.wait())

    async def get_async(self, timeout: Duration = 5) -> StoredValue:
        with self._read(timeout) as call:
            return _take_value(await call.wait_async())

    def set(self, data: Text, *, if_revision: int | None = None, if_held: Guard | None = None,
            timeout: Duration = 5) -> int:
        """Checks the conditions and writes, in one step. Returns the new revision.

        if_revision: Raises Aborted unless the value has this revision, or with 0 unless it is absent.
        if_held: Raises FailedPrecondition unless this exclusive lock, term or partition is still held.
        timeout: After it, a write that still waits behind earlier calls is dropped, and raises Unavailable. Any other
            raises DeadlineExceeded, and goes on in the background, as it does after a cancellation.
        """
        with self._write(lib.tenure_set_value_start, [_c.slice_of(data)], if_revision, if_held, timeout) as call:
            return _take_value(call.wait()).revision

    async def set_async(self, data: Text, *, if_revision: int | None = None, if_held: Guard | None = None,
                        timeout: Duration = 5) -> int:
        with self._write(lib.tenure_set_value_start, [_c.slice_of(data)], if_revision, if_held, timeout) as call:
            return _take_value(await call.wait_async()).revision

    def erase(self, *, if_revision: int | None = None, if_held: Guard | None = None, timeout: Duration = 5) -> None:
        """Makes the value absent, if it is not already. The options are those of set()."""
        with self._write(lib.tenure_erase_value_start, [], if_revision, if_held, timeout) as call:
            call.wait()

    async def erase_async(self, *, if_revision: int | None = None, if_held: Guard | None = None,
                          timeout: Duration = 5) -> None:
        with self._write(lib.tenure_erase_value_start, [], if_revision, if_held, timeout) as call:
            await call.wait_async()

    def observe(self) -> ValueObserver:
        return ValueObserver(self._coordinator(), self._name)

    def _read(self, timeout: Duration) -> Call:
        return Call().start(lib.tenure_get_value_start, self._coordinator(), _c.slice_of(self._name),
                            _c.milliseconds(timeout))

    def _write(self, start: _c.Function, data: list[_c.Slice], if_revision: int | None, if_held: Guard | None,
               timeout: Duration) -> Call:
        if if_revision is not None and (not isinstance(if_revision, int) or not 0 <= if_revision < _c.ANY_REVISION):
            raise errors.InvalidArgument(f"if_revision must be the revision of a value, or 0, not {if_revision!r}")
        if if_held is not None and not isinstance(if_held, Guard):
            raise TypeError(f"if_held must be a Guard, such as the result of `with`, not {type(if_held).__name__}")
        coordinator = self._coordinator()
        held: contextlib.AbstractContextManager[object] = contextlib.nullcontext()
        if if_held is not None:
            held = if_held._mutex()
        with held:
            options = _c.options(_c.WriteOptions, if_revision=_c.ANY_REVISION if if_revision is None else if_revision,
                                 if_held=None if if_held is None else if_held._address(),
                                 timeout_ms=_c.milliseconds(timeout))
            return Call().start(start, coordinator, _c.slice_of(self._name), *data, ctypes.byref(options))
