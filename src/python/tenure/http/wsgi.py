from __future__ import annotations

import functools
import http.client
import io
from typing import Any, Callable, Iterable, Iterator

from .._blocking import run_blocking
from .answer import Answer
from .coverage import Route
from .exchange import Exchange
from .handling import Handling
from .middleware import COVERED, Middleware
from .origin import origin_in_flask
from .request import Request

Environ = dict[str, Any]
StartResponse = Callable[..., Any]


class WsgiMiddleware(Middleware):
    """Wraps a WSGI application (PEP 3333). Middleware describes the arguments."""

    _IS_ASYNC = False

    def __call__(self, environ: Environ, start_response: StartResponse) -> Iterable[bytes]:
        method = environ["REQUEST_METHOD"]
        has_key = "HTTP_IDEMPOTENCY_KEY" in environ
        root = _text_of(environ, "SCRIPT_NAME")
        below_root = _text_of(environ, "PATH_INFO")
        route = self._coverage.route_of(method, root, below_root, has_key)
        if route is None:
            parts: Iterable[bytes] = self.app(environ, start_response)
            if has_key and COVERED not in environ:
                self._coverage.warn_of_ignored_key(method, root + below_root)
            return parts
        if self._admit_without_key and not has_key:
            handling = self._settings.new_handling(key=None)
            with handling:
                return _BodyWithoutKey(self.app(environ, start_response), handling)

        environ[COVERED] = True
        answer, unreported = self._protect(environ, route)
        status = f"{answer.status} {http.client.responses.get(answer.status, 'Unknown')}"
        if unreported is None:
            start_response(status, answer.headers)
            return [bytes(answer.body)]
        # A test client raises this exception. A server sends the answer (PEP 3333, Error Handling).
        start_response(status, answer.headers, (type(unreported), unreported, unreported.__traceback__))
        return _BodyBeforeException(bytes(answer.body), unreported)

    def _protect(self, environ: Environ, route: Route) -> tuple[Answer, Exception | None]:
        body = self._read_body(environ)
        if body is None:
            return Answer.problem(400, "The body is shorter than its Content-Length"), None
        environ["CONTENT_LENGTH"] = str(len(body))
        environ["wsgi.input"] = io.BytesIO(body)
        caller = self._caller(environ)
        environ["wsgi.input"] = io.BytesIO(body)  # `caller` may have read it, to check a signature
        request = Request(caller, environ.get("HTTP_IDEMPOTENCY_KEY", ""), environ["REQUEST_METHOD"],
                          route, _bytes_of(environ, "QUERY_STRING"), body)
        application = functools.partial(self._run_application, environ)
        return run_blocking(Exchange(self._settings, request).run(application))

    def _read_body(self, environ: Environ) -> bytes | None:
        """None if the client has sent less than it announced. It stops reading a body that is too long."""
        announced = environ.get("CONTENT_LENGTH") or ""
        wanted_bytes = self._settings.request_bytes_max + 1
        if announced.isdecimal():
            wanted_bytes = min(int(announced), wanted_bytes)
        elif not environ.get("wsgi.input_terminated"):  # a read could block for ever
            return b""
        body = bytearray()
        while len(body) < wanted_bytes:
            more = environ["wsgi.input"].read(wanted_bytes - len(body))
            if not more:
                return None if announced else bytes(body)
            body += more
        return bytes(body)

    async def _run_application(self, environ: Environ, handling: Handling) -> None:
        def start_response(status: str, headers: list[tuple[str, str]], exc_info: object = None) -> Callable[..., None]:
            handling.answer = Answer(int(status[:3]), list(headers))
            handling.origin = origin_in_flask(environ, handling.answer.status)
            return handling.answer.write

        parts = self.app(environ, start_response)
        try:
            for part in parts:
                handling.answer.write(part)
        finally:
            _close(parts)


class _BodyBeforeException:
    """Gives the application's exception to the server and to outer middleware, once the answer is sent."""

    def __init__(self, body: bytes, exception: Exception) -> None:
        self._body = body
        self._exception = exception

    def __iter__(self) -> Iterator[bytes]:
        yield self._body

    def close(self) -> None:
        raise self._exception


class _BodyWithoutKey:
    """An application that is a generator calls complete() only while the server reads its body."""

    def __init__(self, parts: Iterable[bytes], handling: Handling) -> None:
        self._parts = parts
        self._unread = iter(parts)
        self._handling = handling

    def __iter__(self) -> Iterator[bytes]:
        return self

    def __next__(self) -> bytes:
        with self._handling:
            return next(self._unread)

    def close(self) -> None:
        _close(self._parts)


def _close(parts: Iterable[bytes]) -> None:
    if hasattr(parts, "close"):
        parts.close()


def _bytes_of(environ: Environ, name: str) -> bytes:
    """PEP 3333, Unicode Issues."""
    value: str = environ.get(name, "")
    return value.encode("latin-1")


def _text_of(environ: Environ, name: str) -> str:
    return _bytes_of(environ, name).decode(errors="surrogateescape")
