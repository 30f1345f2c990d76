"""Idempotent functions, on `memory:`."""
import asyncio
import dataclasses
import datetime
import enum
import hashlib
import json
import threading
import unittest
import uuid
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
        for key, outcome, kind in ('a', tenure.NotFound(), tenure.NotFound), ('b', {1}, tenure.FailedPrecondition):
            self.attempts.clear()
            for _ in range(2):
                self.assertRaises(kind, self.function(outcome), key)
            self.assertEqual(len(self.attempts), 1)

    def test_other_arguments_need_a_fingerprint(self):
        self.assertRaisesRegex(TypeError, 'fingerprint', self.function(1), 'k', {1})
        self.assertEqual(self.function(1, fingerprint=repr)('k', {1}), 1)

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

    async def test_retry_waits_for_the_thread_of_a_cancelled_task_but_for_no_older_one(self):
        loop, older = asyncio.get_running_loop(), threading.Event()
        self.addCleanup(older.set)

        def work(began, end):
            loop.call_soon_threadsafe(began.set)
            end.wait()

        async def function(attempt):
            return attempt.number if attempt.number > 1 else await in_thread(work, began, end)

        loop.run_in_executor(None, work, began := asyncio.Event(), older)
        await began.wait()
        for key, in_thread in ('a', asyncio.to_thread), ('b', lambda *job: loop.run_in_executor(None, *job)):
            began, end = asyncio.Event(), threading.Event()
            self.addCleanup(end.set)
            first = asyncio.create_task(self.c.idempotent('s')(function)(key))
            await began.wait()
            first.cancel()
            await asyncio.wait([first])
            with self.assertRaises(tenure.Aborted):
                await self.c.idempotent('s', wait=0.2)(function)(key)
            end.set()
            self.assertEqual(await self.c.idempotent('s')(function)(key), 2)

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
            printed = self.c.idempotent('p', fingerprint=lambda shop, cents: f'{shop} {cents}')(plain)

        a, b = Shop('a'), Shop('b')
        self.assertEqual([a.scoped('k', 1), b.scoped('k', 2), a.printed('k', 3)], [['a', 1], ['b', 2], ['a', 3]])
        self.assertRaises(tenure.AlreadyExists, a.scoped, 'k', 2)
        self.assertRaises(tenure.AlreadyExists, b.printed, 'k', 3)
        self.assertRaisesRegex(TypeError, 'Name the instance', self.c.idempotent('s'), Shop.plain)
        self.c.idempotent('bound')(a.plain)
        with self.assertLogs('tenure'):
            self.c.idempotent('bound')(b.plain)


Currency = enum.Enum('Currency', 'EUR USD')


@dataclasses.dataclass(frozen=True)
class Paid:
    amount: Decimal
    parts: 'tuple[Paid, ...]' = ()
    tags: frozenset[str] = frozenset()


class Refunded(Paid):
    pass


class Types(OnMemory):
    def echo(self, annotation, scope=None, **options):
        @self.c.idempotent(scope or str(uuid.uuid4()), **options)
        def echo(attempt, value) -> annotation:
            return value
        return echo

    def test_result_has_the_type_of_its_annotation(self):
        price = Decimal('0.10')
        for annotation, value in (
                (Paid, Paid(price, (Paid(price),), frozenset('ab'))), (Paid | None, None), ('Decimal | None', price),
                (Paid | Refunded, Refunded(price)), (Paid | dict, {'amount': '1'}), (dict[int, Decimal], {1: price}),
                (dict[uuid.UUID, list[Currency]], {uuid.uuid4(): [Currency.USD]}),
                (tuple[str, datetime.datetime], ('a', datetime.datetime.now(datetime.timezone.utc)))):
            with self.subTest(annotation):
                echo = self.echo(annotation)
                self.assertEqual([echo('k', value), echo('k', value)], [value] * 2)
                self.assertRaises(tenure.AlreadyExists, echo, 'k', Paid(Decimal(7)))

    def test_plain_json_ignores_its_annotation(self):
        for annotation in tuple[int], 'OnlyForATypeChecker':
            self.assertEqual(self.echo(annotation)('k', (1,)), [1])

    def test_deployment_can_add_a_field_with_a_default(self):
        earlier = dataclasses.make_dataclass('Paid', [('amount', Decimal)])
        self.echo(earlier, 's')('k', earlier(Decimal(1)))
        self.assertEqual(self.echo(Paid, 's')('k', Paid(Decimal(1))), Paid(Decimal(1)))

    @needs('pydantic')
    def test_model_keeps_its_digits_and_a_random_default_is_no_other_request(self):
        import pydantic

        class Order(pydantic.BaseModel):
            amount: Decimal = pydantic.Field(alias='sum')
            id: uuid.UUID = pydantic.Field(default_factory=uuid.uuid4)

        echo, first = self.echo(Order), Order(sum='1234567890.123456789012')
        self.assertEqual([echo('k', first), echo('k', Order(sum=first.amount))], [first] * 2)
        self.assertRaises(tenure.AlreadyExists, echo, 'k', Order(sum=1))

    def test_own_serializer(self):
        class WithBytes(tenure.Serializer):
            def to_json(self, value):
                return value.hex() if isinstance(value, bytes) else super().to_json(value)

            def from_json(self, data, annotation):
                return bytes.fromhex(data) if annotation is bytes else super().from_json(data, annotation)

        self.assertEqual(self.echo(list[bytes], serializer=WithBytes())('k', [b'\xff']), [b'\xff'])


unittest.main()
