"""Follows docs/operate/recovering.md on real members.

    recovering_test.py PROGRAMS [TEST...]
"""
import select
import subprocess

from harness import PATIENCE, Cluster, Procedures, free_address, main, processes


class RecoveringTest(Procedures):
    def begin_with_lagging_survivor(self):
        """Only n2 runs, and it lacks the outcome `late`."""
        cluster = self.begin()
        cluster.stop('n2')
        cluster.runs('late')
        cluster.stop('n1', 'n3')
        cluster.start('n2')
        return cluster

    def test_majority_returns_with_its_volumes_and_all_data(self):
        cluster = self.begin_with_lagging_survivor()
        volumes = cluster.move_aside('n1', 'n3')
        cluster.start('n1', 'n3')
        cluster.says('only 1 of 3 voters kept', ['n2'])
        self.assert_outage_ends_lease()
        cluster.stop('n1', 'n3')
        cluster.data.update(volumes)
        cluster.start('n1', 'n3')
        cluster.await_whole()
        self.next_holder()
        cluster.replays('late')

    def test_volumes_that_were_missed_one_after_another_return_so(self):
        cluster, volumes = self.begin(), {}
        for name in cluster.addresses:
            volumes.update(cluster.move_aside(name))
            cluster.start(name)
            cluster.await_whole()
        cluster.runs('late')
        cluster.run('tenure backup before.backup')
        for name, volume in volumes.items():
            cluster.stop(name)
            cluster.data[name] = volume
            cluster.move_aside(name)
            cluster.start(name)
            cluster.await_whole()
        self.assert_nothing_lost()
        cluster.replays('late')

    def test_existing_cluster_forms_no_new_one(self):
        cluster = self.begin()
        volumes = cluster.move_aside()
        cluster.start(flags='--existing-cluster')
        self.assert_outage_ends_lease()
        cluster.says('forms no new cluster')
        cluster.stop()
        cluster.data = volumes
        cluster.start(flags='--existing-cluster')
        self.next_holder()
        cluster.replays('paid')

    def test_advised_recovery_keeps_what_the_survivor_had(self):
        cluster = self.begin_with_lagging_survivor()
        cluster.move_aside('n1', 'n3')
        cluster.start('n1', 'n3')
        cluster.obey(cluster.says('only 1 of 3 voters kept'), 'tenure member recover')
        self.assert_lock_lost()
        cluster.await_whole()
        cluster.replays('paid')
        cluster.runs('late')
        self.assertRegex(cluster.run('tenure status'), 'data +since the cluster began empty.*\ndata +recovered from')

    def test_recovery_needs_the_lost_names_and_others_join_or_are_removed(self):
        cluster = self.begin()
        self.assertIn('nothing has to be recovered', cluster.run('tenure member recover n2', status=64))
        cluster.stop('n3')
        cluster.runs('late')
        cluster.stop('n1')
        cluster.says('a leader needs 2 of 3')
        self.assertIn('--lost', cluster.run('tenure member recover n2', status=64))
        cluster.recover_alone()
        self.assert_lock_lost()
        self.assertIn('ended_by_recovery', cluster.run('tenure history --since=15m'))
        cluster.run('tenure member remove n1')
        cluster.start('n3')
        self.assertNotRegex(cluster.says(r'n3 +\S+ +follower'), r'(?m)^n1 ')
        self.assert_nothing_lost()

    def test_refusal_names_a_member_that_was_added_since(self):
        cluster = self.begin()
        cluster.stop('n3')
        cluster.addresses['n4'], cluster.data['n4'] = free_address(), self.new_folder()
        cluster.start('n4')
        cluster.obey(cluster.says('tenure member add', ['n4']), 'tenure member add')
        cluster.runs('late')
        cluster.stop('n1', 'n2')
        cluster.start('n3')
        self.assert_outage_ends_lease()
        cluster.obey(cluster.run('tenure member recover n3 --lost=n1,n2 --new', status=64), 'tenure member recover')
        self.next_holder()
        cluster.replays('late')

    def test_listed_member_that_runs_in_another_cluster_must_be_named(self):
        """n3 cannot tell that cluster from one that has removed and forgotten it."""
        cluster = self.begin()
        cluster.stop()
        cluster.addresses['n4'], cluster.data['n4'] = free_address(), self.new_folder()
        everybody, cluster.addresses = cluster.addresses, {'n4': cluster.addresses['n4']}
        cluster.start('n4', flags='--new')
        cluster.runs('other')
        cluster.addresses = everybody
        cluster.start('n3')
        for reason in 'n4 runs, but ignores n3', 'n4 belongs to cluster':
            refusal = cluster.run('tenure member recover n3 --lost=n1,n2', ['n3'], status=64)
            self.assertIn(reason, refusal)
            self.assertRegex(cluster.obey(refusal, 'tenure status'), 'leader +n4')
            cluster.stop('n4')
            cluster.start('n4')  # its list now has n3
            cluster.says('leader +n4', ['n4'])
        cluster.run('tenure member recover n3 --lost=n1,n2,n4', ['n3'])

    def begin_with_choice(self):
        """n2 is recovered, and has the outcome `new`. n1 and n3 are back, and have `late`."""
        cluster = self.begin_with_lagging_survivor()
        cluster.recover_alone()
        self.assert_lock_lost()
        cluster.runs('new')
        for name in 'n1', 'n3':
            cluster.start(name)
            cluster.says('was recovered', [name])
        cluster.stop('n1', 'n3')
        cluster.start('n1', 'n3')
        # They send this client on to n2. A leader of their own would grant the held lock after one TTL.
        cluster.run('tenure lock counter --wait=12s -- true', ['n1', 'n3'], status=75)
        for name in 'n1', 'n3':
            self.assertRegex(cluster.says(f'recovered without what {name} still holds', [name]), 'leader +none')
        return cluster, cluster.obey(cluster.says('n1 runs with data that the recovery lacks'), 'tenure status')

    def test_operator_keeps_the_recovered_cluster(self):
        cluster, _ = self.begin_with_choice()
        cluster.move_aside('n1', 'n3')
        cluster.start('n1', 'n3')
        cluster.await_whole()
        self.assert_nothing_lost()
        cluster.replays('new')
        cluster.runs('late')

    def test_operator_keeps_the_old_data(self):
        cluster, advice = self.begin_with_choice()
        self.assertIn('data moved aside', cluster.run('tenure member recover n1', status=64))
        cluster.move_aside('n2')
        cluster.start('n2')
        cluster.obey(advice, 'tenure member recover')
        self.assert_lock_lost()
        cluster.await_whole()
        cluster.replays('late')
        cluster.runs('new')

    def test_new_start_waits_for_the_holder_and_fails_a_list_that_spans_it(self):
        cluster = self.begin(Cluster(self, 1))
        for _ in range(5):  # A page has 1,000 keys, and is larger than a pipe.
            cluster.run("sh -c 'seq 200 | xargs -P 8 -I @ tenure once $$-@ -- true'")
        listing = cluster.spawn(f'tenure inspect keys --json --timeout={PATIENCE}s', stderr=subprocess.PIPE)
        self.assertTrue(select.select([listing.stdout], [], [], PATIENCE)[0])
        cluster.move_aside()
        cluster.start()
        self.assert_lock_lost()
        cluster.runs('paid')
        complaint = listing.communicate(timeout=PATIENCE)[1]
        self.assertEqual(listing.returncode, 69, complaint)
        self.assertIn('may be incomplete', complaint)

    def test_damaged_member_changes_nothing_and_gets_the_state_again(self):
        cluster = self.begin()
        cluster.stop('n3')
        file = cluster.data['n3'] / 'tenure.db-wal'
        damaged = file.read_bytes().replace(b'paid', b'owed')
        file.write_bytes(damaged)
        self.assertRegex(cluster.is_refused('n3', 69), r'tenure\.db.*aside')
        self.assertTrue(file.read_bytes() == damaged)
        cluster.move_aside('n3')
        cluster.start('n3')
        cluster.await_whole()
        self.assert_nothing_lost()

    def test_wrong_directories_cost_no_data(self):
        other = Cluster(self).form()
        other.stop()
        cluster = self.begin()
        right = dict(cluster.data)
        cluster.stop('n1')
        cluster.data['n1'] = other.data['n1']
        cluster.is_refused('n1', 78)
        self.assert_nothing_lost()
        cluster.stop()
        cluster.data['n2'] = other.data['n2']
        cluster.start('n1', 'n2')
        cluster.is_refused('n3', 78)
        cluster.stop()
        self.assert_outage_ends_lease()
        cluster.data = right
        cluster.start()
        self.next_holder()
        cluster.replays('paid')

    def test_old_volumes_join_from_new_addresses(self):
        cluster = self.begin()
        cluster.run('tenure member transfer n2')  # so no other member has newer data
        cluster.stop('n1', 'n3')
        cluster.recover_alone()
        self.assert_lock_lost()
        recovered = cluster.status('n2')['cluster']
        for name in ('n1', 'n3'):
            cluster.addresses[name] = free_address()
            cluster.start(name)
            cluster.says(f'cluster +{recovered}', [name])
        cluster.await_whole()
        self.assert_nothing_lost()

    def test_old_leader_names_a_recovered_cluster_that_has_removed_it(self):
        cluster = self.begin()
        cluster.run('tenure member transfer n1')
        cluster.stop('n1', 'n3')
        cluster.recover_alone()
        for name in ('n1', 'n3'):
            cluster.run(f'tenure member remove {name}')
        recovered = cluster.status('n2')['cluster']
        cluster.stop('n2')
        cluster.start('n1', 'n3')
        cluster.run('tenure member transfer n1')
        cluster.start('n2')
        # By the second line, n1 has forgotten what n2 said at its start.
        processes.until(lambda: cluster.log('n2').count('ignores a sender: "n1"') > 1, lambda: cluster.log('n2'))
        cluster.says(f'{recovered}, of n2, was recovered', ['n1'])

    def test_members_in_memory_get_their_directories_back_in_turn(self):
        cluster, directories = self.begin(), {}
        for name in cluster.addresses:
            cluster.stop(name)
            directories[name] = cluster.data.pop(name)
            cluster.start(name)
            cluster.await_whole()
        cluster.runs('late')
        for name, directory in directories.items():
            cluster.data[name] = directory
            cluster.move_aside(name)
            cluster.start(name)
            cluster.await_whole()
        self.assert_nothing_lost()
        cluster.stop()
        cluster.start()
        cluster.replays('late')

    def test_floor_raises_the_tokens_of_a_running_cluster_and_of_a_new_one(self):
        cluster = self.begin()
        floor = self.counter.fence = 2 * self.holder.token  # from a cluster whose clock was far ahead
        for _ in range(2):  # The flag may stay.
            cluster.stop('n3')
            cluster.start('n3', flags=f'--revision-floor={floor}')
            processes.until(lambda: cluster.status()['revision'] > floor, lambda: 'a higher revision')
            cluster.await_whole()
            self.assert_nothing_lost()
        cluster.move_aside()
        cluster.start(flags=f'--revision-floor={self.counter.fence}')
        self.assert_lock_lost()
        cluster.runs('paid')


if __name__ == '__main__':
    main()
