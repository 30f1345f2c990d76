from __future__ import annotations

import contextlib
import http.client
import io
from typing import Any, Callable, Iterable

from .answer import Answer
from .exchange import Exchange, current
from .middleware import Middleware


class WsgiMiddleware(Middleware):
    """Wraps a WSGI application (PEP 3333). Middleware describes the arguments."""

    def __call__(self, environ: dict[str, Any], start_response: Callable[..., Any]) -> Iterable[bytes]:
        path = environ.get("PATH_INFO", "").encode("latin-1")
        if not self._needs_key(environ["REQUEST_METHOD"], path.decode(errors="replace")):
            passed: Iterable[bytes] = self.app(environ, start_response)
            return passed
        body = self._read(environ)
        if body is None:
            answer = Answer.problem(400, "The body is shorter than its Content-Length")
        else:
            environ.update({"wsgi.input": io.BytesIO(body), "CONTENT_LENGTH": str(len(body))})
            with contextlib.closing(Exchange(self)) as exchange:
                caller, environ["wsgi.input"] = self._caller(environ), io.BytesIO(body)
                answer = exchange.begin(caller, environ.get("HTTP_IDEMPOTENCY_KEY", ""), environ["REQUEST_METHOD"],
                                        environ.get("SCRIPT_NAME", "").encode("latin-1") + path,
                                        environ.get("QUERY_STRING", "").encode("latin-1"),
                                        body) or self._run(exchange, environ)
        start_response(f"{answer.status} {http.client.responses.get(answer.status, 'Unknown')}", answer.headers)
        return [bytes(answer.body)]

    def _read(self, environ: dict[str, Any]) -> bytes | None:
        length, most, body = environ.get("CONTENT_LENGTH") or "", self._request_bytes_max + 1, bytearray()
        wanted = min(int(length), most) if length.isdecimal() else most * bool(environ.get("wsgi.input_terminated"))
        while len(body) < wanted and (more := environ["wsgi.input"].read(wanted - len(body))):
            body += more
        return None if length and len(body) < wanted else bytes(body)

    def _run(self, exchange: Exchange, environ: dict[str, Any]) -> Answer:
        own = Answer()

        def start_response(status: str, headers: list[tuple[str, str]], exc_info: object = None) -> Callable[..., None]:
            own.status, own.headers, own.body = int(status[:3]), list(headers), bytearray()
            return own.write

        try:
            with contextlib.ExitStack() as undo:
                undo.callback(current.reset, current.set(exchange))
                parts = self.app(environ, start_response)
                undo.callback(getattr(parts, "close", bool))
                for part in parts:
                    own.write(part)
        except Exception as error:
            exchange.raised = error
        return exchange.end(own)
