"""The kit and tenure.postgres, through PgBouncer."""
import concurrent.futures
import importlib
import itertools
import os
import re
import unittest

import processes
import psycopg
import tenure.postgres as kit
import tenure
from fixtures import needs
from manual import block
from postgres import ROOT, Postgres


def write(cursor, card):
    cursor.execute('INSERT INTO payments (card) VALUES (%s)', [card])
    return card.encode()


@needs('psycopg2')
class Kit(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        global psycopg2
        psycopg2 = importlib.import_module('psycopg2')
        cls.server = Postgres(os.environ['PROGRAMS'])
        cls.addClassCleanup(cls.server.close)
        cls.server.query('CREATE TABLE payments (receipt serial, card text UNIQUE)')

    def setUp(self):
        self.server.query('TRUNCATE payments, tenure_kit.keys, tenure_kit.fences RESTART IDENTITY')

    def closed_later(self, resource):
        self.addCleanup(resource.close)
        return resource

    def cursor(self, driver=None):
        return self.closed_later((driver or psycopg2).connect(self.server.pooled)).cursor()

    def cards(self):
        return [card for card, in self.server.query('SELECT card FROM payments')]

    def test_loser_gets_the_winners_outcome_and_leaves_no_write(self):
        for driver, level, card in itertools.product(
                (psycopg, psycopg2), ('READ COMMITTED', 'REPEATABLE READ', 'SERIALIZABLE'), ('winner', 'loser')):
            with self.subTest(f'{driver.__name__} {level} {card}'):
                self.setUp()
                loser, winner, key = self.cursor(driver), self.cursor(driver), "%s'); --"
                for each in loser, winner:
                    each.execute(f'SET TRANSACTION ISOLATION LEVEL {level}')
                write(loser, 'before')

                def race():
                    kit.execute(winner, 's', key, 'f', lambda: write(winner, 'winner'))
                    return write(loser, card)
                self.assertEqual(kit.execute(loser, 's', key, 'f', race), b'winner')
                loser.connection.commit()
                self.assertEqual(self.cards(), ['winner'])
                self.assertRaises(tenure.AlreadyExists, kit.execute, loser, 's', key, 'g', bytes)

    def test_autocommit_is_refused_outside_a_transaction(self):
        for driver in psycopg2, psycopg:
            cursor = self.cursor(driver)
            cursor.connection.autocommit = True
            for call in (kit.fence, 'x', 1), (kit.complete, 's', 'k', '', b''), (kit.execute, 's', 'k', '', bytes):
                with self.assertRaisesRegex(tenure.FailedPrecondition, 'autocommit') as refused:
                    call[0](cursor, *call[1:])
                self.assertEqual(refused.exception.misplaced_call, call[0] is not kit.complete)
        cursor.connection.prepare_threshold = None
        with cursor.connection.transaction():
            kit.complete(cursor, 's', 'k', '', b'')
            self.assertEqual(kit.outcome(cursor, 's', 'k', ''), b'')
            self.assertEqual(cursor.execute('SHOW idle_in_transaction_session_timeout').fetchone(), ('10s',))
        self.assertEqual(cursor.execute('SHOW idle_in_transaction_session_timeout').fetchone(), ('0',))

    def test_operation_that_ends_its_transaction_stores_nothing(self):
        cursor = self.cursor()

        def commit_and_lose():
            cursor.connection.commit()
            kit.execute(self.cursor(), 's', 'k', '', bytes)
        for end in cursor.connection.rollback, commit_and_lose:
            self.assertRaises(tenure.FailedPrecondition, kit.execute, cursor, 's', 'k', '', lambda: end() or b'')

    def test_shorter_idle_limit_stays(self):
        kit.fence(cursor := self.cursor(psycopg), 'x', 1, idle=9)
        kit.fence(cursor, 'x', 1, idle=None)
        kit.complete(cursor, 's', 'k', '', b'')
        self.assertEqual(cursor.execute('SHOW idle_in_transaction_session_timeout').fetchone(), ('9s',))

    def test_neither_a_paused_holder_nor_a_stale_one_commits(self):
        paused, next_holder = self.cursor(), self.cursor()
        write(paused, 'paused')
        kit.fence(paused, 'x', 7, idle=0.05)
        kit.fence(next_holder, 'x', 8)
        next_holder.connection.commit()
        self.assertRaises(tenure.Unavailable, kit.complete, paused, 's', 'k', '', b'')
        for name, token in ('x', 7), ('new', 0), ('new', None):
            write(stale := self.cursor(), 'stale')
            with self.assertRaises(tenure.Error) as raised:
                kit.fence(stale, name, token)
            self.assertTrue(raised.exception.ownership_lost and tenure.may_retry(raised.exception))
            stale.connection.commit()
        self.assertEqual(self.cards(), [])

    def test_cluster_lets_others_wait_and_replays_nothing_that_the_database_lost(self):
        exec(block('kit_charge_with_cursor'), page := {})
        c, cursor = self.closed_later(tenure.open('memory:')), self.cursor()
        self.assertEqual([page['charge'](c, cursor, 'k', 'visa') for _ in range(2)], [b'1'] * 2)
        self.server.query('TRUNCATE payments, tenure_kit.keys')
        self.assertEqual(page['charge'](c, cursor, 'k', 'visa'), b'2')
        c = self.closed_later(tenure.open('memory:'))  # the retention has passed
        self.assertRaises(tenure.AlreadyExists, page['charge'], c, cursor, 'k', 'amex')
        self.assertEqual(page['charge'](c, cursor, 'k', 'visa'), b'2')
        with self.assertRaises(tenure.Aborted):
            kit.execute(cursor, 's', 'l', '', coordinator=c,
                        operation=lambda: kit.execute(self.cursor(), 's', 'l', '', bytes, coordinator=c, wait=0))

    def test_copies_install_the_kit_at_once_at_each_isolation_level(self):
        kit_sql = (ROOT / 'src/sql/kit.sql').read_text()
        for level in 'READ COMMITTED', 'REPEATABLE READ', 'SERIALIZABLE':
            self.server.query('DROP SCHEMA tenure_kit CASCADE')
            first, second = self.cursor(), self.cursor()
            first.execute(kit_sql)
            second.execute(f'SET TRANSACTION ISOLATION LEVEL {level}')
            with concurrent.futures.ThreadPoolExecutor() as other:
                installing = other.submit(second.execute, kit_sql)
                processes.until(lambda: self.server.query('SELECT 1 FROM pg_locks WHERE NOT granted'), lambda: level)
                first.connection.commit()
            installing.result()
            second.connection.commit()
        damaged = self.cursor()
        damaged.execute('DROP TABLE tenure_kit.keys')
        self.assertRaisesRegex(psycopg2.Error, 'already exists', damaged.execute, kit_sql)

    def test_sql_of_the_page_books_once_until_the_key_is_swept(self):
        booking, sweep = block('kit_book_in_sql'), block('kit_sweep_keys')

        def book(card):
            self.cursor().execute(re.sub(r':(\w+)', r'%(\1)s', booking),
                                  dict(key='k', fingerprint='f', card=card, token=1, response=b'1'))
        book('first')
        self.assertEqual(self.server.query(sweep), [(0,)])
        self.assertRaisesRegex(psycopg2.Error, 'has an outcome', book, 'second')
        replay = re.sub(r':(\w+)', '%s', block('kit_replay_in_sql'))
        self.assertEqual(self.server.query(replay, 'f', 'k'), [(b'1',)])
        self.server.query("UPDATE tenure_kit.keys SET stored = stored - interval '25 hours'")
        self.assertEqual(self.server.query(sweep), [(1,)])
        book('third')
        self.assertEqual(self.cards(), ['first', 'third'])
        self.assertEqual(self.server.query('SELECT tenure_kit.version()'), [(1,)])


unittest.main()
