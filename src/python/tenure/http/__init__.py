"""Middleware for the header Idempotency-Key (docs/use/http.md)."""
from .asgi import AsgiMiddleware
from .handling import complete, complete_async, unique_key
from .wsgi import WsgiMiddleware

__all__ = ["AsgiMiddleware", "WsgiMiddleware", "complete", "complete_async", "unique_key"]
