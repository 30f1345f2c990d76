from __future__ import annotations

import asyncio
import atexit
import ctypes
import dataclasses
import functools
import os
import threading
import weakref
from typing import Any, Callable, Mapping

from . import _c, _databases, _drain, _hold, _pool_jobs, _worker, errors
from ._c import Duration, Text, lib
from ._call_thread import on_new_thread
from ._call import Call
from ._scopes import Scopes
from ._log import SINK, log
from .elector import Elector
from .group import Partition, WorkGroup
from .guard import Guard
from .holder import Holder, take_holders
from .idempotent import Idempotent
from .lock import Lock
from .observer import Leader, Observer, take_leader
from .serializer import Serializer
from .shared_value import SharedValue
from .signal import Signal

_open: weakref.WeakSet[Coordinator] = weakref.WeakSet()
_test_state: _c.Handle | None = None  # the "memory:" that tenure.testing puts in place of every cluster


@dataclasses.dataclass(frozen=True)
class Readiness:
    """It is true if it passes the probe."""

    can_grant: bool  # a lock could be granted now
    passes_probe: bool  # the answer for a platform's readiness probe
    reason: str  # what is missing; empty if all is well

    def __bool__(self) -> bool:
        return self.passes_probe


# A voter that is collected stops without a successor. So these live until the exit, which closes them.
_volunteers: list[Coordinator] = []


class Coordinator:
    """From open() or start_replica(). Keep one for the life of the process. It is closed at exit."""

    def __init__(self, connect: Callable[[], _c.Handle], reopens: bool, options: _c.OpenOptions | None = None) -> None:
        _databases.listen()  # before other threads run queries
        self._options = options
        self._handle: _c.Handle | None = connect() if _test_state is None else self._open_for_test()
        self._reopen = connect if reopens else None
        self._connect_after_test = None if _test_state is None else connect
        self._closing, self._reopening = _c.Mutex(), _c.Mutex()
        self._scopes = Scopes()
        _open.add(self)

    def lock(self, name: Text, *, shared: bool = False, wait: Duration = None, cancel: Signal | None = None,
             value: Text = "", lock_delay: Duration = 0, hold_limit: Duration = None,
             allow_uncommitted: bool = False, reservation: Text = "", must_be_reserved: bool = False) -> Lock:
        """The lock of this name, for `with` or `async with`. It is not reentrant.

        Inside the caller's own block for this lock, a wait without a limit raises FailedPrecondition. Another task or
        thread still waits, even if the block has started it.

        shared: Many can share the lock. A blocking wait for the exclusive lock raises FailedPrecondition if its caller
            still has a share. The caller is the thread or greenlet, in its contextvars context. In a thread pool of the
            standard library, it is one job.
        wait: 0 tries once. Aborted says that the wait is over.
        cancel: Ends the wait with Cancelled.
        value: Text for people who inspect the lock.
        lock_delay: How long the lock stays closed after this holder has lost it.
        hold_limit: The lock is lost and released if this much time passes after the grant, or after the guard's last
            extend(). It is refused together with `lock_delay`. The time also passes while the event loop is blocked, or
            while another thread holds the GIL.
        allow_uncommitted: Lets the block leave writes to a later commit. It suits a lock that guards something else.
            The block of a shared lock may always do that.
        reservation: The id for the guard's reserve(). If the lock is reserved under it, the call passes the queue.
        must_be_reserved: Raises NotFound unless the lock is still reserved under that id.
        """
        return Lock(self._get, name, shared=shared, wait=wait, cancel=cancel, value=value, lock_delay=lock_delay,
                    hold_limit=hold_limit, allow_uncommitted=allow_uncommitted, reservation=reservation,
                    must_be_reserved=must_be_reserved)

    def holders(self, name: Text, timeout: Duration = 5) -> list[Holder]:
        """Reads who holds the lock, in one round trip: nobody, one holder, or the first 100 readers by token."""
        with self._read_holders(name, timeout) as call:
            return take_holders(call.wait())

    async def holders_async(self, name: Text, timeout: Duration = 5) -> list[Holder]:
        with self._read_holders(name, timeout) as call:
            return take_holders(await call.wait_async())

    def elector(self, election: Text, lead: Callable[[Guard], object] | None = None, *, value: Text = "",
                priority: int = 0, drain_timeout: Duration = 10, restart_delay: Duration = 1,
                hold_limit: Duration = None, ttl: Duration = 0,
                on_start: Callable[[Guard], object] | None = None, on_stop: Callable[[], object] | None = None,
                on_leader: Callable[[Leader | None], object] | None = None,
                on_error: Callable[[errors.Error], object] | None = None) -> Elector:
        """Campaigns until the Elector is closed. Returns at once.

        lead: Runs for each term, on a thread of its own, and should return soon after the guard's `stop` is set. Then
            the elector resigns, and campaigns again. Without it, a term lasts until its `stop`.
        value: What observers see of the leader, such as its address.
        priority: From 0 to 255. The highest candidate is elected first.
        drain_timeout: How long the term stays valid after its `stop`.
        restart_delay: The least time between the beginnings of two terms.
        hold_limit: As for a lock. The elector campaigns again only when `lead` or `on_stop` has returned.
        ttl: That of a session that only this elector uses. With 0, it uses the coordinator's session.
        on_start: In place of `lead`. Gets each term, and should return once it has started your work.
        on_stop: Follows each `on_start`, when the term's `stop` is set or `on_start` has raised. It should return once
            the work has ended, because the elector then resigns. The term's guard lives until then.
        on_leader: Gets each new leader, and None when a term ends. The elector resigns without waiting for it.
        on_error: Gets each error, such as an unreachable cluster. By default they go to the logger "tenure".

        An `async def` runs on the caller's event loop instead. `lead` is then cancelled when its term is lost.
        `on_start` and `on_stop` are not cancelled. The elector also waits for the threads of `lead`, as of to_thread().

        An elector without `lead`, `on_start` and `on_stop` ignores the grace.
        """
        return Elector(self._get(), election, lead, value=value, priority=priority, drain_timeout=drain_timeout,
                       restart_delay=restart_delay, hold_limit=hold_limit, ttl=ttl, on_start=on_start, on_stop=on_stop,
                       on_leader=on_leader, on_error=on_error)

    def leader(self, election: Text, timeout: Duration = 5) -> Leader | None:
        """Reads who leads, in one round trip."""
        with self._read_leader(election, timeout) as call:
            return take_leader(call.wait())

    async def leader_async(self, election: Text, timeout: Duration = 5) -> Leader | None:
        with self._read_leader(election, timeout) as call:
            return take_leader(await call.wait_async())

    def observe(self, election: Text) -> Observer:
        return Observer(self._get(), election)

    def shared_value(self, name: Text) -> SharedValue:
        """The value of this name. Values have names of their own, apart from those of locks and elections."""
        return SharedValue(self._get, name)

    def work_group(self, group: Text, work: Callable[[Partition], object], *, partitions: int, weight: int = 1,
                   partitions_max: int = 65536, id: Text = "", value: Text = "", ttl: Duration = 10,
                   drain_timeout: Duration = 10, restart_delay: Duration = 1, hold_limit: Duration = None,
                   on_error: Callable[[errors.Error], object] | None = None, grace: Duration = 5) -> WorkGroup:
        """Takes a share of the group's partitions until the WorkGroup is closed. Returns at once.

        work: Runs for each partition, as `lead` does for a term. After three exceptions in a row, another member tries.
        partitions: From 1 to 65,536, and the same for all members.
        weight: Members get partitions in proportion to it, but at most `partitions_max`.
        id: Names this member across restarts, such as its host.
        ttl, grace: Those of the member's own session, as in open(). The coordinator's do not apply.
        drain_timeout: How long a partition stays valid after its `stop`. It moves only when `work` has returned.
        restart_delay: The pause after work that ends before its `stop`.
        hold_limit: As for a lock. This member takes a lost partition again only when its `work` has returned.
        """
        return WorkGroup(self._get(), group, work, partitions=partitions, weight=weight, partitions_max=partitions_max,
                         id=id, value=value, ttl=ttl, drain_timeout=drain_timeout, restart_delay=restart_delay,
                         hold_limit=hold_limit, on_error=on_error, grace=grace)

    def idempotent(self, scope: Text | Callable[[Any], Text], *, wait: Duration = 30, deadline: Duration = None,
                   retention: Duration = 86400, fingerprint: Callable[..., Text] | None = None,
                   serializer: Serializer | None = None, outlives_rollback: bool = False) -> Idempotent:
        """Decorates a function or an `async def`, so that all calls with one key get the result of one run.

        The caller passes the key as the first argument, and the function gets an Attempt there. The result is stored as
        JSON, of at most 64 KiB. An Error that a retry would repeat, such as FailedPrecondition, is stored too. After
        any other exception, the next call runs the function again.

        scope: Separates these keys from others. For a method, it can be a function that gets the instance.
        wait: How long to wait for another call with the same key. Then the call raises Aborted.
        deadline: After this time another call may take over, even if this process is alive.
        retention: How long the cluster keeps the result.
        fingerprint: Gets the other arguments, and returns what must be equal for one key. Otherwise the call raises
            AlreadyExists. By default these are all arguments that differ from their defaults, as JSON. For a method, it
            gets the instance first.
        serializer: Converts further types to JSON and back.
        outlives_rollback: Allows calls inside Django's atomic(), and writes that the function leaves to a later commit.
            Both otherwise raise FailedPrecondition. It suits a function whose effect a rollback cannot undo, such as a
            charge at a provider.
        """
        return Idempotent(self._get, scope, wait=wait, deadline=deadline, retention=retention, fingerprint=fingerprint,
                          serializer=serializer, outlives_rollback=outlives_rollback, scopes=self._scopes)

    def readiness(self, timeout: Duration = 1) -> Readiness:
        """Asks the cluster, and blocks for up to twice `timeout`. Ctrl-C waits that long too.

        It has no async form, so a coroutine calls it through asyncio.to_thread.
        """
        can_grant, passes, reason, timeout_ms = ctypes.c_bool(), ctypes.c_bool(), "", _c.milliseconds(timeout)
        try:
            _c.call(lib.tenure_check_ready, self._get(), timeout_ms, ctypes.byref(can_grant), ctypes.byref(passes))
        except errors.Error as error:
            reason = str(error)
        return Readiness(can_grant.value, passes.value, reason)

    def close(self, limit: Duration = 10) -> None:
        """Closes its electors and work groups, cancels all waits, and releases all locks. A replica's member leaves.

        Drain your requests first, because their calls fail from now on.

        It first waits for the functions of electors and groups, without a limit. They can still take locks meanwhile.
        When all that still run have passed their `drain_timeout`, it cancels the waits, and goes on waiting for the
        functions.

        Then it waits up to half of `limit` for the idempotent functions and `with` blocks of other threads. Work that
        goes on after that keeps all locks until it ends, although their guards turn invalid. The cluster gets the rest
        of `limit`. A warning says if others must wait.

        Inside a function of an elector or a group, it returns at once and goes on in the background. Inside a
        lock's block or an idempotent function, it releases the locks only when that work has ended. So do not end the
        process there by os._exit() or exec(), or others must wait for the TTL.
        """
        limit_ms = _c.milliseconds(limit)
        handle = self._handle
        if handle is None or handle.inherited:
            with self._closing():  # waits for a close() on another thread
                self._handle = None
            return
        if self._is_called_back():
            on_new_thread(functools.partial(self.close, limit))
            return
        _drain.close_all(_worker.workers_of(handle))
        with self._closing():
            if self._handle is None:
                return
            self._handle = None
            try:
                _c.call(lib.tenure_shutdown, handle, limit_ms)
            except errors.Error as error:
                # Inside work of this thread, the library defers the release to that work's end, as documented above.
                is_deferred = isinstance(error, errors.FailedPrecondition) and not error.misplaced_call
                if not is_deferred:
                    log.warning("closing the coordinator: %r", error)
            _hold.held -= {each for each in _hold.held.copy() if each.coordinator is handle and each.thread is None}

    async def close_async(self, limit: Duration = 10) -> None:
        """close(), which also waits for this thread's other tasks.

        Inside a lock's block or an idempotent function, it waits only for the electors and groups.
        """
        handle, is_called_back = self._handle, self._is_called_back()
        is_inside_work = _pool_jobs.is_inside_work_of(handle)
        workers = _worker.workers_of(handle) if handle is not None and not handle.inherited else []
        ended = on_new_thread(functools.partial(self.close, limit))
        if is_called_back:
            return
        if is_inside_work:
            ended = on_new_thread(functools.partial(_drain.close_all, workers))
        await asyncio.wrap_future(ended)

    def __enter__(self) -> Coordinator:
        return self

    async def __aenter__(self) -> Coordinator:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    async def __aexit__(self, *exception: object) -> None:
        await self.close_async()

    def _read_holders(self, name: Text, timeout: Duration) -> Call:
        return Call().start(lib.tenure_get_holders_start, self._get(), _c.slice_of(name), _c.milliseconds(timeout))

    def _read_leader(self, election: Text, timeout: Duration) -> Call:
        return Call().start(lib.tenure_get_leader_start, self._get(), _c.slice_of(election), _c.milliseconds(timeout))

    def _is_called_back(self) -> bool:
        worker = _worker.calling.get()
        return worker is not None and worker._coordinator is self._handle

    def _open_for_test(self) -> _c.Handle:
        options = self._options and ctypes.byref(self._options)
        return _make_handle(b"memory:", lib.tenure_open_beside, _test_state, options)

    def _get(self) -> _c.Handle:
        if (handle := self._handle) is not None and not handle.inherited:
            return handle
        with self._reopening():
            if self._connect_after_test is not None and _test_state is None:
                self._handle, self._connect_after_test = self._connect_after_test(), None
            if self._handle is None:
                raise errors.Cancelled("the coordinator is closed")
            if self._handle.inherited:
                if self._reopen is None or _test_state is not None:
                    raise errors.misplaced(errors.FailedPrecondition(
                        "a member or `memory:` stays in the process that started it: a child of fork() needs a "
                        "tenure:// address", ownership_lost=True))
                self._handle = self._reopen()
            return self._handle


def _make_handle(uri: bytes, function: _c.Function, *arguments: object) -> _c.Handle:
    handle = _c.make(lib.tenure_coordinator_free, function, *arguments)
    if uri == b"memory:":
        _databases.in_tests.add(handle)
    return handle


def open(uri: Text, *, ttl: Duration = 10, label: Text = "", grace: Duration = 5,
         slow_call: Duration | None = 1) -> Coordinator:
    """Opens "tenure://host:7400,...?secret_file=FILE" or "memory:". Returns at once, without waiting for a cluster.

    In a child of fork(), a tenure:// coordinator connects anew at its first use. The parent keeps what it holds.
    Python 3.12 and later give a DeprecationWarning at the fork, because the library has a thread.

    ttl: How long others wait for the locks of this process if it dies. The cluster clamps it, by default to between 1
        and 60 seconds.
    label: Names this process to people who inspect a lock. By default "host:pid".
    grace: How long before an unrenewed lease ends a leader is told to stop. At most a quarter of the TTL counts.
    slow_call: A call that takes longer is logged as a warning. None turns that off.
    """
    address = _c.slice_of(uri)
    options = _c.options(_c.OpenOptions, ttl_ms=_c.milliseconds(ttl), label=_c.slice_of(label), log=SINK,
                         grace_ms=_c.milliseconds(grace), slow_call_ms=_c.milliseconds(slow_call))

    def connect() -> _c.Handle:
        return _make_handle(address.read(), lib.tenure_open, address, ctypes.byref(options))

    return Coordinator(connect, address.read() != b"memory:", options)


def start_replica(settings: Mapping[str, Text] = {}, *, read_environment: bool = True) -> Coordinator:
    """Starts one replica of a service. If its name is in the setting "cluster", this process also runs that member.

    The settings are those of docs/reference/configuration.md, and variables such as TENURE_CLUSTER override them.
    Under dns://, the coordinator lives until close() or the exit.
    The member's log goes to the logger "tenure".
    """
    pairs = [_c.Setting(_c.slice_of(name), _c.slice_of(value)) for name, value in settings.items()]
    given = (_c.Setting * len(pairs))(*pairs)
    options = _c.options(_c.ReplicaOptions, settings=given, settings_count=len(given),
                         read_environment=read_environment, log=SINK)
    cluster = (os.environ.get("TENURE_CLUSTER", "") if read_environment else "") or settings.get("cluster", "")
    uri = _c.slice_of(cluster).read().partition(b"=")[0]

    def start() -> _c.Handle:
        return _make_handle(uri, lib.tenure_start_replica, ctypes.byref(options))

    coordinator = Coordinator(start, b"://" in uri)
    if uri.startswith(b"dns://"):
        _volunteers.append(coordinator)
    return coordinator


@atexit.register
def _close_at_exit() -> None:
    """Leaves a coordinator open if a daemon thread still works under its lock. That lock ends with its lease."""
    try:
        _drain.close_at_exit()
        for hold in _hold.held.copy():
            if hold.thread == threading.get_ident() and not hold.guard.inherited:  # its block can no longer go on
                hold.drop()
        busy = [each.coordinator for each in _hold.held.copy() if each.thread not in (None, threading.get_ident())]
        for coordinator in list(_open):
            handle = coordinator._handle
            if handle is None or (handle not in busy and not _worker.workers_of(handle)):
                coordinator.close()
    finally:
        _c.exiting = True
