"""Follows docs/operate/storage.md on real members.

    backup_test.py PROGRAMS [TEST...]
"""
import signal

from harness import PATIENCE, Cluster, Procedures, main


class BackupTest(Procedures):
    def begin_with_backup(self):
        """monday.backup lacks the outcome `late`."""
        cluster = self.begin()
        cluster.run('tenure backup monday.backup')
        cluster.runs('late')
        return cluster

    def test_restore_ends_sessions_and_has_the_outcomes_of_the_backup(self):
        cluster = self.begin_with_backup()
        cluster.run('tenure restore --check monday.backup')
        cluster.run("sh -c 'head -c -1 monday.backup | tenure restore --check -'", status=65)
        self.assert_nothing_lost()
        cluster.run('tenure forget key paid')
        earlier = cluster.status()['cluster']
        cluster.restore('monday.backup')
        self.assert_lock_lost()
        cluster.await_whole()
        cluster.replays('paid')
        cluster.runs('late')
        cluster.run('tenure backup monday.backup')
        cluster.run(f'tenure restore --check monday.backup.{earlier}')
        self.assertRegex(cluster.run('tenure status'), 'data +since the cluster began empty.*\ndata +restored from')

    def test_restore_is_undone_with_the_old_directories_at_new_addresses(self):
        cluster, hidden = self.begin_with_backup(), Cluster(self)
        hidden.data = cluster.restore('monday.backup')
        self.assert_lock_lost()
        cluster.runs('new')
        hidden.start('n1')
        hidden.says('n2 cannot be reached', ['n1'])  # n1 has met its peer's namesake at the earlier address
        hidden.start('n2')
        hidden.start('n3')
        hidden.await_whole()
        hidden.run(f'tenure backup old.backup --timeout={PATIENCE}s')
        hidden.stop()
        self.assert_nothing_lost()
        cluster.restore('old.backup')
        self.assert_lock_lost()
        cluster.replays('late')
        cluster.runs('new')

    def test_restore_with_a_floor_waits_for_the_old_cluster_and_refuses_its_members(self):
        cluster = self.begin_with_backup()
        floor = 2 * self.holder.token
        cluster.move_aside('n1')
        cluster.run(f'tenure restore monday.backup {cluster.settings("n1")} --revision-floor={floor}')
        cluster.start('n1')
        cluster.says('To use the backup', ['n1'])
        cluster.replays('late')
        self.assert_nothing_lost()
        self.counter.increment(floor)
        cluster.stop('n3')
        cluster.move_aside('n2')
        cluster.start('n2')
        self.assert_lock_lost()
        cluster.is_refused('n3', 78)
        self.assert_nothing_lost()
        cluster.runs('late')

    def test_one_of_three_restored_members_is_kept_and_a_pinned_client_needs_the_new_id(self):
        cluster = self.begin_with_backup()
        old = cluster.status()['cluster']
        cluster.move_aside()
        for name in cluster.addresses:
            cluster.run(f'tenure restore monday.backup {cluster.settings(name)}')
        cluster.start()
        cluster.says('moved aside', ['n1'])
        cluster.move_aside('n2', 'n3')
        cluster.start('n2', 'n3')
        self.assert_lock_lost()
        cluster.replays('paid')
        self.assertIn(old, cluster.attempt(f'tenure lock a --wait=2s --cluster-id={old} -- true')[1])
        cluster.run(f'tenure lock a --cluster-id={cluster.status()["cluster"]} -- true')

    def test_members_in_memory_are_restored_through_one_directory(self):
        cluster = self.begin_with_backup()
        cluster.stop()
        cluster.data = {'n1': self.new_folder()}
        cluster.run(f'tenure restore monday.backup {cluster.settings("n1")}')
        self.assert_outage_ends_lease()
        cluster.ttl_max = '10m'
        cluster.start()
        cluster.says('data +restored from a backup', ['n1'])
        cluster.obey(cluster.says('grants nothing', ['n1']), 'tenure init', ['n1'])
        self.next_holder()
        cluster.await_whole()
        cluster.stop('n1', how=signal.SIGTERM)
        cluster.data = {}
        cluster.start('n1')
        cluster.await_whole()
        self.assert_nothing_lost()


if __name__ == '__main__':
    main()
