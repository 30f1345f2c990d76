"""bank.cc's transfers on Django: gunicorn --chdir examples/bank on_django:application"""
import contextlib
import os

import psycopg2.extensions
import tenure.http
from booking import book, coordinator
from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.db import connection
from django.http import HttpRequest, HttpResponse
from django.urls import path
from django.views.decorators.http import require_POST

address = psycopg2.extensions.parse_dsn(os.environ["DATABASE"])
settings.configure(ROOT_URLCONF=__name__, SECRET_KEY=os.urandom(32).hex(), USE_TZ=True, DATABASES={"default": {
    "ENGINE": "django.db.backends.postgresql", "ATOMIC_REQUESTS": True, "NAME": address.pop("dbname"),
    "OPTIONS": address}})


@require_POST
def transfer(request: HttpRequest) -> HttpResponse:
    with connection.cursor() as cursor:
        status, text = book(cursor, request.headers["X-Customer"], request.body)
        response = HttpResponse(text, status=status, content_type="text/plain")
        tenure.http.complete(cursor, status, response.headers, response.content)
    return response


urlpatterns = [path("transfers", transfer)]
application = tenure.http.WsgiMiddleware(get_wsgi_application(), coordinator,
                                         caller=lambda environ: environ.get("HTTP_X_CUSTOMER"),
                                         database=lambda: contextlib.closing(connection))
