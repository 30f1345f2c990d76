"""Dataclasses, models and rows in idempotent functions: what counts in a fingerprint, and what a new field changes."""
import dataclasses
import datetime
import functools
import sys
import unittest
import uuid
from decimal import Decimal

import tenure.testing
from fixtures import OnMemory, needs


@dataclasses.dataclass
class Options:
    express: bool = False


def usual_tags():
    return ['web']


CONSTANT_FACTORIES = [list, tuple, frozenset, str, Decimal, Options, usual_tags]
CHANGING_FACTORIES = [uuid.uuid4, datetime.datetime.now]


def deploy(base=object, **defaults):
    """Replaces this module's class Order. It has the field `cents`, and these."""
    annotations = dict.fromkeys(['cents', *defaults], object)
    kind = type('Order', (base,), {'__module__': __name__, '__annotations__': annotations, **defaults})
    sys.modules[__name__].Order = kind
    return kind


class NewFields:
    """The tests for each kind of record. A subclass has deploy() and field()."""

    def retry_with(self, **new_fields):
        """Calls with a class that lacks the fields, and returns what the retry gets after a deployment."""
        key = str(uuid.uuid4())
        self.echo(key, self.deploy()(cents=5))
        order = self.deploy(**new_fields)
        self.assertRaises(tenure.AlreadyExists, self.echo, key, order(cents=6))
        return self.echo(key, order(cents=5))

    def test_plain_default(self):
        for default in None, 0, 'EUR', (1, 2), Decimal('0.5'), float('nan'):
            with self.subTest(default):
                self.assertEqual(repr(self.retry_with(new=self.field(default=default)).new), repr(default))

    def test_constant_factory(self):
        for factory in CONSTANT_FACTORIES:
            with self.subTest(factory):
                self.assertEqual(self.retry_with(new=self.field(default_factory=factory)).new, factory())

    def test_changing_factory(self):
        for factory in CHANGING_FACTORIES:
            with self.subTest(factory):
                self.assertIsInstance(self.retry_with(new=self.field(default_factory=factory)).new, type(factory()))

    def test_new_fields_among_old_ones(self):
        def order_with(names):
            fields = {name: self.field(default_factory=usual_tags) for name in names}
            return self.deploy(**fields)(cents=5)

        self.echo('k', order_with('b'))
        self.assertEqual(self.echo('k', order_with('abcdef')).f, ['web'])

    async def test_coroutine(self):
        @self.c.idempotent('s')
        async def function(attempt, order):
            return attempt.token

        first = await function('k', self.deploy()(cents=5))
        order = self.deploy(tags=self.field(default_factory=usual_tags))
        self.assertEqual(await function('k', order(cents=5)), first)
        with self.assertRaises(tenure.AlreadyExists):
            await function('k', order(cents=6))

    def test_new_field_with_another_value_is_another_call(self):
        self.echo('k', self.deploy()(cents=5))
        order = self.deploy(tags=self.field(default_factory=usual_tags))(cents=5)
        order.tags.append('gift')
        self.assertRaises(tenure.AlreadyExists, self.echo, 'k', order)

    def test_default_and_given_value_never_get_each_others_result(self):
        for factory, value in (usual_tags, []), (list, ['web']), (uuid.uuid4, uuid.uuid4()), (Options, Options(True)):
            with self.subTest(factory):
                order = self.deploy(field=self.field(default_factory=factory))
                default = order(cents=5)
                given = order(cents=5, field=value)
                for first, second in (default, given), (given, default):
                    key = str(uuid.uuid4())
                    self.echo(key, first)
                    self.assertRaises(tenure.AlreadyExists, self.echo, key, second)


class Dataclasses(NewFields, OnMemory):
    def deploy(self, **defaults):
        return dataclasses.dataclass(deploy(**defaults))

    def field(self, **options):
        return dataclasses.field(**options)


@needs('pydantic')
class DataclassesOfPydantic(NewFields, OnMemory):
    def deploy(self, **defaults):
        import pydantic.dataclasses
        return pydantic.dataclasses.dataclass(deploy(**defaults))

    def field(self, **options):
        import pydantic
        return pydantic.Field(**options)


@needs('pydantic')
class Models(NewFields, OnMemory):
    def deploy(self, **defaults):
        import pydantic
        return deploy(pydantic.BaseModel, **defaults)

    def field(self, **options):
        import pydantic
        return pydantic.Field(**options)

    def test_mutable_default_is_not_shared(self):
        replayed = self.retry_with(tags=['web'])
        replayed.tags.append('gift')
        self.assertEqual(type(replayed)(cents=5).tags, ['web'])

    def test_new_field_that_the_caller_gives_is_another_call(self):
        self.echo('k', self.deploy()(cents=5))
        order = self.deploy(tags=self.field(default_factory=usual_tags))
        self.assertRaises(tenure.AlreadyExists, self.echo, 'k', order(cents=5, tags=['web']))

    def test_private_attribute(self):
        import pydantic
        replayed = self.retry_with(_rate=pydantic.PrivateAttr(7), _log=pydantic.PrivateAttr(default_factory=list))
        self.assertEqual((replayed._rate, replayed._log), (7, []))

    @needs('pydantic_core')
    def test_factory_that_reads_other_fields(self):
        def one_part(fields):
            return [fields['cents']]

        self.assertEqual(self.retry_with(parts=self.field(default_factory=one_part)).parts, [5])

    @needs('pydantic_core')
    def test_default_that_is_validated(self):
        import pydantic
        self.echo('k', self.deploy()(cents=5))
        fee = (Decimal, pydantic.Field('0.30', validate_default=True))
        order = pydantic.create_model('Order', cents=(int, ...), fee=fee)
        self.assertEqual(self.echo('k', order(cents=5)).cents, 5)

    @needs('pydantic_core')
    def test_queue_needs_exclude_unset(self):
        order = self.deploy(note=None)
        sent = order(cents=5)
        self.echo('k', sent)
        self.assertEqual(self.echo('k', order(**sent.model_dump(exclude_unset=True))), sent)
        self.assertRaises(tenure.AlreadyExists, self.echo, 'k', order(**sent.model_dump()))


@functools.cache
def tables():
    from sqlmodel import Field, Relationship, SQLModel

    class Customer(SQLModel, table=True):
        id: int | None = Field(default=None, primary_key=True)
        sales: list['Sale'] = Relationship(back_populates='customer')  # noqa: F821

    class Sale(SQLModel, table=True):
        id: uuid.UUID = Field(default_factory=uuid.uuid4, primary_key=True)
        cents: int
        customer_id: int | None = Field(default=None, foreign_key='customer.id')
        customer: Customer | None = Relationship(back_populates='sales')

    return Customer, Sale


@needs('sqlmodel')
class Rows(OnMemory):
    def setUp(self):
        import sqlmodel
        super().setUp()
        self.Customer, self.Sale = tables()
        engine = sqlmodel.create_engine('sqlite://')
        self.addCleanup(engine.dispose)
        sqlmodel.SQLModel.metadata.create_all(engine)
        self.session = sqlmodel.Session(engine)
        self.addCleanup(self.session.close)

    def commit(self, **fields):
        sale = self.Sale(**fields)
        self.session.add(sale)
        self.session.commit()
        return sale

    def charge(self, sale):
        @self.c.idempotent('s')
        def charge(attempt, sale):
            return attempt.token

        return charge('k', sale)

    def test_other_row_is_refused_even_if_only_its_id_differs(self):
        self.charge(self.commit(cents=5))
        self.assertRaises(tenure.AlreadyExists, self.charge, self.commit(cents=9000))
        self.assertRaises(tenure.AlreadyExists, self.charge, self.commit(cents=5))

    def test_row_is_the_same_when_expired_loaded_or_read_anew(self):
        sale = self.commit(cents=5, customer_id=None)
        first = self.charge(sale)
        self.session.refresh(sale)
        self.assertEqual(self.charge(sale), first)
        self.session.expunge_all()
        self.assertEqual(self.charge(self.session.get(self.Sale, sale.id)), first)

    def test_row_that_is_not_saved_may_get_another_id_in_a_retry(self):
        self.assertEqual(self.charge(self.Sale(cents=5)), self.charge(self.Sale(cents=5)))

    def test_rows_inside_a_new_row_count(self):
        def customer_with(cents):
            return self.Customer(sales=[self.Sale(cents=cents)])

        self.assertEqual(self.charge(customer_with(5)), self.charge(customer_with(5)))
        self.assertRaises(tenure.AlreadyExists, self.charge, customer_with(9000))
        with tenure.testing.fresh_state():
            self.charge(self.Customer())
            self.assertRaises(tenure.AlreadyExists, self.charge, customer_with(9000))

    def test_other_rows_of_the_same_new_parent_do_not_count(self):
        customer = self.Customer()
        first = self.charge(self.Sale(cents=5, customer=customer))
        self.assertEqual(self.charge(self.Sale(cents=5, customer=customer)), first)

    def test_returned_row_is_the_same_argument_and_has_no_false_relationship(self):
        from sqlalchemy.orm.exc import DetachedInstanceError
        sale = self.commit(cents=5, customer=self.Customer(id=7))
        returned = self.c.idempotent('other')(lambda attempt: sale)('k')
        self.assertEqual(self.charge(returned), self.charge(sale))
        self.assertRaises(DetachedInstanceError, getattr, returned, 'customer')

    def test_fingerprint_that_lacks_fields_is_not_tried(self):
        for fields in '', '["cents",5]':
            with tenure.testing.fresh_state():
                self.store('k', '{["sale",tables.<locals>.Sale({%s})]}' % fields, '1')
                self.assertRaises(tenure.AlreadyExists, self.charge, self.commit(cents=5))

    def test_row_that_cannot_be_read_uses_no_key(self):
        from sqlalchemy.orm.exc import DetachedInstanceError
        sale = self.commit(cents=5)
        self.session.close()
        self.assertRaises(DetachedInstanceError, self.charge, sale)
        self.assertGreater(self.charge('another argument'), 0)

    def test_returned_row_can_join_a_session(self):
        @self.c.idempotent('s')
        def create(attempt):
            return self.commit(cents=5, customer=self.Customer(id=7))

        first = create('k')
        replayed = create('k')
        self.assertEqual(replayed.model_dump(), {'id': first.id, 'cents': 5, 'customer_id': 7})
        replayed.cents = 6
        self.session.merge(replayed)
        self.session.commit()
        sale = self.session.get(self.Sale, first.id)
        self.assertEqual((sale.cents, sale.customer.id), (6, 7))

    def test_mapped_dataclass_comes_back(self):
        from sqlalchemy.orm import Mapped, mapped_column, registry

        @registry().mapped_as_dataclass
        class Refund:
            __tablename__ = 'refund'
            id: Mapped[int] = mapped_column(primary_key=True)

        self.assertEqual(self.echo('k', Refund(3)), Refund(3))


unittest.main()
