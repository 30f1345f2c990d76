"""One service on each framework and driver. Its handler does what a Handler of http_cases.py says.

Each imports its libraries itself, because not every version of Python has all of them.
"""
import asyncio
import contextlib
import dataclasses
import functools
import json
import os
import subprocess

import processes
import psycopg
import tenure.http
from gateways import Reply, call_asgi, call_wsgi
from http_cases import BODY_BYTES_MAX, HEADERS, OVERDRAW, Handler

REPLAYED_HEADERS = ['Location', 'Set-Cookie']


@dataclasses.dataclass
class Options:
    database: bool
    scope: str | None = 'shop'
    also_in_cluster: bool = False
    admit_without_key: bool = False
    has_route: bool = True


@dataclasses.dataclass
class Script:
    """What the handler of one request does."""
    handler: Handler
    options: Options
    on_run: object  # a function, which blocks

    @property
    def statements(self):
        return self.handler.statements if self.options.database else ()

    @property
    def commits(self):
        is_temporary = self.handler.status not in (201, 202, 402, 403)
        return self.options.database and self.handler.completes and not is_temporary

    @property
    def answer(self):
        return self.handler.status, HEADERS, self.handler.body

    def go_on(self):
        self.on_run()
        if self.handler.fails == 'lost lock':
            raise tenure.FailedPrecondition(ownership_lost=True)
        if self.handler.fails == 'bug':
            raise tenure.AlreadyExists('of the handler, so not about the key')

    def run(self, handle, execute):
        """Returns whether to commit."""
        for statement in self.statements:
            with expected_failure_of(statement):
                execute(statement)
        self.go_on()
        if self.commits:
            tenure.http.complete(handle, *self.answer)
        return self.commits

    async def run_async(self, handle, execute):
        for statement in self.statements:
            with expected_failure_of(statement):
                await execute(statement)
        await asyncio.to_thread(self.go_on)
        if self.commits:
            await tenure.http.complete_async(handle, *self.answer)
        return self.commits


def expected_failure_of(statement):
    return contextlib.suppress(Exception) if statement == OVERDRAW else contextlib.nullcontext()


class Cxx(contextlib.ExitStack):
    """Drives http_service.cc."""
    traits = {'shows_handler'}

    def __init__(self, server):
        super().__init__()
        self._process = processes.start([f'{os.environ["PROGRAMS"]}/http_service', server.direct], text=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.callback(processes.kill, self._process)
        self.callback(self._process.stdin.close)
        self.warnings = []

    def replace_cluster(self):
        self._send(order='replace_cluster')

    def stop_cluster(self):
        self._send(order='stop_cluster')

    def post(self, post, script):
        self._send(order='post', caller='' if post.caller is None else str(post.caller), key=post.key or '',
                   target=post.target, body=post.body.decode(), statements=script.statements,
                   replayed_headers=REPLAYED_HEADERS, request_bytes_max=BODY_BYTES_MAX,
                   **dataclasses.asdict(script.options))
        for line in self._process.stdout:
            news = json.loads(line)
            if 'status' in news:
                headers = {name.lower(): value for name, value in news['headers']}
                return Reply(news['status'], headers, bytes(news['body']))
            if 'warning' in news:
                self.warnings.append(news['warning'])
                continue
            script.on_run()
            self._send(order='answer', fails=script.handler.fails, status=script.handler.status,
                       headers=list(HEADERS.items()), body=list(script.handler.body))
        raise AssertionError('the service has ended')

    def _send(self, **message):
        print(json.dumps(message), file=self._process.stdin, flush=True)


class InPython(contextlib.ExitStack):
    """A subclass has `middleware`, `database` and make_app()."""

    def __init__(self, server):
        super().__init__()
        self.server = server
        self.replace_cluster()

    def replace_cluster(self):
        self._coordinator = self.enter_context(tenure.open('memory:'))

    def stop_cluster(self):
        self._coordinator.close()

    def post(self, post, script):
        options = script.options
        app = self.middleware(
            self.make_app(script), self._coordinator, caller=lambda _: post.caller, scope=options.scope,
            database=self.database if options.database else None, also_in_cluster=options.also_in_cluster,
            admit_without_key=options.admit_without_key, replayed_headers=REPLAYED_HEADERS,
            request_bytes_max=BODY_BYTES_MAX)
        if self.middleware is tenure.http.WsgiMiddleware:
            return call_wsgi(app, post.target, post.key, post.body)
        return asyncio.run(call_asgi(app, post.target, post.key, post.body))


class WsgiWithPsycopg(InPython):
    middleware = tenure.http.WsgiMiddleware
    traits = {'shows_nothing'}

    def database(self):
        return contextlib.closing(psycopg.connect(self.server.direct))

    def make_app(self, script):
        def app(environ, start_response):
            with self.database() as connection:
                if script.run(connection.cursor(), connection.execute):
                    connection.commit()
            start_response(f'{script.handler.status} X', list(HEADERS.items()))
            yield script.handler.body
        return app


class FlaskWithSession(InPython):
    middleware = tenure.http.WsgiMiddleware
    traits = {'shows_handler', 'shows_router'}

    @functools.cached_property
    def database(self):
        return self.server.sessions()

    def make_app(self, script):
        import flask
        import sqlalchemy

        def pay():
            with self.database() as session:
                if script.run(session, lambda statement: session.execute(sqlalchemy.text(statement))):
                    session.commit()
            response = flask.Response(script.handler.body, script.handler.status, HEADERS)
            if not script.handler.completes:
                flask.abort(response)
            return response

        app = flask.Flask(__name__)
        app.config['PROPAGATE_EXCEPTIONS'] = True
        if script.options.has_route:
            app.post('/payments')(pay)
        return app


class Django(InPython):
    middleware = tenure.http.WsgiMiddleware
    traits = {'shows_nothing'}
    urlpatterns = []

    def database(self):
        from django.db import connection
        return contextlib.closing(connection)

    def make_app(self, script):
        from django.conf import settings
        from django.core.wsgi import get_wsgi_application
        from django.db import connection, transaction
        from django.http import HttpResponse
        from django.urls import path

        def execute(statement):
            with transaction.atomic(savepoint=False), connection.cursor() as cursor:  # as Model.save() does
                cursor.execute(statement)

        def pay(request):
            with connection.cursor() as cursor:
                if not script.run(cursor, execute):
                    transaction.set_rollback(True)
            return HttpResponse(script.handler.body, status=script.handler.status, headers=HEADERS)

        if not settings.configured:
            settings.configure(ROOT_URLCONF=Django, SECRET_KEY='s', USE_TZ=True, DATABASES={'default': {
                'ENGINE': 'django.db.backends.postgresql', 'ATOMIC_REQUESTS': True, 'HOST': self.server.folder,
                'NAME': 'app', 'USER': 'app'}})
        Django.urlpatterns[:] = [path('payments', pay)]
        return get_wsgi_application()


class AsgiWithAsyncPsycopg(InPython):
    middleware = tenure.http.AsgiMiddleware
    traits = {'shows_nothing'}

    def database(self):
        return psycopg.AsyncConnection.connect(self.server.direct)

    def make_app(self, script):
        async def app(scope, receive, send):
            async with await self.database() as connection:
                if not await script.run_async(connection.cursor(), connection.execute):
                    await connection.rollback()
            headers = [(name.encode(), value.encode()) for name, value in HEADERS.items()]
            await send({'type': 'http.response.start', 'status': script.handler.status, 'headers': headers})
            await send({'type': 'http.response.body', 'body': script.handler.body})
        return app


class OnStarlette(InPython):
    """A subclass has transact()."""
    middleware = tenure.http.AsgiMiddleware
    traits = {'shows_handler', 'shows_router'}

    def make_app(self, script):
        from starlette.exceptions import HTTPException
        from starlette.requests import Request
        from starlette.responses import Response

        async def pay(request: Request):
            await self.transact(script)
            if not script.handler.completes:
                raise HTTPException(script.handler.status, headers=HEADERS)
            return Response(script.handler.body, script.handler.status, HEADERS)

        return self.route('/payments' if script.options.has_route else '/orders', pay)

    def route(self, path, endpoint):
        import fastapi
        app = fastapi.FastAPI()
        app.post(path)(endpoint)
        return app


class StarletteWithPsycopg(OnStarlette):
    def database(self):
        return psycopg.connect(self.server.direct)

    async def transact(self, script):
        with self.database() as connection:
            if not await asyncio.to_thread(script.run, connection, connection.execute):
                connection.rollback()

    def route(self, path, endpoint):
        from starlette.applications import Starlette
        from starlette.routing import Mount, Route
        return Starlette(routes=[Mount('', routes=[Route(path, endpoint, methods=['POST'])])])


class FastapiWithAsyncSession(OnStarlette):
    @functools.cached_property
    def database(self):
        return self.server.async_sessions()

    async def transact(self, script):
        import sqlalchemy
        async with self.database() as session:
            if await script.run_async(session, lambda statement: session.execute(sqlalchemy.text(statement))):
                await session.commit()


class FastapiWithAsyncpg(OnStarlette):
    @contextlib.asynccontextmanager
    async def database(self):
        import asyncpg
        async with asyncpg.create_pool(host=self.server.folder, user='app', min_size=1) as pool:
            async with pool.acquire() as connection:
                yield connection

    async def transact(self, script):
        async with self.database() as connection:
            await connection.execute('BEGIN')
            commits = False
            try:
                commits = await script.run_async(connection, connection.execute)
            finally:
                await connection.execute('COMMIT' if commits else 'ROLLBACK')
