"""Middleware for the header Idempotency-Key (docs/use/http.md)."""
from .asgi import AsgiMiddleware
from .exchange import complete
from .wsgi import WsgiMiddleware

__all__ = ["AsgiMiddleware", "WsgiMiddleware", "complete"]
