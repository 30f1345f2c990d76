"""Asks the frameworks who has given an answer. Django and others do not tell a wrapper."""
from __future__ import annotations

import enum
import functools
import inspect
import sys
from typing import Any, Mapping


class Origin(enum.Enum):
    HANDLER = enum.auto()  # or a check of its route, such as a dependency
    ROUTER = enum.auto()  # this copy of the service has no such route
    UNKNOWN = enum.auto()


def origin_in_starlette(scope: Mapping[str, Any], status: int) -> Origin:
    """The router adds `router` and `endpoint` to the scope. FastAPI also adds `route`.

    https://github.com/Kludex/starlette/blob/main/starlette/routing.py. Without them, the origin is unknown.
    """
    if "router" not in scope:
        return Origin.UNKNOWN
    if scope["method"] in (getattr(scope.get("route"), "methods", None) or ()):
        return Origin.HANDLER
    if status == 405:  # the endpoint is that of another method
        return Origin.ROUTER
    endpoint = scope.get("endpoint")
    if endpoint is None or hasattr(endpoint, "routes"):  # the latter is a mounted application
        return Origin.ROUTER if status == 404 else Origin.UNKNOWN
    if inspect.isroutine(endpoint) or isinstance(endpoint, (type, functools.partial)):
        return Origin.HANDLER
    return Origin.UNKNOWN


def origin_in_flask(environ: Mapping[str, Any], status: int) -> Origin:
    """Call it from start_response. https://flask.palletsprojects.com/en/stable/api/#flask.Request.url_rule"""
    flask = sys.modules.get("flask")
    if flask is None or not flask.has_request_context() or flask.request.environ is not environ:
        return Origin.UNKNOWN
    if flask.request.url_rule is not None:
        return Origin.HANDLER
    return Origin.ROUTER if status in (404, 405) else Origin.UNKNOWN
