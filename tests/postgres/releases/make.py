"""Made the dumps in this folder, each with the package and the kit of its release. Never replace one.

Usage: make.py COMMIT BUILD. BUILD has lib/libtenure_c.so.1. ../released_data_test.py loads all of the dumps.
"""
import functools
import os
import pathlib
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[2]


def write_dump(commit):
    import psycopg
    import tenure.http
    import tenure.postgres
    from gateways import call_wsgi
    from postgres import Postgres

    def pay(environ, start_response):
        with connect() as connection:
            tenure.http.complete(connection.cursor(), 201, {'Location': '/payments/7'}, b'paid \xff')
        start_response('201 Created', [('Location', '/payments/7')])
        return [b'paid \xff']

    program = subprocess.check_output([ROOT / 'tests/process/releases/build.sh', commit], text=True).strip()
    with Postgres(os.path.dirname(program)) as server:
        connect = functools.partial(psycopg.connect, server.direct)
        with connect() as connection:
            tenure.postgres.execute(connection.cursor(), 'payments', 'order-7', '10 EUR', lambda: b'paid \0\xff')
            tenure.postgres.fence(connection.cursor(), 'accounts/1', 928052278649892)
        app = tenure.http.WsgiMiddleware(pay, tenure.open('memory:'), caller=lambda _: 'alice', scope='shop',
                                         database=connect, paths=['/payments'])
        assert call_wsgi(app, '/payments?a=b', key='order-8', body=b'500').status == 201
        dump = subprocess.check_output(['pg_dump', '--schema=tenure_kit', '--no-owner', '--inserts', server.direct],
                                       text=True)
    # The lines that are left out are comments, and commands for psql.
    lines = [line for line in dump.splitlines(keepends=True) if line.strip() and not line.startswith(('--', '\\'))]
    (HERE / f'{commit}.sql').write_text(''.join(lines))


if len(sys.argv) == 2:
    write_dump(sys.argv[1])
else:
    with tempfile.TemporaryDirectory() as tree:
        archive = subprocess.check_output(['git', 'archive', sys.argv[1], 'src/python'], cwd=ROOT)
        subprocess.run(['tar', '-x'], input=archive, cwd=tree, check=True)
        paths = {'PYTHONPATH': f'{tree}/src/python:{HERE.parent}:{ROOT}/tests/support',
                 'LD_LIBRARY_PATH': f'{sys.argv[2]}/lib'}
        subprocess.run([sys.executable, '-B', __file__, sys.argv[1]], env={**os.environ, **paths}, check=True)
