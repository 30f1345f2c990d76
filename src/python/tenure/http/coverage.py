from __future__ import annotations

import itertools
import re
from typing import Collection, NamedTuple

from .warning_log import WarningLog


class Route(NamedTuple):
    path: str  # for the fingerprint
    is_certain: bool = True  # False: the application may not have meant it by its prefixes


class Coverage:
    """Decides which requests the middleware protects. Thread-safe."""

    def __init__(self, prefixes: Collection[str]) -> None:
        self._prefixes = tuple(prefixes)
        self._warnings = WarningLog()

    def route_of(self, method: str, root: str, path: str, has_key: bool, inner_root: str = "") -> Route | None:
        """None if the request is not covered.

        root: Where the server has mounted the application. `path` is below it.
        inner_root: A root that the application strips by itself.
        """
        if method.upper() not in ("POST", "PATCH"):
            return None
        if path.startswith(self._prefixes):
            return Route(root + path)

        # Routers take other spellings for the same path. These get its fingerprint, so a redirect keeps its key.
        routed = re.sub("/+", "/", "/" + path)
        routed = below(inner_root.rstrip("/"), routed)
        if routed.startswith(self._prefixes):
            return Route(root + routed)

        # A prefix can begin with the root, or with its end: the root /api/v1 may be a proxy's /api and a mount's /v1.
        segments = [each for each in (inner_root or root).split("/") if each]
        mounts = ["/" + "/".join(segments[first:]) for first in range(len(segments))]
        equals_a_mount = False
        for prefix, mount in itertools.product(self._prefixes, mounts):
            if prefix.rstrip("/") == mount:
                equals_a_mount = True
            elif routed.startswith(below(mount, prefix)):
                return Route(root + routed)

        # Such a prefix can mean all of the application, or a route of the same name. So other routes need no key.
        if equals_a_mount and has_key:
            return Route(root + routed, is_certain=False)
        return None

    def warn_of_ignored_key(self, method: str, path: str) -> None:
        if method.upper() not in ("GET", "HEAD", "OPTIONS"):
            self._warnings.warn(method, path, "has an Idempotency-Key, but each retry runs it again. The middleware "
                                              f"covers only POST and PATCH below paths={list(self._prefixes)!r}")


def below(root: str, path: str) -> str:
    """`path` without `root`, if it is below it."""
    return path.removeprefix(root) if path.startswith(root + "/") else path
