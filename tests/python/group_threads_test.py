"""The threads of a blocking work group, which may have thousands of partitions."""
import os
import pathlib
import queue
import re
import threading
import unittest
from unittest import mock

import processes
import tenure
from fixtures import OnCluster, OnMemory
from processes import PATIENCE


def sleeps_by_thread(pid):
    """How often each thread of the process has gone to sleep."""
    statuses = pathlib.Path(f'/proc/{pid}/task').glob('*/status')
    return {each: int(re.search(r'^voluntary_ctxt_switches:\s*(\d+)', each.read_text(), re.M)[1]) for each in statuses}


class LargeGroups(OnCluster):
    def start_group(self, partitions, round_s, then):
        return self.start(f'''
            import ctypes, queue
            began, was_valid_at_stop = queue.Queue(), []
            def work(partition):
                began.put(partition.number)
                while not partition.await_stop({round_s}):
                    pass
                was_valid_at_stop.append(partition.valid)
            with c.work_group({self.id()!r}, work, partitions={partitions}, ttl=PATIENCE, drain_timeout=PATIENCE):
                for _ in range({partitions}):
                    began.get()
                {then}
            print(was_valid_at_stop.count(True))''')

    def test_2048_partitions_start_and_hear_of_the_stop_while_they_are_valid(self):
        self.assertEqual(self.finish(self.start_group(2048, None, 'pass')).splitlines()[-1], '2048')

    def test_few_threads_compete_for_a_busy_gil(self):
        """A thread that waits for the GIL wakes every 5 ms, and thousands of them stall the machine."""
        member = self.start_group(160, 0.1, 'with_gil = ctypes.PyDLL(None); with_gil.write(1, b"busy\\n", 5); '
                                            'with_gil.getchar()')
        self.assertEqual(member.stdout.readline(), 'busy\n')
        before = sleeps_by_thread(member.pid)

        def growths():
            return [count - before.get(thread, 0) for thread, count in sleeps_by_thread(member.pid).items()]
        processes.until(lambda: max(growths()) > 100, lambda: 'a thread that waits for the GIL')
        self.assertLess(sum(growth > 10 for growth in growths()), 64)
        self.assertEqual(self.finish(member).splitlines()[-1], '160')


class Starts(OnMemory):
    def test_slow_start_of_one_thread_delays_no_other(self):
        all_start, began = threading.Barrier(4), queue.Queue()

        def start_slowly(function, start=tenure.group.on_new_thread):
            all_start.wait(PATIENCE)
            return start(function)

        with mock.patch('tenure.group.on_new_thread', start_slowly):
            with self.c.work_group('g', lambda own: began.put(own.number) or own.await_stop(), partitions=4):
                self.assertCountEqual([began.get(timeout=PATIENCE) for _ in range(4)], range(4))


@mock.patch('tenure.group._UNPACED_PARTITIONS_MAX', 0)
class PacedWaits(OnMemory):
    def test_short_timeout_passes_beside_a_long_one(self):
        answers, sleeps = queue.Queue(), threading.Event()

        def work(partition):
            if partition.number == 1:
                sleeps.wait()
                answers.put([partition.await_stop(timeout) for timeout in (-1, 0, 0.001, 0.02)])
            sleeps.set()
            answers.put(partition.await_stop(10 * PATIENCE))

        with self.c.work_group('g', work, partitions=2):
            self.assertEqual(answers.get(timeout=PATIENCE), [False] * 4)
        self.assertEqual(list(answers.queue), [True, True])

    def test_another_threads_wait_outlasts_the_group(self):
        partitions, answers = queue.Queue(), queue.Queue()
        with self.c.work_group('g', lambda own: partitions.put(own) or own.await_stop(), partitions=1):
            partition = partitions.get(timeout=PATIENCE)
            threading.Thread(target=lambda: answers.put([partition.stop.wait(), partition.lost.wait(0.1)])).start()
        self.assertEqual(answers.get(timeout=PATIENCE), [True, False])

    def test_closed_group_leaves_no_thread_and_no_descriptor(self):
        def costs():
            return threading.active_count(), len(os.listdir('/proc/self/fd'))

        before, began = costs(), threading.Event()
        with self.c.work_group('g', lambda partition: began.set() or partition.await_stop(), partitions=4) as group:
            began.wait()
        processes.until(lambda: all(now <= earlier for now, earlier in zip(costs(), before)), lambda: str(costs()))
        self.assertTrue(group.wait(0))

    def test_partition_that_gets_no_thread_is_reported(self):
        errors = queue.Queue()
        with mock.patch('tenure.group.on_new_thread', side_effect=RuntimeError("can't start new thread")):
            with self.c.work_group('g', id, partitions=1, on_error=errors.put):
                error = errors.get(timeout=PATIENCE)
        self.assertIsInstance(error, tenure.ResourceExhausted)
        self.assertIn('limit of threads', str(error))

    def test_failure_after_the_drain_timeout_reaches_on_error(self):
        errors, began = [], threading.Event()

        def work(partition):
            began.set()
            partition.lost.wait()
            processes.until(lambda: group._has_left, lambda: 'the leave')
            raise tenure.Unavailable('too late')

        with self.c.work_group('g', work, partitions=1, drain_timeout=0.01, on_error=errors.append) as group:
            began.wait()
        self.assertIn('too late', map(str, errors))


if __name__ == '__main__':
    unittest.main()
