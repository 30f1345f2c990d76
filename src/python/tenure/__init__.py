"""Locks, leader election, work groups and idempotent functions, over libtenure_c (docs/use/python.md).

    with tenure.open("tenure://10.0.0.1:7400") as coordinator, coordinator.lock("printer/3") as guard:
        print_page(guard.token)

Durations are seconds or a timedelta, and None means no limit. A negative `wait` is refused. All objects are
thread-safe.

The package wraps ThreadPoolExecutor.submit, two methods of its Future and one function of AnyIO for the whole process.
So it knows the jobs of a cancelled coroutine (_pool_jobs.py).
"""
from .attempt import Attempt, unique_key
from .coordinator import Coordinator, Readiness, open, start_replica
from .elector import Elector
from .errors import (Aborted, AlreadyExists, Cancelled, DataLoss, DeadlineExceeded, Error, FailedPrecondition, Internal,
                     InvalidArgument, NotFound, OutOfRange, PermissionDenied, ResourceExhausted, Unauthenticated,
                     Unavailable, Unimplemented, Unknown, may_retry)
from .group import Partition, WorkGroup, partition_of
from .guard import Guard
from .holder import Holder
from .idempotent import Idempotent
from .lock import Lock, LockGuard
from .observer import Leader, Observer
from .serializer import Serializer
from .shared_value import SharedValue, StoredValue, ValueObserver
from .signal import Signal

__version__ = "0.8.0"

__all__ = [
    "Aborted", "AlreadyExists", "Attempt", "Cancelled", "Coordinator", "DataLoss", "DeadlineExceeded", "Elector",
    "Error", "FailedPrecondition", "Guard", "Holder", "Idempotent", "Internal", "InvalidArgument", "Leader", "Lock",
    "LockGuard", "NotFound", "Observer", "OutOfRange", "Partition", "PermissionDenied", "Readiness",
    "ResourceExhausted", "Serializer", "SharedValue", "Signal", "StoredValue", "Unauthenticated", "Unavailable",
    "Unimplemented", "Unknown", "ValueObserver", "WorkGroup", "may_retry", "open", "partition_of", "start_replica",
    "unique_key",
]
