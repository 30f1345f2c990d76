"""Deployments of replicas under dns://, whose store of keys is filled to its default limit."""
import subprocess
import sys
from pathlib import Path

from scene import Scene, main, pods

DEFAULT_LIMIT_BYTES = 128 << 20


class FullStoreTest(Scene):
    def limit(self, name):
        return next(each for each in self.platform.status()['limits'] if each['name'] == name)

    def fill_store(self):
        """Returns the number of new keys."""
        script = Path(__file__).resolve().with_name('fill_keys.py')
        filler = self.platform.spawn([sys.executable, '-B', script, f'{pods.OUTSIDE_URI}?secret_file=secret'],
                                     stdout=subprocess.PIPE)
        output = filler.communicate()[0]
        self.assertEqual(filler.returncode, 0)
        return int(output)

    def test_nothing_is_lost_in_a_rolling_update_of_ten_and_in_blue_green(self):
        self.begin(10)
        keys = self.limit('keys')['used'] + self.fill_store()
        memory = self.limit('key_memory_bytes')
        self.assertEqual(memory['limit'], DEFAULT_LIMIT_BYTES)
        self.assertGreater(memory['used'], 0.99 * DEFAULT_LIMIT_BYTES)
        for deploy in self.platform.roll, self.platform.switch_over:
            deploy()
            self.assert_nothing_lost()
            self.assertEqual(self.limit('keys')['used'], keys)
            self.assertEqual(self.limit('key_memory_bytes'), memory)


if __name__ == '__main__':
    main()
