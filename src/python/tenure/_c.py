"""The declarations of tenure/c.h, and conversions to and from its types.

ctypes releases the interpreter's lock during most calls. The thread that renews leases runs no Python.
"""
from __future__ import annotations

import ctypes
import datetime
import functools
import math
import operator
import os
import threading
from ctypes import CFUNCTYPE, POINTER, Structure, c_bool, c_int, c_int64, c_size_t, c_uint32, c_uint64, c_void_p
from typing import Any, Callable, TypeVar

from . import errors

Text = str | bytes
Duration = float | datetime.timedelta | None

FOREVER = 2**63 - 1
ANY_REVISION = 2**64 - 1


class Slice(Structure):
    _fields_ = [("data", ctypes.c_char_p), ("size", c_size_t)]

    def read(self) -> bytes:
        return ctypes.string_at(c_void_p.from_buffer(self), self.size)  # `self.data` would end at a NUL

    def text(self) -> str:
        """Bytes that are not UTF-8 survive a round trip, as in file names."""
        return self.read().decode(errors="surrogateescape")


class Setting(Structure):
    _fields_ = [("name", Slice), ("value", Slice)]


Log = CFUNCTYPE(None, c_void_p, c_int, Slice)
Lead = CFUNCTYPE(c_int, c_void_p, c_void_p, c_void_p)
OnStop = CFUNCTYPE(c_int, c_void_p, c_void_p)
Work = CFUNCTYPE(c_int, c_void_p, c_uint32, c_void_p, c_void_p)
StartWork = CFUNCTYPE(None, c_void_p, c_uint32, c_void_p)
Notify = CFUNCTYPE(None, c_void_p, c_void_p)


class OpenOptions(Structure):
    _fields_ = [("size", c_size_t), ("ttl_ms", c_int64), ("label", Slice), ("log", Log), ("context", c_void_p),
                ("grace_ms", c_int64), ("slow_call_ms", c_int64)]


class ReplicaOptions(Structure):
    _fields_ = [("size", c_size_t), ("settings", POINTER(Setting)), ("settings_count", c_size_t),
                ("read_environment", c_bool), ("log", Log), ("context", c_void_p)]


class LockOptions(Structure):
    _fields_ = [("size", c_size_t), ("shared", c_bool), ("wait_ms", c_int64), ("cancel", c_void_p), ("value", Slice),
                ("owner", Slice), ("lock_delay_ms", c_int64), ("block_ms", c_int64), ("hold_limit_ms", c_int64),
                ("scoped", c_bool), ("reservation", Slice), ("must_be_reserved", c_bool)]


class ElectorOptions(Structure):
    _fields_ = [("size", c_size_t), ("value", Slice), ("priority", c_uint32), ("drain_timeout_ms", c_int64),
                ("restart_delay_ms", c_int64), ("lead", Lead), ("on_leader", Notify), ("on_error", Notify),
                ("context", c_void_p), ("free_context", c_void_p), ("on_start", Lead), ("on_stop", OnStop),
                ("hold_limit_ms", c_int64), ("ttl_ms", c_int64)]


class BeginOptions(Structure):
    _fields_ = [("size", c_size_t), ("wait_ms", c_int64), ("cancel", c_void_p), ("deadline_ms", c_int64),
                ("retention_ms", c_int64), ("lock", Slice)]


class WriteOptions(Structure):
    _fields_ = [("size", c_size_t), ("if_revision", c_uint64), ("if_held", c_void_p), ("timeout_ms", c_int64)]


class GroupOptions(Structure):
    _fields_ = [("size", c_size_t), ("partitions", c_uint32), ("weight", c_uint32), ("partitions_max", c_uint32),
                ("id", Slice), ("value", Slice), ("ttl_ms", c_int64), ("drain_timeout_ms", c_int64),
                ("restart_delay_ms", c_int64), ("cancel", c_void_p), ("work", Work), ("on_error", Notify),
                ("context", c_void_p), ("hold_limit_ms", c_int64), ("grace_ms", c_int64), ("on_start", StartWork)]


# The result and the arguments of each function: a pointer, a Slice, milliseconds, a code, and so on.
_TYPES = {"p": c_void_p, "s": Slice, "m": c_int64, "c": c_int, "b": c_bool, "u": c_uint32, "U": c_uint64, "-": None}
SIGNATURES = {
    "attempt_free": "-p", "attempt_guard": "pp", "attempt_number": "Up", "attempt_recovery_point": "sp",
    "attempt_unique_key": "sp",
    "begin_start": "cpsssppp", "bytes_free": "-p", "bytes_get": "sp",
    "call_check": "cpp", "call_done": "pp", "call_free": "-p", "call_take_attempt": "pp", "call_take_guard": "pp",
    "call_take_leader": "pp", "call_take_response": "pp",
    "check_ready": "cpmppp", "checkpoint_start": "cpsmpp", "coordinator_free": "-p",
    "elector_check": "cpp", "elector_free": "-p", "elector_leader": "cppp", "elector_new": "cpsppp",
    "elector_step_down": "-pm", "elector_term": "Up",
    "error_code": "cp", "error_free": "-p", "error_message": "sp", "error_new": "ccsbp", "error_ownership_lost": "bp",
    "finish_start": "cpsppp", "get_leader_start": "cpsmpp", "group_run": "cpspp",
    "guard_check": "cpp", "guard_fence": "Up", "guard_free": "-p", "guard_lost": "pp", "guard_stop": "pp",
    "guard_token": "Up",
    "leader_free": "-p", "leader_label": "sp", "leader_term": "Up", "leader_value": "sp", "lock_start": "cpsppp",
    "observer_free": "-p", "observer_gap": "bp", "observer_new": "cpspp", "observer_next_start": "cpmppp",
    "open": "csppp", "partition_of": "csupp", "shutdown": "cpmp",
    "signal_copy": "cppp", "signal_fd": "cppp", "signal_fire": "-p", "signal_free": "-p", "signal_new": "cpp",
    "signal_wait": "bpm", "start_replica": "cppp", "unlock": "cpmp", "unlock_start": "cpmpp",
    "break_lock": "cpsUsmp", "break_term": "cpsUsmp", "check_ready_start": "cpmpp", "forget": "cpssmp",
    "open_beside": "cpppp",
    "error_misplaced_call": "bp", "error_new_misplaced_call": "ccsbp",
    "call_take_holders": "pp", "elector_extend": "cpmp", "elector_remaining_ms": "mp", "get_holders_start": "cpsmpp",
    "guard_extend": "cpmp", "guard_remaining_ms": "mp",
    "holders_count": "Up", "holders_free": "-p", "holders_label": "spU", "holders_token": "UpU", "holders_value": "spU",
    "error_transient_conflict": "bp", "error_new_transient_conflict": "ccsbp",
    "call_take_value": "pp", "erase_value_start": "cpsppp", "get_value_start": "cpsmpp", "observer_new_value": "cpspp",
    "set_value_start": "cpssppp", "value_bytes": "sp", "value_free": "-p", "value_label": "sp", "value_revision": "Up",
    "partition_end": "-pp", "signal_queue_free": "-p", "signal_queue_new": "cppp", "signal_queue_pop": "Up",
    "signal_queue_watch": "cppUp",
    "guard_reserve_start": "cpmmpp",
    "cancel_waits": "cpp", "guard_holds_lock": "bp",
}
# These keep the GIL, because they never block, and getting it back among many threads costs far more than they do.
_QUICK = {"guard_check", "guard_fence", "guard_holds_lock", "guard_lost", "guard_stop", "guard_token", "signal_copy",
          "signal_free", "signal_queue_pop", "signal_queue_watch"}

# A wheel has its own library.
_BUNDLED = os.path.join(os.path.dirname(os.path.dirname(__file__)), "_tenure_native", "libtenure_c.so.1")
try:
    _path = _BUNDLED if os.path.exists(_BUNDLED) else "libtenure_c.so.1"
    lib, _lib_with_gil = ctypes.CDLL(_path), ctypes.PyDLL(_path)
    for _name, _signature in SIGNATURES.items():
        _function = getattr(lib, f"tenure_{_name}")  # the library of an earlier release lacks some functions
        if _name in _QUICK:
            _function = getattr(_lib_with_gil, f"tenure_{_name}")
            setattr(lib, f"tenure_{_name}", _function)
        _function.restype, *_arguments = (_TYPES[letter] for letter in _signature)
        _function.argtypes = _arguments
except (OSError, AttributeError) as missing:
    raise ImportError(f"{missing}. Install Tenure's wheel, which has the C library. Or install that library of this "
                      "release (the package libtenure-c1, or `cmake --install` and `ldconfig`), or add its directory "
                      "to LD_LIBRARY_PATH") from None

Function = Callable[..., Any]
exiting = False  # then handles are not collected, because daemon threads may still rely on them


class Mutex:
    """`with mutex():` is reentrant, for signal handlers. A child of fork() has its own, which no lost thread holds.

    The package compares process ids, because uWSGI runs no hooks of os.register_at_fork().
    """

    def __init__(self) -> None:
        self._by_process: dict[int, threading.RLock] = {}

    def __call__(self) -> threading.RLock:
        pid = os.getpid()
        return self._by_process.get(pid) or self._by_process.setdefault(pid, threading.RLock())


class Handle:
    """A pointer of the library. It is freed with this object, so a call that got the object can rely on it.

    A signal's handler can raise between any two bytecodes, but not while built-in functions call each other
    (https://docs.python.org/3/library/signal.html). So each step that moves a pointer is one chain of map().
    """

    _as_parameter_ = c_void_p()  # of a handle that is freed
    # Python drops an exception from a finalizer, such as a KeyboardInterrupt. So most handles end without bytecode.
    __del__ = property(operator.attrgetter("_finalize"))

    def __init__(self, free: Function, pointer: int | None = None) -> None:
        self._free = free
        self._pid = os.getpid()
        self._as_parameter_ = c_void_p(pointer)

    def __bool__(self) -> bool:
        return bool(self._as_parameter_)

    def __reduce__(self) -> str:
        raise TypeError("Tenure's objects cannot be copied or pickled: open a coordinator in each process")

    @property
    def address(self) -> int | None:
        return self._as_parameter_.value

    @property
    def inherited(self) -> bool:
        """Whether a parent made the handle before fork()."""
        return self._pid != os.getpid()

    def output(self) -> object:
        """The argument for a function that makes the handle."""
        return ctypes.byref(vars(self)["_as_parameter_"])

    def take(self, function: Function, source: Handle) -> bool:
        """Owns what `function(source)` returns. False if that is NULL."""
        any(map(setattr, [vars(self)["_as_parameter_"]], ["value"], map(function, [source])))
        return bool(self._as_parameter_)

    def free(self) -> None:
        """Frees it now. No other thread may be in a call with it."""
        free: Any = bool if self.inherited else self._free
        any(map(free, map(vars(self).pop, ["_as_parameter_"], [None])))
        vars(self)["_finalize"] = bool

    def retire(self) -> None:
        """Says that it holds nothing any more, so that it can be freed at any time."""
        own = [self._as_parameter_]  # cleared too, because another finalizer may still use the handle
        vars(self)["_finalize"] = functools.partial(any, map(setattr, own, ["value"], map(self._free, own)))

    def _finalize(self) -> None:
        if self and not exiting:
            self.free()


def error_of(pointer: object) -> errors.Error:
    kind = errors.BY_CODE.get(lib.tenure_error_code(pointer), errors.Internal)
    error = kind(lib.tenure_error_message(pointer).read().decode(errors="backslashreplace"),
                 lib.tenure_error_ownership_lost(pointer))
    if lib.tenure_error_transient_conflict(pointer):
        error.transient_conflict = True
    return errors.misplaced(error) if lib.tenure_error_misplaced_call(pointer) else error


def new_error(error: errors.Error, into: object) -> int:
    """Makes a C error where `into` points, and returns its code."""
    message = errors.message_of(error).encode(errors="backslashreplace")
    new = (lib.tenure_error_new_misplaced_call if error.misplaced_call else
           lib.tenure_error_new_transient_conflict if error.transient_conflict else lib.tenure_error_new)
    return int(new(errors.code_of(error), slice_of(message), bool(error.ownership_lost), into))


def call(function: Function, *arguments: object) -> None:
    """Calls a function whose last argument is its error, and raises that error."""
    error = c_void_p()
    if function(*arguments, ctypes.byref(error)):
        try:
            raise error_of(error)
        finally:
            lib.tenure_error_free(error)


def make(free: Function, function: Function, *arguments: object) -> Handle:
    """Like call(), for a function that makes a handle. The Handle exists first, so Ctrl-C cannot leak it."""
    handle = Handle(free)
    call(function, *arguments, handle.output())
    return handle


def slice_of(text: Text) -> Slice:
    """The Slice keeps its bytes alive."""
    if isinstance(text, str):
        text = text.encode(errors="surrogateescape")
    elif not isinstance(text, bytes):
        raise TypeError(f"expected str or bytes, not {type(text).__name__}")
    return Slice(text, len(text))


def milliseconds(duration: Duration) -> int:
    if duration is None:
        return FOREVER
    seconds = duration.total_seconds() if isinstance(duration, datetime.timedelta) else duration
    if math.isnan(seconds):
        raise errors.InvalidArgument("a duration must be a number of seconds, not nan")
    if seconds < 0:
        return -1  # all negative times mean the same
    return FOREVER if seconds > 1e15 else math.ceil(seconds * 1000)


def hold_limit_ms(limit: Duration) -> int:
    """The library would take 0 for no limit."""
    limit_ms = milliseconds(limit)
    if limit_ms <= 0:
        raise errors.InvalidArgument("a hold_limit must be above zero: give None for no limit")
    return limit_ms


def uint32(number: int, name: str) -> int:
    """ctypes would cut the number off."""
    if not isinstance(number, int) or not 0 <= number < 2**32:
        raise errors.InvalidArgument(f"{name} must be a whole number from 0 to {2**32 - 1}, not {number!r}")
    return number


Options = TypeVar("Options", bound=Structure)


def options(kind: type[Options], **fields: object) -> Options:
    """This package gives every field, so it needs no init function."""
    return kind(size=ctypes.sizeof(kind), **fields)
