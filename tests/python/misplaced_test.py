"""A call that is refused because of where it is made is neither silent nor a key's outcome."""
import io
import unittest

import tenure
import tenure.http
from fixtures import OnCluster, OnMemory


async def lead(term):
    await term.await_stop_async()


class InProcess(OnMemory):
    def misplace(self, *ignored):
        self.c.elector('e', lead)  # needs a coroutine

    def test_refusal_is_not_stored(self):
        store = self.c.idempotent('s')
        with self.assertRaises(tenure.FailedPrecondition) as refused:
            store.execute('k', '', self.misplace)
        self.assertEqual(store.execute('k', '', lambda attempt: b'booked'), b'booked')
        self.assertTrue(refused.exception.misplaced_call)
        self.assertFalse(refused.exception.ownership_lost)

    def test_transient_conflict_is_not_stored(self):
        store = self.c.idempotent('s')
        with self.assertRaises(tenure.FailedPrecondition) as refused:  # the key is attempted without the lock
            store.execute('k', '', lambda attempt: store.execute('k', '', lambda inner: b'', lock='a'))
        self.assertTrue(refused.exception.transient_conflict)
        self.assertEqual(store.execute('k', '', lambda attempt: b'booked'), b'booked')

    async def test_refusal_in_a_coroutine_is_not_stored(self):
        async def block_the_loop(attempt):
            elector.close()

        store = self.c.idempotent('s')
        async with self.c.elector('e', lead) as elector:
            with self.assertRaises(tenure.FailedPrecondition):
                await store.execute_async('k', '', block_the_loop)
        self.assertEqual(store.execute('k', '', lambda attempt: b'booked'), b'booked')

    async def test_refusal_at_the_end_of_a_block_does_not_repeat_the_block(self):
        async def book(attempt):
            with elector:
                runs.append(attempt.number)

        runs = []
        async with self.c.elector('e', lead) as elector:
            for _ in range(2):
                with self.assertRaises(tenure.FailedPrecondition):
                    await self.c.idempotent('s').execute_async('k', '', book)
        self.assertEqual(runs, [1])

    def test_failure_to_encode_is_stored_even_if_a_refusal_caused_it(self):
        class Refusing(tenure.Serializer):
            to_json = self.misplace

        runs = []

        @self.c.idempotent('s', serializer=Refusing(), fingerprint=str)
        def book(attempt):
            runs.append(attempt.number)
            return {1}

        for _ in range(2):
            self.assertRaisesRegex(tenure.FailedPrecondition, 'has run.*coroutine', book, 'k')
        self.assertEqual(runs, [1])

    def test_middleware_runs_no_handler_again_that_has_answered_before_a_refusal(self):
        steps, statuses = [self.misplace, bool], []

        def app(environ, start_response):
            start_response('201 Created', [])
            steps.pop(0)()
            return [b'']

        middleware = tenure.http.WsgiMiddleware(app, self.c, caller=lambda environ: 'me', scope='s')
        request = {'REQUEST_METHOD': 'POST', 'PATH_INFO': '/', 'HTTP_IDEMPOTENCY_KEY': 'k', 'wsgi.input': io.BytesIO()}
        with self.assertLogs('tenure'):
            for _ in range(2):
                middleware(dict(request), lambda status, *rest: statuses.append(status[:3]))
        self.assertEqual(statuses, ['500', '500'])


class InChild(OnCluster):
    def output_of_child(self, before, in_child):
        return self.finish(self.start(f'''
            import warnings
            warnings.simplefilter('ignore', DeprecationWarning)
            {before}
            if not (child := os.fork()):
                try:
                    {in_child}
                except tenure.FailedPrecondition as refusal:
                    print('raised:', refusal)
                c.close()
                os._exit(0)
            os.waitpid(child, 0)'''))

    def test_refusal_of_the_parents_guard_is_not_stored(self):
        output = self.output_of_child('guard = c.lock("a").acquire()',
                                      'c.idempotent("s").execute("k", "", lambda attempt: guard.check())')
        self.assertRegex(output, 'raised: .*parent')
        self.assertEqual(self.c.idempotent('s').execute('k', '', lambda attempt: b'booked'), b'booked')

    def test_elector_warns(self):
        output = self.output_of_child('elector = c.elector("e")', 'elector.step_down(); elector.close()')
        self.assertRegex(output, r'step down was refused.*\nclose\(\) was refused')

    def test_wait_for_the_parents_group_raises(self):
        output = self.output_of_child('group = c.work_group("g", lambda own: own.await_stop(), partitions=1)',
                                      'group.wait(0)')
        self.assertRegex(output, 'raised: .*parent')


if __name__ == '__main__':
    unittest.main()
