"""What the exceptions of database drivers mean. It imports none of them, so it knows their classes by name."""
from __future__ import annotations

import contextlib
from typing import Iterator

from . import errors

# https://www.postgresql.org/docs/current/errcodes-appendix.html
_ROLLED_BACK = "40"
_PASSING = ("08", "25006", "25P03", "25P04", _ROLLED_BACK, "53", "55P03", "57")
_IN_FAILED_TRANSACTION = "25P02"
_NO_SUCH_SCHEMA = "3F000"


def translate(error: BaseException) -> errors.Error | None:
    """Tenure's error for a refusal of the kit, or for a failure of the database that passes. Otherwise None."""
    if isinstance(error, errors.Error):
        return None
    state = _state_of(error)
    if state == "TN001":
        return errors.FailedPrecondition(str(error), ownership_lost=True)
    if state == "TN002":
        return errors.Aborted(str(error))
    if state == "TN003":
        return errors.AlreadyExists(str(error))
    if state == _NO_SUCH_SCHEMA and "tenure_kit" in str(error):
        return errors.FailedPrecondition("the database lacks the kit: run `tenure schema | psql`")
    if state.startswith(_PASSING):
        return errors.Unavailable(str(error))
    if not state and _is_a(error, "OperationalError", "InterfaceError"):  # PEP 249
        return errors.Unavailable(str(error))
    # https://docs.sqlalchemy.org/en/20/core/pooling.html#disconnect-handling-optimistic
    if getattr(error, "connection_invalidated", False):
        return errors.Unavailable(str(error))
    return None


@contextlib.contextmanager
def translated() -> Iterator[None]:
    """For calls of a driver or a pool. asyncpg lets the errors of its socket pass as they are."""
    try:
        yield
    except Exception as error:
        own = translate(error)
        if own is not None:
            raise own from error
        if isinstance(error, OSError) or is_timeout(error):
            raise errors.Unavailable(f"the database does not answer: {error!r}") from error
        raise


def is_timeout(error: BaseException) -> bool:
    """Python, asyncio before 3.11 and SQLAlchemy's pool each have a class of this name."""
    return _is_a(error, "TimeoutError")


def has_rolled_back(error: BaseException) -> bool:
    """Whether the server says that the transaction has not committed."""
    return _state_of(error).startswith(_ROLLED_BACK)


def is_in_failed_transaction(error: BaseException) -> bool:
    """Whether a statement was refused because an earlier one has failed. SQLAlchemy and Django do not send it."""
    if _is_a(error, "PendingRollbackError", "TransactionManagementError"):
        return True
    # Inside `with session.begin():`, this error has neither a class nor a code of its own.
    if _is_a(error, "InvalidRequestError") and "closed transaction" in str(error):
        return True
    return _state_of(error) == _IN_FAILED_TRANSACTION


def is_refused_by_driver(error: BaseException) -> bool:
    return _is_a(error, "ProgrammingError") and not _state_of(error)


def _state_of(error: BaseException) -> str:
    """The SQLSTATE, or "". Django and SQLAlchemy raise their own exception from the driver's."""
    for each in (error, error.__cause__):
        state = getattr(each, "sqlstate", None) or getattr(each, "pgcode", None)
        if not state and each is not None and each.args and isinstance(each.args[0], dict):
            state = each.args[0].get("C")  # pg8000 gives the fields of the server's message
        if state:
            return str(state)
    return ""


def _is_a(error: BaseException, *class_names: str) -> bool:
    return any(each.__name__ in class_names for each in type(error).__mro__)
