from __future__ import annotations

from typing import Any, Callable, ClassVar, Collection

from .. import _c
from .._c import Duration
from ..coordinator import Coordinator
from .coverage import Coverage
from .database import Database, LoopDatabase
from .exchange import Settings

COVERED = "tenure.covered"  # marks the environ or the ASGI scope, because an application can have several middlewares


class Middleware:
    """What both kinds of middleware share. Thread-safe.

    caller: Gets the WSGI environ or the ASGI scope, and returns the id of the authenticated customer: text, an int or
        a UUID. Each customer has keys of its own. None gives 401. A replay skips `app`, and so the checks in it.
        It runs before `app`, so it can use neither FastAPI's dependencies nor `request.user`. It must not raise. 42
        and "42" are one caller.
    scope: The name of your service. It separates services that share a cluster or a database. It is required.
        Another scope has other keys, so never change that of a running service.
    database: Returns a context manager for a connection to PostgreSQL or for a session, such as `pool.connection` or a
        sessionmaker. For ASGI it may be asynchronous. A handler must then call complete() for each success. Without
        it, the cluster stores the response, and a crash can repeat the handler. A response can have 16 MiB with
        `database`, and otherwise 64 KiB. The middleware holds no connection while `app` runs, so it can share your
        pool.
    also_in_cluster: Set it for as long as some replicas run without `database`.
    paths: A POST or PATCH needs a key if its path begins with one of these. Other requests pass. "/payments"
        also covers //payments, and /api/payments if the root path is /api. If the root path ends in a prefix, each
        other POST and PATCH with a key is covered too. There, a success without complete() only logs a warning.
    admit_without_key: A request without the header passes too, and its complete() does nothing.
    replayed_headers: A replay has these headers of the first response, but never Set-Cookie.
    retention: How long the cluster keeps a response.

    A router's 404 or 405 must not be stored, because a retry could then never reach a route that is just being
    deployed. FastAPI, Starlette and Flask tell the middleware whether a route has matched. If you mount a plain
    function that wraps another application, all its responses count as a handler's. Django and other frameworks do not
    tell. With `database`, the middleware then stores only the declines 400, 402 and 422. Without it, it stores all, so
    deploy a route before its clients.

    If the handler raises, the client gets 503 if a retry can help, and otherwise 500. Without `database`, only Tenure's
    own errors give 503. The middleware then raises the exception again, unless it is an error of Tenure that gives 503.
    FastAPI runs a handler for all of `Exception` outside the middleware, so the client gets Tenure's 500 in place of
    its response.

    An exception can also follow the handler's response, in a background task or in a dependency that commits. With
    `database`, the client gets the response if it was committed. Without it, the middleware stores a 500 for all
    retries. But an error of Tenure that gives 503 is not stored, so the retry would repeat the handler's writes. Let
    your background tasks catch those errors.
    """

    _IS_ASYNC: ClassVar[bool]

    def __init__(self, app: Callable[..., Any], coordinator: Coordinator, *, caller: Callable[[Any], Any],
                 database: Callable[[], Any] | None = None, also_in_cluster: bool = False,
                 paths: Collection[str] = ("",), scope: str | None = None,
                 replayed_headers: Collection[str] = ("Content-Type", "Content-Encoding", "Location", "ETag"),
                 request_bytes_max: int = 1 << 20, retention: Duration = 86400,
                 admit_without_key: bool = False) -> None:
        if isinstance(paths, str) or isinstance(replayed_headers, str):
            raise TypeError("give paths and replayed_headers as lists")
        if database is not None and not callable(database):
            raise TypeError("`database` must be a function, such as a sessionmaker or pool.connection")
        if scope is None:
            raise TypeError('the middleware needs a scope. A service that already runs without one keeps its keys only '
                            'with scope="http". Give a new service its name, as in scope="shop"')
        self.app = app
        self._caller = caller
        self._coverage = Coverage(paths)
        self._admit_without_key = admit_without_key

        in_cluster = database is None or also_in_cluster
        retention_ms = _c.milliseconds(retention) if in_cluster else 1000
        database_class = LoopDatabase if self._IS_ASYNC else Database
        self._settings = Settings(
            coordinator=coordinator,
            database=None if database is None else database_class(database),
            in_cluster=in_cluster,
            scope=scope,
            replayed_headers={name.lower() for name in replayed_headers} - {"set-cookie"},
            request_bytes_max=request_bytes_max,
            begin_options=_c.options(_c.BeginOptions, deadline_ms=_c.FOREVER, retention_ms=retention_ms),
            is_async=self._IS_ASYNC)
