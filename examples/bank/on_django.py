"""bank.cc's transfers on Django: gunicorn --chdir examples/bank on_django:application"""
import contextlib
import os
from typing import Any, Iterator

import psycopg2.extensions
import tenure.http
from booking import Declined, book, coordinator
from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.db import close_old_connections, connection
from django.http import HttpRequest, HttpResponse
from django.urls import path
from django.views.decorators.http import require_POST

address = psycopg2.extensions.parse_dsn(os.environ["DATABASE"])
settings.configure(ROOT_URLCONF=__name__, SECRET_KEY=os.urandom(32).hex(), USE_TZ=True, DATABASES={"default": {
    "ENGINE": "django.db.backends.postgresql", "ATOMIC_REQUESTS": True, "NAME": address.pop("dbname"),
    "CONN_MAX_AGE": 60, "OPTIONS": address}})


@require_POST
def transfer(request: HttpRequest) -> HttpResponse:
    with connection.cursor() as cursor:
        try:
            receipt = book(cursor, request.headers["X-Customer"], request.body)
        except Declined as decline:  # the middleware stores it
            return HttpResponse(str(decline), status=decline.status, content_type="text/plain")
        response = HttpResponse(receipt, status=201, content_type="text/plain")
        tenure.http.complete(cursor, 201, response.headers, response.content)
    return response


@contextlib.contextmanager
def database() -> Iterator[Any]:
    """The middleware runs outside Django's requests. This treats the connection as a request does."""
    close_old_connections()
    try:
        yield connection
    finally:
        close_old_connections()


urlpatterns = [path("transfers", transfer)]
application = tenure.http.WsgiMiddleware(get_wsgi_application(), coordinator, scope="bank", database=database,
                                         caller=lambda environ: environ.get("HTTP_X_CUSTOMER"))
