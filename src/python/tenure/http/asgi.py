from __future__ import annotations

import asyncio
import functools
from typing import Any, Awaitable, Callable, MutableMapping

from .. import errors
from .._blocking import resolved
from .answer import Answer
from .coverage import Route, below
from .exchange import Exchange
from .handling import Handling
from .middleware import COVERED, Middleware
from .origin import origin_in_starlette
from .request import Request

Scope = MutableMapping[str, Any]
Receive = Callable[[], Awaitable[Any]]
Send = Callable[[Any], Awaitable[None]]
Outcome = tuple[Answer, Exception | None]

# Test clients read these. The other extensions of a response would send its parts past the middleware
# (https://asgi.readthedocs.io/en/latest/extensions.html).
_FOR_TEST_CLIENTS = ("http.response.debug", "http.response.template")
_WRAPPERS_MAX = 32

_running: set[asyncio.Task[Outcome]] = set()  # the event loop has only weak references


class AsgiMiddleware(Middleware):
    """Wraps an ASGI application on asyncio. Middleware describes the arguments. `caller` may be an `async def`."""

    _IS_ASYNC = True

    async def __call__(self, scope: Any, receive: Receive, send: Send) -> None:
        if scope["type"] != "http":
            await self.app(scope, receive, send)
            return
        keys = [value.decode("latin-1") for name, value in scope["headers"] if name.lower() == b"idempotency-key"]
        has_key = bool(keys)
        root = scope.get("root_path", "")
        route = self._coverage.route_of(scope["method"], root, below(root, scope["path"]), has_key, self._inner_root())
        if route is None:
            await self.app(scope, receive, send)
            if has_key and COVERED not in scope:
                self._coverage.warn_of_ignored_key(scope["method"], scope["path"])
        elif self._admit_without_key and not has_key:
            with self._settings.new_handling(key=None):
                await self.app(scope, receive, send)
        else:
            scope[COVERED] = True
            await self._protect(scope, receive, send, ",".join(keys), route)

    def _inner_root(self) -> str:
        """FastAPI(root_path=...) enters the scope only inside the application, which other middleware may wrap."""
        app: object = self.app
        for _ in range(_WRAPPERS_MAX):
            root = getattr(app, "root_path", None)
            if isinstance(root, str):
                return root
            app = getattr(app, "app", None)
            if app is None:
                break
        return ""

    async def _protect(self, scope: Scope, receive: Receive, send: Send, key_header: str, route: Route) -> None:
        body = await self._read_body(receive)
        if body is None:
            return
        caller = await resolved(self._caller(scope))
        request = Request(caller, key_header, scope["method"], route, scope["query_string"], body)
        application = functools.partial(self._run_application, scope, body, send)

        # Some servers cancel a request whose client has left. The handler goes on.
        task = asyncio.create_task(Exchange(self._settings, request).run(application))
        _running.add(task)
        task.add_done_callback(_running.discard)
        answer, unreported = await asyncio.shield(task)

        headers = [(name.lower().encode("latin-1"), value.encode("latin-1")) for name, value in answer.headers]
        if unreported is not None and scope.get("http_version") == "1.1":
            headers.append((b"connection", b"close"))  # servers drop the connection after an exception
        await send({"type": "http.response.start", "status": answer.status, "headers": headers})
        await send({"type": "http.response.body", "body": bytes(answer.body)})
        if unreported is not None:
            raise unreported

    async def _read_body(self, receive: Receive) -> bytes | None:
        """None if the client has left. It stops reading a body that is too long."""
        body = bytearray()
        while len(body) <= self._settings.request_bytes_max:
            message = await receive()
            if message["type"] != "http.request":
                return None
            body += message.get("body", b"")
            if not message.get("more_body"):
                break
        return bytes(body)

    async def _run_application(self, scope: Scope, body: bytes, send: Send, handling: Handling) -> None:
        extensions = scope.get("extensions") or {}
        scope["extensions"] = {name: each for name, each in extensions.items()
                               if name in _FOR_TEST_CLIENTS or not name.startswith("http.response.")}
        recorder = _Recorder(body, handling.answer, send)
        await self.app(scope, recorder.receive, recorder.send)
        if not recorder.is_whole.is_set():
            raise errors.Internal("the application has returned without a whole answer")
        handling.origin = origin_in_starlette(scope, handling.answer.status)


class _Recorder:
    """Takes the server's place for the application, which hears of no disconnect before its answer is whole."""

    def __init__(self, body: bytes, answer: Answer, send_to_server: Send) -> None:
        self._unread = [{"type": "http.request", "body": body}]
        self._answer = answer
        self._send_to_server = send_to_server
        self.is_whole = asyncio.Event()

    async def receive(self) -> Any:
        if self._unread:
            return self._unread.pop()
        await self.is_whole.wait()
        return {"type": "http.disconnect"}

    async def send(self, message: Any) -> None:
        if message["type"] == "http.response.start":
            self._answer.status = message["status"]
            self._answer.headers = [(name.decode("latin-1"), value.decode("latin-1"))
                                    for name, value in message.get("headers", ())]
        elif message["type"] == "http.response.body":
            self._answer.write(message.get("body", b""))
            if not message.get("more_body"):
                self.is_whole.set()
        elif message["type"] in _FOR_TEST_CLIENTS:
            await self._send_to_server(message)
