from __future__ import annotations

import asyncio
import contextlib
import inspect
from typing import Any, Awaitable, Callable

from .. import errors
from .answer import Answer
from .exchange import Exchange, current
from .middleware import Middleware

_running: set[asyncio.Task[Answer]] = set()  # the event loop has only weak references


class AsgiMiddleware(Middleware):
    """Wraps an ASGI application on asyncio. Middleware describes the arguments. `caller` may be an `async def`."""

    async def __call__(self, scope: Any, receive: Callable[[], Awaitable[Any]],
                       send: Callable[[Any], Awaitable[None]]) -> None:
        path = scope.get("path", "")
        if path.startswith((root := scope.get("root_path", "")) + "/"):  # as Starlette routes
            path = path[len(root):]
        if scope["type"] != "http" or not self._needs_key(scope["method"], path):
            await self.app(scope, receive, send)
            return
        body, more = bytearray(), True
        while more and len(body) <= self._request_bytes_max:
            if (message := await receive())["type"] != "http.request":
                return
            body += message.get("body", b"")
            more = message.get("more_body", False)
        # Some servers cancel a request whose client has left.
        _running.add(task := asyncio.create_task(self._answer(scope, root + path, bytes(body))))
        task.add_done_callback(_running.discard)
        answer = await asyncio.shield(task)
        headers = [(name.lower().encode("latin-1"), value.encode("latin-1")) for name, value in answer.headers]
        await send({"type": "http.response.start", "status": answer.status, "headers": headers})
        await send({"type": "http.response.body", "body": bytes(answer.body)})

    async def _answer(self, scope: Any, path: str, body: bytes) -> Answer:
        if inspect.isawaitable(caller := self._caller(scope)):
            caller = await caller
        key = b",".join(value for name, value in scope["headers"] if name.lower() == b"idempotency-key")
        with contextlib.closing(Exchange(self)) as exchange:
            if early := await asyncio.to_thread(exchange.begin, caller, key.decode("latin-1"), scope["method"],
                                                path.encode(), scope["query_string"], body):
                return early
            current.set(exchange)
            own = Answer()
            try:
                await self._run(scope, body, own)
            except Exception as error:
                exchange.raised = error
            return await asyncio.to_thread(exchange.end, own)

    async def _run(self, scope: Any, body: bytes, own: Answer) -> None:
        """The application hears of no disconnect before its answer is whole."""
        unread, whole = [{"type": "http.request", "body": body}], asyncio.Event()

        async def receive() -> Any:
            return unread.pop() if unread else await whole.wait() and {"type": "http.disconnect"}

        async def send(message: Any) -> None:
            if message["type"] == "http.response.start":
                own.status = message["status"]
                own.headers = [(name.decode("latin-1"), value.decode("latin-1"))
                               for name, value in message.get("headers", ())]
            elif message["type"] == "http.response.body":
                own.write(message.get("body", b""))
                if not message.get("more_body"):
                    whole.set()

        offered = scope.get("extensions") or {}  # these would send a body in other ways
        scope["extensions"] = {name: each for name, each in offered.items() if not name.startswith("http.response.")}
        await self.app(scope, receive, send)
        if not whole.is_set():
            raise errors.Internal("the application has returned without a whole answer")
