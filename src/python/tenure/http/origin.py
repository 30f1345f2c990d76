"""Asks the frameworks who has given an answer. Django and others do not tell a wrapper."""
from __future__ import annotations

import enum
import sys
from typing import Any, Mapping


class Origin(enum.Enum):
    HANDLER = enum.auto()  # or a check of its route, such as a dependency
    ROUTER = enum.auto()  # this copy of the service has no such route
    UNKNOWN = enum.auto()


def origin_in_starlette(scope: Mapping[str, Any], status: int) -> Origin:
    """The router adds `router` and `endpoint` to the scope. FastAPI and current Starlette also add `route`.

    https://github.com/Kludex/starlette/blob/main/starlette/routing.py. Without them, the origin is unknown.
    """
    if "router" not in scope:
        return Origin.UNKNOWN
    route = scope.get("route")
    if hasattr(route, "methods"):
        methods = getattr(route, "methods")
        if methods is None:  # a class, which routes by the method itself
            return Origin.ROUTER if status == 405 else Origin.HANDLER
        if scope["method"] in methods:
            return Origin.HANDLER
    endpoint = scope.get("endpoint")
    is_mounted_router = hasattr(endpoint, "routes") or bool(getattr(route, "routes", None))
    if status == 405 or (status == 404 and (endpoint is None or is_mounted_router)):
        return Origin.ROUTER
    return Origin.UNKNOWN


def origin_in_flask(environ: Mapping[str, Any], status: int) -> Origin:
    """Call it from start_response. https://flask.palletsprojects.com/en/stable/api/#flask.Request.url_rule"""
    flask = sys.modules.get("flask")
    if flask is None or not flask.has_request_context() or flask.request.environ is not environ:
        return Origin.UNKNOWN
    if flask.request.url_rule is not None:
        return Origin.HANDLER
    return Origin.ROUTER if status in (404, 405) else Origin.UNKNOWN
