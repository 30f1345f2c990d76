"""Idempotent functions, on `memory:`."""
import asyncio
import dataclasses
import datetime
import enum
import hashlib
import http
import json
import random
import unittest
import uuid
import zoneinfo
from decimal import Decimal

import tenure
from fixtures import OnMemory, needs


class Functions(OnMemory):
    def setUp(self):
        super().setUp()
        self.attempts = []

    def function(self, *outcomes, **options):
        @self.c.idempotent('s', **options)
        def function(attempt, amount=1):
            self.attempts.append(attempt)
            outcome = outcomes[attempt.number - 1]
            if isinstance(outcome, BaseException):
                attempt.checkpoint('half')
                raise outcome
            return outcome
        return function

    def test_result_is_stored_after_failures_that_are_not(self):
        stale = tenure.FailedPrecondition('stale', ownership_lost=True)
        function = self.function(KeyError(), KeyboardInterrupt(), tenure.Unavailable('down'), stale, (1, 2))
        for kind in KeyError, KeyboardInterrupt, tenure.Unavailable, tenure.FailedPrecondition:
            self.assertRaises(kind, function, 'k', 5)
        self.assertEqual([function('k', 5), function('k', amount=5)], [[1, 2], [1, 2]])
        self.assertEqual((len(self.attempts), self.attempts[-1].recovery_point), (5, 'half'))
        self.assertRaises(tenure.AlreadyExists, function, 'k', 6)

    def test_lasting_failure_and_a_result_that_is_not_json_are_stored(self):
        for key, outcome, kind in ('a', tenure.NotFound(), tenure.NotFound), ('b', id, tenure.FailedPrecondition):
            self.attempts.clear()
            for _ in range(2):
                self.assertRaises(kind, self.function(outcome), key)
            self.assertEqual(len(self.attempts), 1)

    def test_other_arguments_need_a_fingerprint(self):
        self.assertRaisesRegex(TypeError, 'fingerprint', self.function(1), 'k', id)
        self.assertEqual(self.function(1, fingerprint=repr)('k', id), 1)

    def test_default_argument_counts_as_not_given(self):
        function = self.function('first')
        self.assertEqual([function('k'), function('k', 1)], ['first'] * 2)

    def test_second_function_needs_another_scope(self):
        self.function()
        self.assertRaisesRegex(ValueError, 'scope of its own', self.c.idempotent('s'), lambda attempt: 1)

    def test_coroutine_that_never_ran_is_no_outcome(self):
        function = self.function(asyncio.sleep(0), 'second')
        self.assertRaises(TypeError, function, 'k')
        self.assertEqual(function('k'), 'second')

    async def test_waiter_takes_over_from_a_cancelled_task(self):
        began = asyncio.Event()

        @self.c.idempotent('s')
        async def function(attempt):
            began.set()
            return attempt.number if attempt.number > 1 else await asyncio.Future()

        first = asyncio.create_task(function('k'))
        await began.wait()
        others = asyncio.gather(function('k'), function('k'))
        first.cancel()
        self.assertEqual(await others, [2, 2])

    def test_fingerprints_and_results_are_those_of_earlier_releases(self):
        amount, text = {'é': (1.0, None), 'a': True}, 'я' * 22_000 + '\udcff'
        fingerprint = hashlib.sha256(rb'{"amount":{"a":true,"\u00e9":[1.0,null]}}').hexdigest()
        self.c.idempotent('s').execute('old', fingerprint, lambda _: rb'"\u044f"')
        self.assertEqual(self.function()('old', amount), 'я')
        self.assertEqual(self.function(text)('new', amount), text)
        self.assertEqual(json.loads(self.c.idempotent('s').execute('new', fingerprint, id)), text)

    def test_own_subclass_of_error_is_stored_as_its_base(self):
        class Declined(tenure.FailedPrecondition):
            def __init__(self, code):
                self.code = code

        for code in 'card_declined', 402:
            self.assertRaises(Declined, self.function(Declined(code)), str(code))
            self.assertRaisesRegex(tenure.FailedPrecondition, str(code), self.function(), str(code))

    def test_namesake_in_another_module_needs_another_scope(self):
        def decorate(module, file):
            exec(compile('@c.idempotent("s")\ndef handle(attempt): pass', file, 'exec'),
                 {'__name__': module, 'c': self.c})

        decorate('charges', 'charges.py')
        decorate('__main__', 'charges.py')
        self.assertRaisesRegex(ValueError, 'refunds.handle .* charges.handle', decorate, 'refunds', 'refunds.py')

    def test_method_names_its_instance(self):
        class Shop(str):
            def plain(self, attempt, cents):
                return [self, cents]
            scoped = self.c.idempotent(lambda shop: f's/{shop}')(plain)

            @self.c.idempotent(lambda shop: f's/{shop}')
            def refund(self, attempt, cents):
                pass
            printed = self.c.idempotent('p', fingerprint=lambda shop, cents: f'{shop} {cents}')(plain)

        a, b = Shop('a'), Shop('b')
        self.assertEqual([a.scoped('k', 1), b.scoped('k', 2), a.printed('k', 3)], [['a', 1], ['b', 2], ['a', 3]])
        self.assertRaises(tenure.AlreadyExists, a.scoped, 'k', 2)
        self.assertRaises(tenure.AlreadyExists, a.refund, 'k', 1)
        self.assertRaises(tenure.AlreadyExists, b.printed, 'k', 3)
        self.assertRaisesRegex(TypeError, 'Name the instance', self.c.idempotent('s'), Shop.plain)
        self.c.idempotent('bound')(a.plain)
        with self.assertLogs('tenure'):
            self.c.idempotent('bound')(b.plain)


Currency = enum.Enum('Currency', 'EUR USD')


@dataclasses.dataclass(frozen=True)
class Paid:
    amount: Decimal
    parts: list = dataclasses.field(default_factory=list)


class Refunded(Paid):
    pass


class Types(OnMemory):
    def assert_exact(self, value):
        key = str(uuid.uuid4())
        self.assertEqual([self.echo(key, value), self.echo(key, value)], [value] * 2)
        self.assertEqual(repr(self.echo(key, value)), repr(value))

    def test_random_values_come_back_exactly(self):
        leaves = [None, 1, 'é', Decimal('0.10'), uuid.UUID(int=7), Currency.USD, http.HTTPStatus.OK, b'\xff',
                  datetime.datetime(2030, 1, 1, tzinfo=datetime.timezone.utc), datetime.timedelta(1, 2, 3)]
        draw = random.Random(1).choice
        forms = [Paid, Refunded, lambda a: [a], lambda a: (a, {draw(leaves)}), lambda a: {'': a, draw(leaves): 1}]
        for _ in range(100):
            self.assert_exact(Paid(draw(forms)(draw(forms)(draw(leaves)))))

    def test_fingerprint_follows_equality(self):
        first = Paid(Decimal('4.9'))
        self.assertEqual([self.echo('k', first), self.echo('k', Paid(Decimal('4.90')))], [first] * 2)
        for other in Refunded(first.amount), Paid('4.9'), Paid(first.amount, [1]):
            self.assertRaises(tenure.AlreadyExists, self.echo, 'k', other)

    def test_deployment_can_move_a_class_and_add_a_field_with_a_default(self):
        self.store('k', '{["value",Paid({["amount",Decimal("1")]})]}',
                   ' {"earlier:Paid":{"":["amount",{"decimal:Decimal":"2"}]}}')
        self.assertEqual(self.echo('k', Paid(Decimal(1))), Paid(Decimal(2)))

    def test_stored_result_makes_no_unknown_class(self):
        self.store('k', '{"value":1}', ' {"threading:Semaphore":1}')
        self.assertRaisesRegex(tenure.Internal, 'does not know Semaphore', self.echo, 'k', 1)

    @needs('pydantic')
    def test_models(self):
        import pydantic

        class Order(pydantic.BaseModel):
            amount: Decimal = pydantic.Field(alias='sum', exclude=True)
            card: pydantic.SecretStr | None = None
            items: list[int] = pydantic.Field(default_factory=list)
            id: uuid.UUID = pydantic.Field(default_factory=uuid.uuid4)

        self.assert_exact(Order(sum='1234567890.123456789012', card='visa'))
        first, changed = Order(sum=1), Order(sum=1)
        changed.items.append(1)
        self.assertEqual([self.echo('k', first), self.echo('k', Order(sum=1, items=[]))], [first] * 2)
        for other in changed, Order(sum=1, card=None):
            self.assertRaises(tenure.AlreadyExists, self.echo, 'k', other)
        self.echo('secret', Order(sum=1, card='visa'))
        self.assertRaises(tenure.AlreadyExists, self.echo, 'secret', Order(sum=1, card='amex'))

    @needs('pydantic')
    def test_state_beside_the_fields_comes_back_and_no_hook_runs_again(self):
        import pydantic

        class Model(pydantic.BaseModel):
            cls: int
            _rate: int = pydantic.PrivateAttr(0)

            def model_post_init(self, _):
                self.cls *= 100

        model, record = Model(cls=5), Paid(datetime.datetime(2026, 3, 28, tzinfo=zoneinfo.ZoneInfo('Europe/Berlin')))
        model._rate = vars(record)['total'] = 7
        back = self.echo('k', [model, record])
        self.assertEqual((repr(back), back[0]._rate, back[1].total), (repr([model, record]), 7, 7))

    def test_own_serializer(self):
        class WithComplex(tenure.Serializer):
            def to_json(self, value):
                return str(value) if isinstance(value, complex) else super().to_json(value)

            def from_json(self, data, kind):
                return complex(data) if kind is complex else super().from_json(data, kind)

        self.assertEqual(self.echo('k', Paid(1j), serializer=WithComplex()), Paid(1j))


unittest.main()
