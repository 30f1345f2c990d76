"""The first start of replicas under dns://, and `tenure init`."""
import signal
import subprocess

from scene import Scene, main, processes, rows


class StartTest(Scene):
    def count_orders(self):
        return sum(pod.has_logged('an operator orders') for pod in self.platform.pods)

    @rows(one=1, two=2, three=3, ten=10)
    def test_init_founds_one_cluster_among(self, count):
        self.begin(count)
        self.assertIn('The cluster grants locks.', self.platform.run('tenure', 'init'))
        self.assert_nothing_lost()
        self.assertEqual(self.count_orders(), 1)

    def test_one_cluster_forms_if_dns_shows_two_of_six(self):
        platform = self.platform
        platform.shown = lambda: platform.pods[3:5]
        self.begin(6)
        voters = platform.settle()
        platform.shown = lambda: [pod for pod in platform.all_pods() if pod not in voters]
        platform.run('tenure', 'init')
        platform.await_ready(platform.add(1))
        self.assert_nothing_lost()
        self.assertEqual(self.count_orders(), 1)

    def test_three_inits_at_once_found_one_cluster(self):
        platform = self.platform
        platform.await_log(platform.add(5), '`tenure init`')
        inits = [platform.spawn(['tenure', 'init'], stdout=subprocess.PIPE, stderr=subprocess.STDOUT) for _ in range(3)]
        for init in inits:
            output = init.communicate(timeout=processes.PATIENCE)[0]
            self.assertEqual(init.returncode, 0, output)
        platform.await_ready(platform.pods)
        self.create_state()
        self.assert_nothing_lost()

    def test_init_gives_no_order_while_an_address_is_silent(self):
        platform = self.platform
        platform.await_log(platform.add(3), '`tenure init`')
        silent = platform.pods[-1]
        silent.process.send_signal(signal.SIGSTOP)
        status, output = platform.attempt('tenure', 'init', '--timeout=2s')
        self.assertNotEqual(status, 0)
        self.assertIn(f'DNS shows {silent.ip}', output)
        self.assertEqual(self.count_orders(), 0)


if __name__ == '__main__':
    main()
