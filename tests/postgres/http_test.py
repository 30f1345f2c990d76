"""Runs the table of http_cases.py on each service of http_services.py."""
import concurrent.futures
import dataclasses
import functools
import logging
import os
import unittest

import http_services as services
from fixtures import needs
from http_cases import ADMIT_KEYS, CASES, CLUSTER_FORGETS, CLUSTER_STOPS, HEADERS, Deploy, Handler, Post, Sql
from postgres import Postgres

SCHEMA = """
CREATE TABLE payments (card text);
CREATE TABLE accounts (cents int CHECK (cents >= 0));
INSERT INTO accounts VALUES (0);
CREATE FUNCTION disk_is_full() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE disk_full; END'
"""


def setUpModule():
    global server
    logging.disable()
    server = Postgres(os.environ['PROGRAMS'])
    unittest.addModuleCleanup(server.close)
    server.query(SCHEMA)


class Table(unittest.TestCase):
    """A subclass gets a test for each case that its service can have."""

    def __init_subclass__(cls, service):
        super().__init_subclass__()
        cls.service_class = service
        for case in CASES:
            if not case.trait or case.trait in service.traits:
                for store in case.stores:
                    setattr(cls, f'test_{case.name}_in_{store}', functools.partialmethod(cls.check, case, store))

    def shortDescription(self):
        return None

    def setUp(self):
        server.query(f'DELETE FROM payments; DELETE FROM tenure_kit.keys; {ADMIT_KEYS.statement}')
        self.service = self.service_class(server)
        self.addCleanup(self.service.close)
        self.options = services.Options(database=False)
        self.sent_bodies = {}  # by key

    def check(self, case, store):
        self.options.database = store == 'database'
        self.take(case.steps)
        if store == 'database':
            self.assertEqual(server.query('SELECT count(*) FROM payments'), [(case.booked,)])

    def take(self, steps):
        for step in steps:
            if isinstance(step, Post):
                self.post(step)
            elif isinstance(step, Sql):
                server.query(step.statement)
            elif isinstance(step, Deploy):
                self.options = dataclasses.replace(self.options, **step.changes)
            elif step == CLUSTER_FORGETS:
                self.service.replace_cluster()
            else:
                self.assertEqual(step, CLUSTER_STOPS)
                self.service.stop_cluster()

    def post(self, post):
        handler = post.handler or Handler()
        runs = []

        def on_run():
            # As another worker would. The future also keeps a failed check from the framework.
            with concurrent.futures.ThreadPoolExecutor() as worker:
                runs.append(worker.submit(self.take, handler.meanwhile))

        reply = self.service.post(post, services.Script(handler, self.options, on_run))
        for run in runs:
            run.result()
        context = f'{post} got {reply}'[:2000]
        self.assertEqual(reply.status, post.gets, context)
        self.assertEqual(len(runs), int(post.handler is not None), context)
        if post.gets < 500:
            self.assertIsNone(reply.raised, context)

        if post.replayed:
            self.assertEqual(reply.headers, {'location': HEADERS['location'], 'idempotent-replayed': 'true'}, context)
            self.assertEqual(reply.body, self.sent_bodies[post.key.strip(' "')])
        elif post.handler is not None and post.gets == handler.status:
            self.assertLessEqual(HEADERS.items(), reply.headers.items(), context)
            if handler.completes:
                self.assertEqual(reply.body, handler.body)
            self.sent_bodies[post.key] = reply.body
        elif self.options.has_route:
            self.assertEqual(reply.headers['content-type'], 'application/problem+json', context)
            self.assertEqual('retry-after' in reply.headers, post.gets in (409, 503), context)
            self.assertEqual(reply.headers.get('www-authenticate'), 'Bearer' if post.gets == 401 else None, context)


class Cxx(Table, service=services.Cxx):
    def test_omitted_scope_is_refused_with_the_one_that_keeps_the_keys(self):
        self.take([Deploy({'scope': None}), Post(500), Deploy({'admit_without_key': True}), Post(500, key=None)])
        [warning] = self.service.warnings
        self.assertIn('.scope = "http"', warning)

    def test_failure_without_a_key_invites_no_retry(self):
        self.take([Deploy({'admit_without_key': True}), Post(500, Handler(fails='lost lock'), key=None)])


class WsgiWithPsycopg(Table, service=services.WsgiWithPsycopg):
    pass


@needs('flask')
@needs('sqlalchemy')
class FlaskWithSession(Table, service=services.FlaskWithSession):
    pass


@needs('django')
class Django(Table, service=services.Django):
    pass


class AsgiWithAsyncPsycopg(Table, service=services.AsgiWithAsyncPsycopg):
    pass


@needs('starlette')
class StarletteWithPsycopg(Table, service=services.StarletteWithPsycopg):
    pass


@needs('fastapi')
@needs('asyncpg')
class FastapiWithAsyncSession(Table, service=services.FastapiWithAsyncSession):
    pass


@needs('fastapi')
@needs('asyncpg')
class FastapiWithAsyncpg(Table, service=services.FastapiWithAsyncpg):
    pass


unittest.main()
