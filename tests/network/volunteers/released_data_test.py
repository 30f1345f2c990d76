"""Starts replicas on the data directories that releases/make.py has made with released voters under dns://."""
import json
import subprocess
from pathlib import Path

from scene import Scene, main, pods, rows

ARCHIVES = Path(__file__).resolve().parent / 'releases'
# The COMMAND of the frozen outcomes (tests/process/releases/store.sh). It prints "again" if it runs.
FROZEN_COMMAND = ['sh', '-c', 'echo "${OUTPUT:-again}"; exit "${STATUS:-0}"']


class ReleasedDataTest(Scene):
    def start_voters_of(self, commit):
        """Gives each voter its earlier host name and address. Returns the token of the lock that was held."""
        platform = self.platform
        platform.variables['TENURE_DATA'] = 'data'
        subprocess.run(['tar', '-xf', ARCHIVES / f'{commit}.tar.xz', '-C', platform.folder], check=True)
        facts = json.loads((platform.folder / 'facts.json').read_text())
        self.cluster = facts['cluster']
        platform.pods += [pods.Pod(platform, number, {}, name) for name, number in facts['voters'].items()]
        for pod in platform.pods:
            pod.start()
        platform.await_ready(platform.pods)
        platform.settle()
        return facts['token']

    def assert_frozen_state(self):
        attempt = self.platform.attempt
        self.assertEqual(self.platform.status()['cluster'], self.cluster)
        for key, status, output in ('paid', 0, 'paid 42\n'), ('declined', 3, 'declined\n'):
            replay = attempt('tenure', 'once', key, '--', *FROZEN_COMMAND)
            self.assertEqual(replay[0], status, replay)
            self.assertIn(output, replay[1])
        self.assertEqual(attempt('tenure', 'value', 'get', 'db/primary'), (0, '10.0.0.5\n'))
        for name, status in ('seats/booked', 75), ('job/paused', 75), ('seats/cancelled', 0):
            self.assertEqual(attempt('tenure', 'lock', name, '--try', '--', 'true')[0], status, name)
        self.platform.run('tenure', 'lock', 'seats/booked', '--reservation=booking-7', '--must-be-reserved',
                          '--', 'true')

    @rows(release_84acd763='84acd763')
    def test_voters_serve_and_pass_on_the_data_of(self, commit):
        earlier_token = self.start_voters_of(commit)
        self.assert_frozen_state()
        self.take_lock()  # waits for the end of the dead holder's lease
        self.assertGreater(self.token, earlier_token)

        self.platform.roll()
        self.platform.settle()
        self.assert_orderly_stops()
        self.assert_frozen_state()
        self.assert_lock_is_kept()


if __name__ == '__main__':
    main()
