"""What tenure.postgres does to the rows that a session of SQLAlchemy has loaded."""
import dataclasses
import os
import unittest
import unittest.mock

import sqlalchemy
import tenure.postgres
from fixtures import needs
from postgres import Postgres
from sqlalchemy import JSON, Column, ForeignKey, Integer, Text, orm
from sqlalchemy.ext.declarative import ConcreteBase
from sqlalchemy.ext.mutable import MutableComposite, MutableDict

Base = orm.declarative_base()


class Account(Base):
    __tablename__ = 'accounts'
    id = Column(Integer, primary_key=True)
    kind = Column(Text)
    cents = Column(Integer)
    settings = Column(MutableDict.as_mutable(JSON))
    note = orm.deferred(Column(Text))
    rank = orm.query_expression()
    doubled = orm.column_property(sqlalchemy.literal_column('2 * accounts.cents'))
    documents = orm.column_property(
        sqlalchemy.select(sqlalchemy.func.count()).select_from(sqlalchemy.table('documents')).scalar_subquery())
    cards = orm.relationship('Card', cascade='all', back_populates='account', order_by='Card.name')
    __mapper_args__ = {'polymorphic_on': kind, 'polymorphic_identity': 'plain'}


@dataclasses.dataclass
class Terms(MutableComposite):
    rate: int

    def __composite_values__(self):
        return self.rate,


class Loan(Account):
    __tablename__ = 'loans'
    id = Column(ForeignKey('accounts.id', ondelete='CASCADE'), primary_key=True)
    rate = Column(Integer)
    terms = orm.composite(Terms, rate)
    __mapper_args__ = {'polymorphic_identity': 'loan'}


class Card(Base):
    __tablename__ = 'cards'
    name = Column(Text, primary_key=True)
    number = Column(Integer, primary_key=True)
    account_id = Column(ForeignKey('accounts.id', ondelete='CASCADE'))
    cents = Column(Integer)
    account = orm.relationship(Account, back_populates='cards')


class Document(Base):
    __tablename__ = 'documents'
    id = Column(Integer, primary_key=True)
    version = Column(Integer)
    text = Column(Text)
    __mapper_args__ = {'version_id_col': version}


class Cart(Base):
    __tablename__ = 'carts'
    id = Column(Integer, primary_key=True)
    cents = Column(Integer)
    wishes = Column(JSON)
    items = orm.relationship('Item', lazy='selectin')
    __mapper_args__ = {'always_refresh': True}


class Item(Base):
    __tablename__ = 'items'
    id = Column(Integer, primary_key=True)
    cart_id = Column(ForeignKey('carts.id'))
    cart = orm.relationship(Cart, lazy='joined', viewonly=True)


class Price(Base):
    __tablename__ = 'prices'
    id = Column(Integer, primary_key=True)
    cents = Column(Integer)
    scaled = orm.column_property(cents * sqlalchemy.bindparam('factor'))


class Shape(ConcreteBase, Base):
    __tablename__ = 'shapes'
    id = Column(Integer, primary_key=True)
    size = Column(Integer)
    __mapper_args__ = {'polymorphic_identity': 'shape', 'concrete': True}


class Circle(Shape):
    __tablename__ = 'circles'
    id = Column(Integer, primary_key=True)
    size = Column(Integer)
    __mapper_args__ = {'polymorphic_identity': 'circle', 'concrete': True}


class Epoch(sqlalchemy.types.UserDefinedType):
    cache_ok = True

    def get_col_spec(self):
        return 'timestamptz'

    def bind_expression(self, seconds):
        return sqlalchemy.func.to_timestamp(seconds)

    def column_expression(self, column):
        return sqlalchemy.cast(sqlalchemy.extract('epoch', column), Integer)


class Array:
    def __eq__(self, other):
        raise RuntimeError('The truth value of an array is ambiguous')


class Sample(Base):
    __tablename__ = 'samples'
    id = Column(Integer, primary_key=True)
    taken = Column(Epoch, primary_key=True)
    count = Column(Integer)
    data = Column(sqlalchemy.PickleType)


def setUpModule():
    global server
    server = Postgres(os.environ['PROGRAMS'])
    unittest.addModuleCleanup(server.close)
    Base.metadata.create_all(server.sessions()().get_bind())


class Fixture(unittest.IsolatedAsyncioTestCase):
    def setUp(self):
        server.query("""
            TRUNCATE accounts, loans, cards, documents, carts, items, prices, samples;
            TRUNCATE tenure_kit.keys, tenure_kit.fences;
            INSERT INTO accounts (id, kind, cents, settings) VALUES (1, 'plain', 0, '{}'), (2, 'plain', 0, '{}'),
              (3, 'loan', 0, '{}');
            INSERT INTO loans VALUES (3, 0);
            INSERT INTO cards VALUES ('visa', 1, 1, 0);
            INSERT INTO documents VALUES (1, 1, '')""")


class Fence(Fixture):
    def setUp(self):
        super().setUp()
        self.session = orm.scoped_session(server.sessions())
        self.addCleanup(self.session.remove)

    def fence(self):
        """Returns the first word of each statement that it sends about the application's tables."""
        sent = []
        sqlalchemy.event.listen(self.session.connection(), 'before_cursor_execute', lambda *call: sent.append(call[2]))
        tenure.postgres.fence(self.session, 'x', 1)
        return [each.split()[0] for each in sent if 'tenure_kit' not in each]

    def test_each_class_takes_one_query_and_each_changed_row_with_a_listener_one_more(self):
        self.assertEqual(self.fence(), [])
        loan = self.session.get(Loan, 3)
        rows = self.session.query(Account).options(orm.undefer(Account.note)).all() + self.session.query(Card).all()
        self.assertEqual(self.fence(), ['SELECT'] * 3)
        server.query("UPDATE accounts SET cents = 7, note = 'new'; UPDATE cards SET cents = 7")
        server.query('UPDATE loans SET rate = 5')
        self.assertEqual(self.fence(), ['SELECT'] * 6)  # Mutable listens to the refresh of the three accounts
        self.assertFalse(self.session.dirty)
        self.session.close()
        self.assertEqual(([row.cents for row in rows], rows[0].note, loan.terms.rate), ([7] * 4, 'new', 5))

    def test_relationship_keeps_its_filter_and_its_members_are_read_again(self):
        account = self.session.get(Account, 1, options=[orm.selectinload(Account.cards.and_(Card.name == 'visa'))])
        server.query("UPDATE cards SET cents = 7; INSERT INTO cards VALUES ('amex', 1, 1, 0)")
        self.assertEqual(self.fence(), ['SELECT'] * 2)
        self.assertEqual([(each.name, each.cents) for each in account.cards], [('visa', 7)])

    def test_reference_to_a_parent_follows_its_foreign_key(self):
        card = self.session.query(Card).options(orm.selectinload(Card.account)).one()
        self.assertEqual(self.fence(), ['SELECT'] * 2)
        for parent in 2, None, 1:
            server.query(f"UPDATE cards SET account_id = {parent or 'NULL'}")
            self.fence()
            self.assertFalse(self.session.dirty)
            self.assertEqual(vars(card)['account'] and card.account.id, parent)

    def test_eager_collection_is_neither_loaded_nor_replaced(self):
        cart = Cart(id=1, cents=0)
        self.session.add(cart)
        self.session.flush()
        self.session.add(Item(id=1, cart_id=1))
        self.assertEqual(self.fence(), ['SELECT'])
        self.assertEqual(len(cart.items), 1)
        cart.items.append(Item(id=2))
        self.fence()
        self.assertEqual(len(cart.items), 2)

    def test_new_parent_keeps_its_pending_change(self):
        server.query('INSERT INTO carts VALUES (1, 0), (2, 0); INSERT INTO items VALUES (1, 1)')
        item, cart = self.session.get(Item, 1), self.session.get(Cart, 2)
        cart.cents = 5
        server.query('UPDATE items SET cart_id = 2')
        self.fence()
        self.assertEqual((item.cart, cart.cents), (cart, 5))

    def test_computed_columns_are_read_again(self):
        account = self.session.get(Account, 1)
        server.query('UPDATE accounts SET cents = 7; DELETE FROM documents')
        self.fence()
        self.assertEqual((account.doubled, account.documents), (14, 0))

    def test_key_may_need_a_conversion_and_a_value_may_refuse_a_comparison(self):
        self.session.add(Sample(id=1, taken=60, data={'weights': Array()}))
        self.session.commit()
        sample = self.session.query(Sample).one()
        server.query('UPDATE samples SET count = 7')
        self.fence()
        self.assertEqual((sample.count, list(sample.data)), (7, ['weights']))

    def test_row_of_another_shard_or_schema_is_left_alone(self):
        account = Account(id=4, cents=5)
        sqlalchemy.inspect(account).identity_token = 'tenant'
        self.session.add(account)
        self.session.flush()
        self.assertEqual(self.fence(), [])

    def test_parent_of_a_new_child_is_read_again(self):
        account = self.session.get(Account, 1)
        account.cards.append(Card(name='new', number=1))
        server.query('UPDATE accounts SET cents = 7')
        self.assertEqual(set(self.fence()), {'SELECT'})
        self.assertEqual(account.cents, 7)
        self.session.commit()
        self.assertEqual(server.query('SELECT account_id FROM cards'), [(1,), (1,)])

    def test_mutable_values_stay_tracked(self):
        same, changed = self.session.get(Account, 1), self.session.get(Account, 2)
        held = same.settings
        server.query("""UPDATE accounts SET settings = '{"a": 1}' WHERE id = 2""")
        self.fence()
        held['b'] = changed.settings['b'] = 2
        self.session.commit()
        self.assertEqual((same.settings, changed.settings), ({'b': 2}, {'a': 1, 'b': 2}))

    def test_unchanged_composite_stays_the_same_object(self):
        loan = self.session.get(Loan, 3)
        held = loan.terms
        self.fence()
        self.assertIs(loan.terms, held)

    def test_column_that_a_new_row_never_got_is_read_too(self):
        self.session().expire_on_commit = False
        same, changed = Account(id=4), Account(id=5)
        self.session.add_all([same, changed])
        self.session.commit()
        server.query('UPDATE accounts SET cents = 7 WHERE id = 5')
        self.fence()
        self.session.close()
        self.assertEqual((same.cents, changed.cents), (None, 7))

    def test_listener_of_a_refresh_sees_the_new_value(self):
        def derive(card, *_):
            card.euros = card.cents // 100
        sqlalchemy.event.listen(Card, 'refresh', derive)
        self.addCleanup(sqlalchemy.event.remove, Card, 'refresh', derive)
        card = self.session.query(Card).one()
        server.query('UPDATE cards SET cents = 700')
        self.fence()
        self.assertEqual(card.euros, 7)

    def test_row_gets_no_values_of_another_table_of_its_union(self):
        rows = [Shape(id=1, size=10), Circle(id=1, size=20)]
        self.session.add_all(rows)
        self.session.flush()
        self.fence()
        self.assertEqual([row.size for row in rows], [10, 20])

    def test_column_that_needs_a_parameter_of_its_query_stays(self):
        server.query('INSERT INTO prices VALUES (1, 5)')
        price = self.session.query(Price).params(factor=2).one()
        server.query('UPDATE prices SET cents = 7')
        self.fence()
        self.assertEqual((price.cents, price.scaled), (7, 10))

    def test_row_that_a_soft_delete_hides_is_read_again(self):
        def hide_closed(query):
            if not query.is_column_load:
                query.statement = query.statement.options(orm.with_loader_criteria(Account, Account.cents >= 0))
        sqlalchemy.event.listen(self.session(), 'do_orm_execute', hide_closed)
        account = self.session.get(Account, 1)
        server.query('UPDATE accounts SET cents = -1')
        self.fence()
        self.assertEqual(account.cents, -1)

    def test_pending_changes_are_neither_flushed_nor_discarded(self):
        first, second = self.session.get(Account, 1), self.session.get(Account, 2)
        [card] = first.cards
        self.session.delete(self.session.get(Loan, 3))
        card.cents = second.settings['limit'] = 5
        self.session.add(Card(name='new', number=1, cents=6))
        self.assertEqual(set(self.fence()), {'SELECT'})
        first.settings['limit'] = 4
        self.session.commit()
        self.assertCountEqual(server.query('SELECT cents FROM cards'), [(5,), (6,)])
        self.assertCountEqual(server.query("SELECT settings->'limit' FROM accounts"), [(4,), (5,)])

    def test_row_with_a_pending_change_gets_its_other_attributes(self):
        card, account = self.session.query(Card).one(), self.session.get(Account, 2)  # only Account has listeners
        card.account_id = account.settings['seen'] = 2
        server.query('UPDATE cards SET cents = 100; UPDATE accounts SET cents = 100')
        self.assertEqual(set(self.fence()), {'SELECT'})
        card.cents += 100
        account.cents += 100
        self.session.commit()
        self.assertEqual(server.query('SELECT account_id, cents FROM cards'), [(2, 200)])
        self.assertEqual(server.query('SELECT settings, cents FROM accounts WHERE id = 2'), [({'seen': 2}, 200)])

    def test_pending_reference_outlasts_a_new_foreign_key(self):
        card = self.session.query(Card).one()
        card.account = self.session.get(Account, 2)
        server.query('UPDATE cards SET account_id = 3')
        self.fence()
        self.session.commit()
        self.assertEqual(server.query('SELECT account_id FROM cards'), [(2,)])

    def test_change_inside_a_value_before_the_fence_fails_each_commit(self):
        server.query("INSERT INTO carts VALUES (1, 0, '[]')")
        cart = self.session.get(Cart, 1)
        cart.wishes.append('book')
        self.fence()
        for value in cart.wishes, list(cart.wishes):
            cart.wishes = value
            orm.attributes.flag_modified(cart, 'wishes')
            self.assertRaisesRegex(tenure.Aborted, 'Cart.wishes', self.session.commit)

    def test_mutable_value_fails_the_commit_only_if_a_change_can_have_escaped_it(self):
        server.query("""UPDATE accounts SET settings = '{"tags": []}' WHERE id = 2""")
        flat, nested = self.session.get(Account, 1), self.session.get(Account, 2)
        nested.settings['tags'].append('new')
        server.query("""UPDATE accounts SET settings = '{"verified": true}' WHERE id = 1""")
        self.fence()
        flat.settings['verified'] = True
        self.session.flush()
        nested.settings.changed()
        self.assertRaises(tenure.Aborted, self.session.flush)

    def test_queued_requests_that_change_a_value_after_the_fence_all_commit(self):
        server.query("INSERT INTO carts VALUES (1, 0, '[]')")
        sessions = [server.sessions()() for _ in range(5)]
        for number, (session, cart) in enumerate([(each, each.get(Cart, 1)) for each in sessions]):
            with session:
                tenure.postgres.fence(session, 'x', 1)
                cart.wishes.append(number)
                orm.attributes.flag_modified(cart, 'wishes')
                session.commit()
        self.assertEqual(server.query('SELECT wishes FROM carts'), [([0, 1, 2, 3, 4],)])

    def test_flag_that_can_have_lost_nothing_is_no_error(self):
        server.query("INSERT INTO carts VALUES (1, 0, '[]')")
        self.session().expire_on_commit = False
        cart = self.session.get(Cart, 1)
        server.query("UPDATE carts SET cents = 7, wishes = '[1]'")
        self.fence()
        for name in 'cents', 'wishes':  # a number has no inside, and then a new transaction has begun
            orm.attributes.flag_modified(cart, name)
            self.session.commit()

    def test_expired_rows_are_not_examined(self):
        rows = self.session.query(Account).all()
        self.session.commit()
        with unittest.mock.patch.object(sqlalchemy, 'inspect', side_effect=AssertionError(rows)):
            self.assertEqual(self.fence(), [])

    def test_version_counter_still_notices_another_writer(self):
        document = self.session.get(Document, 1)
        server.query('UPDATE documents SET version = 2')
        self.fence()
        document.text = 'mine'
        self.assertRaises(orm.exc.StaleDataError, self.session.commit)

    def test_value_of_a_querys_own_expression_stays(self):
        account = self.session.get(Account, 1, options=[orm.with_expression(Account.rank, Account.id + 6)])
        self.fence()
        self.assertEqual(account.rank, 7)

    @needs('wrapt')
    def test_scoped_session_can_be_in_a_tracers_proxy(self):
        from proxy import Proxy
        tenure.postgres.fence(Proxy(self.session), 'x', 7)
        self.session.commit()
        self.assertEqual(server.query('SELECT token FROM tenure_kit.fences'), [(7,)])

    def test_more_rows_than_one_query_takes(self):
        server.query("INSERT INTO cards SELECT 'amex', generate_series(1, 4001), 1, 0")
        cards = self.session.query(Card).all()
        server.query('UPDATE cards SET cents = 7')
        self.assertEqual(self.fence(), ['SELECT'] * 2)
        self.assertEqual({card.cents for card in cards}, {7})

    @needs('asyncpg')
    async def test_rows_of_an_async_session_stay_readable_even_if_deleted(self):
        async with server.async_sessions()() as session:
            deleted = await session.get(Account, 1, options=[orm.selectinload(Account.cards)])
            changed = await session.get(Account, 2, options=[orm.selectinload(Account.cards)])
            server.query('DELETE FROM accounts WHERE id = 1; UPDATE accounts SET cents = 7')
            await tenure.postgres.fence_async(session, 'x', 1)
            self.assertEqual((changed.cents, changed.cards), (7, []))
            self.assertEqual((deleted.cents, deleted.cards[0].cents), (0, 0))
            deleted.cents = 1
            with self.assertRaises(orm.exc.StaleDataError):
                await session.flush()


class SerializableExecute(Fixture):
    def test_pending_change_commits_with_the_key(self):
        with server.sessions(isolation_level='SERIALIZABLE')(expire_on_commit=False) as session:
            account = session.get(Account, 1)
            session.commit()
            account.cents = 5
            tenure.postgres.execute(session, 's', 'k', '', bytes)
        self.assertEqual(server.query('SELECT cents FROM accounts WHERE id = 1'), [(5,)])

    @needs('asyncpg')
    async def test_earlier_read_expires_no_row_and_is_no_commit_for_listeners(self):
        async def deposit():
            events.append('deposit')
            account.cents += 5
            return b''

        async with server.async_sessions(isolation_level='SERIALIZABLE')(expire_on_commit=False) as session:
            account, events = await session.get(Account, 1), []
            await session.commit()
            for name in 'after_begin', 'after_commit', 'after_rollback':
                sqlalchemy.event.listen(session.sync_session, name, lambda *_, name=name: events.append(name))
            await tenure.postgres.execute_async(session, 's', 'k', '', deposit)
        self.assertEqual(events, ['after_begin', 'after_begin', 'deposit', 'after_commit'])
        self.assertEqual(server.query('SELECT cents FROM accounts WHERE id = 1'), [(5,)])


unittest.main()
