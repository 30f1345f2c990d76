"""Calls WSGI and ASGI applications as a server does, without a socket."""
import dataclasses
import io


@dataclasses.dataclass
class Reply:
    status: int = 0
    headers: dict = dataclasses.field(default_factory=dict)  # with names in lower case
    body: bytes = b''
    raised: Exception | None = None  # what the server would report


def call_wsgi(app, target='/payments', key='k', body=b'1', method='POST', root=''):
    path, _, query = target.partition('?')
    environ = {'REQUEST_METHOD': method, 'SCRIPT_NAME': root, 'PATH_INFO': path, 'QUERY_STRING': query,
               'CONTENT_LENGTH': str(len(body)), 'SERVER_NAME': 'h', 'SERVER_PORT': '80', 'wsgi.url_scheme': 'http',
               'wsgi.input': io.BytesIO(body), 'wsgi.errors': io.StringIO()}
    if key is not None:
        environ['HTTP_IDEMPOTENCY_KEY'] = key
    reply = Reply()

    def start_response(status, headers, exc_info=None):
        reply.status = int(status[:3])
        reply.headers = {name.lower(): value for name, value in headers}

    try:
        parts = app(environ, start_response)
        reply.body = b''.join(parts)
        if hasattr(parts, 'close'):
            parts.close()
    except Exception as error:
        reply.raised = error
    return reply


async def call_asgi(app, target='/payments', key='k', body=b'1', method='POST', root=''):
    """The body comes in two parts, and then the client leaves."""
    path, _, query = target.partition('?')
    scope = {'type': 'http', 'method': method, 'root_path': root, 'path': root + path, 'query_string': query.encode(),
             'headers': [] if key is None else [(b'idempotency-key', key.encode())]}
    unread = [{'type': 'http.request', 'body': body[:1], 'more_body': True},
              {'type': 'http.request', 'body': body[1:]},
              {'type': 'http.disconnect'}]
    reply = Reply()

    async def receive():
        return unread.pop(0)

    async def send(message):
        if message['type'] == 'http.response.start':
            reply.status = message['status']
            reply.headers = {name.decode(): value.decode() for name, value in message.get('headers', ())}
        else:
            reply.body += message.get('body', b'')

    try:
        await app(scope, receive, send)
    except Exception as error:
        reply.raised = error
    return reply
