"""The manual's loop for a scheduled job."""
import logging
import unittest
from unittest import mock

from fixtures import OnMemory
from manual import block


class HourlyReport(OnMemory):
    def test_each_tick_is_written_once_by_two_processes_and_a_failure_is_retried(self):
        clock, stopping = mock.Mock(), mock.Mock()
        stopping.is_set = lambda: clock.time() >= 3 * 3600
        stopping.wait = lambda seconds: clock.configure_mock(**{'time.return_value': clock.time() + seconds})
        write = mock.Mock(side_effect=[b'', OSError('the disk is full'), b'', b''])
        page = {'time': clock, 'logging': logging, 'write_report': write}
        exec(block('jobs_python_hourly'), page)
        with self.assertLogs(level='ERROR') as log:
            for clock.time.return_value in 100, 101:
                page['report_hourly'](self.c, stopping)
        self.assertEqual([call.args[0] for call in write.call_args_list], [0, 3600, 3600, 7200])
        self.assertEqual(len(log.records), 1)


unittest.main()
