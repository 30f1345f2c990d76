"""Rolling updates, blue-green deployments and scaling of replicas under dns://."""
import time

from scene import Scene, main, pods, rows


class DeploymentsTest(Scene):
    @rows(one=1, two=2, three=3, four=4, ten=10)
    def test_nothing_is_lost_in_a_rolling_update_of(self, count):
        self.begin(count)
        self.platform.roll()
        self.assert_nothing_lost()

    def test_24_replicas_roll_with_eight_addresses_in_each_dns_answer(self):
        self.begin(24)
        self.platform.addresses_in_an_answer = 8
        self.platform.roll()
        self.assert_nothing_lost()

    def test_replicas_roll_while_dns_shows_only_ready_ones(self):
        self.begin(3)
        self.platform.shown = pods.cached(self.platform.ready_pods, seconds=5)
        self.platform.roll()
        self.assert_nothing_lost()

    def test_replicas_roll_while_dns_has_a_cache_of_30_seconds(self):
        self.begin(4)
        self.platform.shown = pods.cached(self.platform.all_pods, seconds=30)
        self.platform.roll()
        self.assert_nothing_lost()

    @rows(shows_both=False, flips=True)
    def test_nothing_is_lost_in_blue_green_while_dns(self, flips):
        self.begin(3)
        self.platform.switch_over(flips_dns=flips)
        self.assert_nothing_lost()

    def test_nothing_is_lost_in_blue_green_with_ipv6_on_http2(self):
        self.platform.ipv6 = True
        self.platform.variables['TENURE_TRANSPORT'] = 'http2'
        self.begin(3)
        self.platform.switch_over()
        self.assert_nothing_lost()

    @rows(two=2, one=1)
    def test_nothing_is_lost_if_all_voters_stop_as_ten_scale_to(self, count):
        platform = self.platform
        self.begin(10)
        voters = platform.settle()
        volunteers = [pod for pod in platform.pods if pod not in voters]
        platform.stop(voters + volunteers[count:])
        self.assert_nothing_lost()
        platform.add(3)
        self.assert_nothing_lost()

    def test_voters_wait_for_successors_that_start_five_seconds_after_all_pods_are_deleted(self):
        self.begin(3)
        self.platform.terminate(self.platform.pods)
        time.sleep(5)  # sleep: the platform's delay is the scene
        self.platform.add(3)
        self.assert_nothing_lost()


if __name__ == '__main__':
    main()
