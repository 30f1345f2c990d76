from __future__ import annotations

from typing import Any, Callable, Collection, ContextManager

from .. import _c
from .._c import Duration
from ..coordinator import Coordinator


class Middleware:
    """The settings of both kinds of middleware.

    caller: Gets the WSGI environ or the ASGI scope, and returns the id of the authenticated customer as text. Each
        customer has keys of its own. None gives 401. A replay skips `app`, and so the checks in it.
    database: Returns a context manager for a DB-API connection to PostgreSQL, such as `pool.connection`. Each handler
        must then call complete(). Without it, the cluster stores the answer, and a crash can repeat the handler.
    also_in_cluster: Set it for as long as some copies run without `database`.
    paths: A POST or PATCH needs a key if its path begins with one of these. Other requests pass.
    scope: Separates services that share a cluster or a database.
    replayed_headers: A replay has these headers of the first answer, but never Set-Cookie.
    retention: How long the cluster keeps an answer.
    """

    def __init__(self, app: Callable[..., Any], coordinator: Coordinator, *, caller: Callable[[Any], Any],
                 database: Callable[[], ContextManager[Any]] | None = None, also_in_cluster: bool = False,
                 paths: Collection[str] = ("",), scope: str = "http",
                 replayed_headers: Collection[str] = ("Content-Type", "Content-Encoding", "Location", "ETag"),
                 request_bytes_max: int = 1 << 20, retention: Duration = 86400) -> None:
        if isinstance(paths, str) or isinstance(replayed_headers, str):
            raise TypeError("give paths and replayed_headers as lists")
        self.app, self._coordinator, self._caller, self._database = app, coordinator, caller, database
        self._in_cluster = database is None or also_in_cluster
        self._paths, self._scope, self._request_bytes_max = tuple(paths), scope, request_bytes_max
        self._replayed_headers = {name.lower() for name in replayed_headers} - {"set-cookie"}
        self._begin_options = _c.options(_c.BeginOptions, deadline_ms=_c.FOREVER,
                                         retention_ms=_c.milliseconds(retention if self._in_cluster else 1))

    def _needs_key(self, method: str, path: str) -> bool:
        return method.upper() in ("POST", "PATCH") and path.startswith(self._paths)
