"""Replicas under dns:// that crash, vanish or cannot be reached."""
import time

from scene import Scene, main, pods, rows

LEADER, FOLLOWER = 0, 1  # positions among the voters
PROVEN_SECONDS = 10  # kProven of src/member/volunteers/policy.h


class CrashesTest(Scene):
    def restart_in_place(self, victims):
        for pod in victims:
            pod.crash()
        time.sleep(1)  # sleep: the platform's delay is the scene
        for pod in victims:
            pod.start()
        self.platform.await_ready(victims)

    def vanish(self, victims):
        """No connection is reset, as when a host loses its power."""
        for pod in victims:
            pod.disconnect()
        self.platform.delete(victims)

    @rows(follower=FOLLOWER, leader=LEADER)
    def test_volunteer_replaces_a_killed(self, position):
        self.begin(5)
        self.platform.delete([self.platform.settle()[position]])
        self.assert_nothing_lost()

    @rows(follower=FOLLOWER, leader=LEADER)
    def test_new_replica_at_the_same_address_replaces_a_killed(self, position):
        self.begin(3)
        victim = self.platform.settle()[position]
        self.platform.delete([victim])
        self.platform.create(address_of=victim).start()
        self.assert_nothing_lost()

    def test_volunteer_replaces_a_leader_whose_host_vanishes(self):
        self.begin(5)
        self.vanish([self.platform.settle()[LEADER]])
        self.assert_nothing_lost()

    def test_voters_spread_over_zones_and_survive_the_loss_of_the_leaders_zone(self):
        platform = self.platform

        def zone_of(pod):
            return pod.variables['TENURE_ZONE']

        self.begin(3, {'TENURE_ZONE': 'a'})
        for zone in 'bc':
            platform.add(2, {'TENURE_ZONE': zone})
        platform.until(lambda: sorted(map(zone_of, platform.voters())) == ['a', 'b', 'c'], 'a voter in each zone')
        leader = platform.settle()[LEADER]
        self.vanish([pod for pod in platform.pods if zone_of(pod) == zone_of(leader)])
        self.assert_nothing_lost()

    def test_second_of_three_voters_may_die_as_soon_as_the_first_is_replaced(self):
        self.begin(7)
        for victim in self.platform.settle()[:2]:
            self.platform.delete([victim])
            self.platform.settle()
        self.assert_nothing_lost()

    def test_two_of_five_voters_may_die_at_once(self):
        self.platform.variables['TENURE_VOTERS'] = '5'
        self.begin(7)
        self.platform.delete(self.platform.settle()[:2])
        self.assert_nothing_lost()

    @rows(three=3, two=2)
    def test_leader_restarts_in_place_and_votes_again_among(self, count):
        self.begin(count)
        leader = self.platform.settle()[LEADER]
        self.restart_in_place([leader])
        self.platform.await_log([leader], 'entered cluster')
        self.assert_nothing_lost()

    def test_all_voters_restart_on_their_disks_and_then_roll(self):
        self.platform.variables['TENURE_DATA'] = 'data'
        self.begin(3)
        self.restart_in_place(self.platform.pods)
        self.assert_nothing_lost()
        self.platform.roll()
        self.assert_nothing_lost()

    def test_new_build_that_keeps_crashing_gets_no_vote(self):
        platform = self.platform
        self.begin(10)
        time.sleep(PROVEN_SECONDS)  # sleep: the age of the old build is the scene
        bad = platform.add(5)
        platform.await_ready(bad)
        platform.terminate(platform.settle()[:2])
        for _ in range(3):
            time.sleep(2)  # sleep: the new build crashes after this time
            self.restart_in_place(bad)
        platform.delete(bad)
        self.assert_nothing_lost()
        self.assertEqual([pod for pod in bad if 'entered cluster' in pod.log()], [])

    def test_unreachable_volunteer_is_passed_over(self):
        platform = self.platform
        self.begin(3)
        # Of two new replicas, the leader would prefer the older one.
        unreachable, = platform.add(1, {'TENURE_ADDRESS': f'{pods.UNUSED_IP}:{pods.PORT}',
                                        'TENURE_LISTEN': f'0.0.0.0:{pods.PORT}'})
        platform.await_log([unreachable], 'waits until the leader reaches its address')
        platform.await_ready(platform.add(1))
        platform.stop([platform.settle()[FOLLOWER]])
        self.assert_nothing_lost()
        self.assertTrue(unreachable.runs())
        self.assertFalse(unreachable.is_ready())

    def test_loss_of_all_voters_needs_the_steps_of_the_log(self):
        platform = self.platform
        platform.first_start(4)
        platform.delete(platform.settle())
        platform.await_log(platform.pods, 'stop all replicas')
        self.assertIn('tenure init --form', platform.attempt('tenure', 'status')[1])
        platform.await_log(platform.add(1), '`tenure init`')
        status, output = platform.attempt('tenure', 'init', '--form', '--timeout=2s')
        self.assertNotEqual(status, 0)
        self.assertIn('stop all replicas', output)

        platform.delete(platform.pods)
        platform.await_log(platform.add(3), '`tenure init --form`')
        platform.run('tenure', 'init', '--form')
        platform.settle()
        self.assertIn('a new cluster grants nothing', platform.run('tenure', 'status'))


if __name__ == '__main__':
    main()
