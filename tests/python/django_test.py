"""An idempotent function does not run where Django could roll its writes back."""
import asyncio
import unittest
import unittest.mock

import asgiref.sync
import django
import django.test
import tenure
from django.conf import settings
from django.db import transaction
from processes import PATIENCE

with tenure.open('memory:') as coordinator:  # Django is imported, but has no settings yet
    assert coordinator.idempotent('s').execute('k', '', lambda attempt: b'paid') == b'paid'
settings.configure(DATABASES={name: {'ENGINE': 'django.db.backends.sqlite3', 'NAME': ':memory:'}
                              for name in ('default', 'other')})
django.setup()


class Calls:
    def setUp(self):
        self.c = tenure.open('memory:')
        self.addCleanup(self.c.close)
        self.runs = []

    def pay(self, **options):
        return self.c.idempotent('s', **options).execute('k', '', lambda attempt: self.runs.append(1) or b'paid')

    async def pay_async(self):
        return await self.c.idempotent('s').execute_async('k', '', lambda attempt: asyncio.sleep(0, b'paid'))

    def test_call_inside_atomic_is_refused_before_it_runs_and_leaves_its_key_open(self):
        for block in {}, {'savepoint': False}, {'using': 'other'}:
            with transaction.atomic(**block), self.assertRaisesRegex(tenure.Error, 'outlives_rollback') as refused:
                self.pay()
            self.assertTrue(refused.exception.misplaced_call)
        self.assertEqual(self.runs, [])
        self.assertEqual(self.pay(), b'paid')

    def test_function_may_say_that_its_result_outlives_a_rollback(self):
        with transaction.atomic():
            self.assertEqual(self.pay(outlives_rollback=True), b'paid')

    def test_coroutine_is_refused_only_if_a_thread_inside_atomic_waits_for_it(self):
        async def in_a_task():
            await asyncio.create_task(self.pay_async())
        for call in self.pay_async, in_a_task:
            with transaction.atomic(), self.assertRaises(tenure.FailedPrecondition):
                asgiref.sync.async_to_sync(call)()
        self.assertEqual(asgiref.sync.async_to_sync(self.pay_async)(), b'paid')
        self.assertEqual(asyncio.run(self.pay_async()), b'paid')


class InProduction(Calls, unittest.TestCase):
    def test_unused_database_needs_no_driver(self):
        with unittest.mock.patch.dict(settings.DATABASES, legacy={'ENGINE': 'django.db.backends.oracle'}):
            self.assertEqual(self.pay(), b'paid')

    def test_view_may_block_on_a_coroutine_in_the_servers_loop(self):
        async def serve():
            loop = asyncio.get_running_loop()
            view = asgiref.sync.sync_to_async(
                lambda: asyncio.run_coroutine_threadsafe(self.pay_async(), loop).result(PATIENCE))

            async def inner():
                return await view()
            return await asgiref.sync.sync_to_async(lambda: asgiref.sync.async_to_sync(inner)())()  # a middleware
        self.assertEqual(asyncio.run(serve()), b'paid')


class InDjangosTestCase(Calls, django.test.TestCase):
    databases = '__all__'


unittest.main()
