"""Loads the dumps that releases/make.py has made with released packages, and installs today's kit over each."""
import functools
import os
import pathlib
import subprocess
import unittest

import psycopg
import tenure.http
import tenure.postgres as kit
from gateways import call_wsgi
from postgres import Postgres

DUMPS = pathlib.Path(__file__).resolve().parent / 'releases'
TOKEN = 928052278649892


def must_not_run(*arguments):
    raise AssertionError('the operation ran again')


class ReleasedData(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server = Postgres(os.environ['PROGRAMS'])
        cls.addClassCleanup(cls.server.close)

    def load(self, commit):
        self.server.query('DROP SCHEMA tenure_kit CASCADE')
        self.server.query((DUMPS / f'{commit}.sql').read_text())
        self.server.query(subprocess.check_output([os.environ['PROGRAMS'] + '/tenure', 'schema'], text=True))

    def test_outcomes_are_replayed_and_fences_hold(self):
        connect = functools.partial(psycopg.connect, self.server.direct)
        for commit in 'e452658c', '3bd4a8c1', '1a3f9fbd', '615ebe10', '84acd763':
            with self.subTest(commit):
                self.load(commit)
                with connect() as connection:
                    execute = functools.partial(kit.execute, connection.cursor(), 'payments', 'order-7')
                    self.assertEqual(execute('10 EUR', must_not_run), b'paid \0\xff')
                    self.assertRaises(tenure.AlreadyExists, execute, '11 EUR', must_not_run)
                    kit.fence(connection.cursor(), 'accounts/1', TOKEN)
                    with self.assertRaises(tenure.FailedPrecondition) as refused:
                        kit.fence(connection.cursor(), 'accounts/1', TOKEN - 1)
                    self.assertTrue(refused.exception.ownership_lost)
                    connection.rollback()

                app = tenure.http.WsgiMiddleware(must_not_run, tenure.open('memory:'), caller=lambda _: 'alice',
                                                 scope='shop', database=connect, paths=['/payments'])
                reply = call_wsgi(app, '/payments?a=b', key='order-8', body=b'500')
                self.assertEqual((reply.status, reply.headers['location'], reply.body),
                                 (201, '/payments/7', b'paid \xff'))
                self.assertEqual(call_wsgi(app, '/payments?a=b', key='order-8', body=b'501').status, 422)


unittest.main()
