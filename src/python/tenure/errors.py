"""One exception for each code of docs/reference/errors.md."""
from __future__ import annotations


class Error(Exception):
    """An error of Tenure, or a failure of an idempotent function. Raise one of its subclasses.

    `ownership_lost` says that a lease is lost or a token is stale. Such a failure is never stored.
    `misplaced_call` says that a call was refused because of where it was made. That is never stored either.
    Nor is a `transient_conflict`: a refusal because of how the lock or key is held just now.
    """

    code = 2  # the number that gRPC has for it
    ownership_lost = False
    misplaced_call = False
    transient_conflict = False

    def __init__(self, message: str = "", ownership_lost: bool = False) -> None:
        super().__init__(message)
        self.ownership_lost = ownership_lost


class Cancelled(Error):
    """The wait was cancelled, or the coordinator is closed."""
    code = 1


class Unknown(Error):
    """The call may have taken effect."""
    code = 2


class InvalidArgument(Error):
    code = 3


class DeadlineExceeded(Error):
    """No answer came in time. The call may have taken effect."""
    code = 4


class NotFound(Error):
    code = 5


class AlreadyExists(Error):
    """The key belongs to a call with other arguments."""
    code = 6


class PermissionDenied(Error):
    code = 7


class ResourceExhausted(Error):
    """The cluster is overloaded, or a limit is reached. Nothing happened, so try again."""
    code = 8


class FailedPrecondition(Error):
    code = 9


class Aborted(Error):
    """The wait is over, or another process has taken over."""
    code = 10


class OutOfRange(Error):
    code = 11


class Unimplemented(Error):
    code = 12


class Internal(Error):
    code = 13


class Unavailable(Error):
    """No cluster answered. Nothing happened, so try again."""
    code = 14


class DataLoss(Error):
    code = 15


class Unauthenticated(Error):
    code = 16


BY_CODE = {each.code: each for each in Error.__subclasses__()}


def misplaced(error: Error) -> Error:
    """Marks the refusal of a call that may succeed in another place."""
    error.misplaced_call = True
    return error


def code_of(error: Error) -> int:
    """A user's subclass may have a `code` with another meaning, such as "card_declined" or 402."""
    codes = (getattr(each, "code", None) for each in (error, *type(error).__mro__))
    return next(code for code in codes if isinstance(code, int) and code in BY_CODE)


def message_of(error: Error) -> str:
    try:
        return str(error)
    except Exception:
        return type(error).__name__


def is_stored(error: Error) -> bool:
    lasting = InvalidArgument, NotFound, AlreadyExists, PermissionDenied, FailedPrecondition, OutOfRange, Unimplemented
    marked = error.ownership_lost or error.misplaced_call or error.transient_conflict
    return not marked and BY_CODE[code_of(error)] in lasting


def may_retry(error: Error) -> bool:
    """Whether a call that has failed may succeed if it is repeated, with the same idempotency key."""
    passing = Aborted, Cancelled, DeadlineExceeded, ResourceExhausted, Unavailable, Unknown
    return bool(error.ownership_lost) or BY_CODE[code_of(error)] in passing
