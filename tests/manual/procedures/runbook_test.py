"""Follows docs/operate/runbook.md on real members.

    runbook_test.py PROGRAMS [TEST...]
"""
import fcntl
import os
import re
import shutil
import signal
import subprocess
import sys
import time

from harness import PATIENCE, Cluster, Holder, Procedures, free_address, main, processes


class RunbookTest(Procedures):
    def test_members_that_were_down_return_with_all_outcomes(self):
        cluster = self.begin()
        cluster.stop()
        cluster.says('no status from')
        cluster.start('n1')
        cluster.says('a leader needs 2 of 3')
        self.assert_outage_ends_lease()
        cluster.start('n2', 'n3')
        self.next_holder()
        cluster.await_whole()
        cluster.replays('paid')

    def test_one_of_two_members_is_recovered_by_the_command_that_it_names(self):
        cluster = self.begin(Cluster(self, size=2))
        cluster.move_aside('n2')
        cluster.start('n2')
        cluster.obey(cluster.says(r'only 1 of 2 voters kept.*recover n1\)', ['n1']), 'tenure member recover')
        self.assert_lock_lost()
        cluster.replays('paid')

    def test_members_form_their_cluster_once_their_lists_agree(self):
        self.cluster = cluster = Cluster(self)
        cluster.start('n1', 'n2')
        cluster.addresses['n4'] = free_address()
        cluster.start('n3')
        del cluster.addresses['n4']
        cluster.says('another --cluster list')
        cluster.stop('n3')
        cluster.start('n3')
        self.next_holder()
        cluster.runs('paid')

    def test_advised_init_ends_the_wait_of_a_new_cluster(self):
        cluster = self.begin()
        cluster.move_aside()
        self.assert_outage_ends_lease()
        cluster.ttl_max = '10m'
        cluster.start()
        cluster.obey(cluster.says('grants nothing', command='tenure status --ready'), 'tenure init')
        self.next_holder()
        cluster.runs('paid')

    def test_old_directories_return_through_a_backup(self):
        cluster, hidden = self.begin(), Cluster(self)
        hidden.data = cluster.move_aside()
        cluster.start()
        self.assert_lock_lost()
        cluster.says('data +since the cluster began empty')
        cluster.runs('paid')
        cluster.stop()
        hidden.start()
        hidden.run(f'tenure backup old.backup --timeout={PATIENCE}s')
        hidden.stop()
        cluster.restore('old.backup')
        self.assert_lock_lost()
        cluster.replays('paid')

    def test_members_in_memory_get_disks_one_after_another(self):
        cluster = Cluster(self)
        disks, cluster.data = cluster.data, {}
        self.begin(cluster).data = disks
        for name in disks:
            cluster.stop(name, how=signal.SIGTERM)
            cluster.start(name)
            cluster.await_whole()
        self.assert_nothing_lost()
        cluster.stop()
        cluster.start()
        cluster.replays('paid')

    def test_floor_lifts_the_kept_cluster_above_the_other(self):
        cluster, kept = self.begin(), ('n1', 'n3')
        cluster.run(f'tenure member transfer n1 --timeout={PATIENCE}s')
        cluster.send(signal.SIGSTOP, *kept)
        cluster.stop('n2')  # or its news would wait in the open connections
        cluster.start('n2')
        cluster.recover_alone()
        self.assert_lock_lost()
        cluster.runs('other')
        cluster.stop('n2')
        self.assert_outage_ends_lease()
        cluster.send(signal.SIGCONT, *kept)
        refused = Holder(cluster, kept)
        self.assertFalse(self.counter.increment(refused.token))
        cluster.start('n2')
        cluster.says('both may grant', kept)
        advice, other = cluster.says('both may grant', ['n2']), cluster.status('n2')
        self.assertNotEqual(other['cluster'], cluster.status(*kept)['cluster'])
        revision = int(re.search(r'^revision +(\d+)', advice, re.M)[1])
        cluster.move_aside('n2')
        cluster.start('n2', flags=f'--revision-floor={revision}')
        processes.until(lambda: cluster.status()['revision'] > revision, lambda: 'a higher revision')
        self.assertGreater(cluster.status()['term'], other['term'])
        self.assertEqual(refused.release(), 0)
        self.next_holder()
        cluster.await_whole()
        cluster.replays('paid')
        cluster.runs('other')
        self.assertIn('--revision-floor=REVISION', advice)

    def test_endpoints_of_two_clusters_give_a_warning(self):
        cluster, other = self.begin(Cluster(self, 1)), Cluster(self, 1).form()
        both = f'--endpoints={cluster.endpoints()},{other.endpoints()}'
        self.assertIn('list the members of one cluster', cluster.run(f'tenure status {both}'))
        with open(cluster.logs / 'client', 'w') as log:
            cluster.spawn(f'tenure lock another {both} -- tail -f /dev/null', stdout=log)
        processes.until(lambda: 'is skipped' in cluster.log('client'), lambda: "the client's warning")
        self.assert_nothing_lost()

    def test_status_shows_the_outage_although_one_endpoint_has_another_leader(self):
        cluster, other = self.begin(), Cluster(self, 1).form()
        cluster.stop('n2', 'n3')
        cluster.says('a leader needs 2 of 3')
        cluster.run(f'tenure status --ready --endpoints={other.endpoints()},{cluster.endpoints()}', status=69)

    def test_chosen_state_is_passed_on(self):
        """Nothing outside a member can make its state differ, so these members are healthy."""
        cluster = self.begin()
        cluster.run(f'tenure member transfer n2 --timeout={PATIENCE}s')
        cluster.move_aside('n1')
        cluster.start('n1')
        cluster.await_whole()
        self.assert_nothing_lost()
        cluster.move_aside('n1', 'n3')
        cluster.start('n1', 'n3')
        cluster.says('only 1 of 3 voters kept')
        cluster.run('tenure member recover n2')
        self.assert_lock_lost()
        cluster.await_whole()
        cluster.replays('paid')

    def test_advised_replacement_works_at_the_address_of_the_dead_member(self):
        cluster = self.begin()
        cluster.stop('n3')
        advice = cluster.says('n3 does not answer.*gone for good')
        cluster.addresses['n4'], cluster.data['n4'] = cluster.addresses.pop('n3'), self.new_folder()
        cluster.start('n4')
        cluster.obey(advice, 'tenure member add', NAME='n4', ADDRESS=cluster.addresses['n4'])
        cluster.await_whole()
        cluster.stop('n1')
        cluster.says('n1 does not answer.*gone for good')
        self.assert_nothing_lost()

    def test_removed_member_returns_by_the_command_that_it_names(self):
        cluster = self.begin()
        cluster.run('tenure member remove n3')
        cluster.members['n3'].wait(PATIENCE)
        self.assertIn('--wait-if-removed', cluster.log('n3'))
        cluster.start('n3', flags='--wait-if-removed')
        cluster.obey(cluster.says('was removed', ['n3']), 'tenure member add')
        cluster.await_whole()
        self.assert_nothing_lost()

    def test_member_moves_to_a_larger_disk_with_its_files(self):
        cluster = self.begin()
        cluster.data.update(cluster.move_aside('n3'))
        cluster.start('n3')
        cluster.await_whole()
        self.assertIn('resumes as', cluster.log('n3'))
        self.assert_nothing_lost()

    def test_member_starts_only_when_its_write_ahead_log_is_back(self):
        cluster = self.begin(Cluster(self, 1))
        aside = cluster.move_aside()['n1']
        shutil.move(aside / 'tenure.db', cluster.data['n1'])
        self.assertIn('tenure.db-wal is missing', cluster.is_refused('n1', 69))
        self.assert_outage_ends_lease()
        (aside / 'tenure.db-wal').rename(cluster.data['n1'] / 'tenure.db-wal')
        cluster.start()
        self.next_holder()
        cluster.replays('paid')

    def test_sigterm_ends_a_member_that_is_opening_its_data(self):
        cluster = self.begin()
        cluster.stop('n3')
        self.addCleanup(signal.signal, signal.SIGIO, signal.signal(signal.SIGIO, lambda *_: None))
        with open(cluster.data['n3'] / 'tenure.db') as file:
            fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)  # holds up the next open(2)
            cluster.start('n3', wait=False)
            processes.until(lambda: fcntl.fcntl(file, fcntl.F_GETLEASE) != fcntl.F_WRLCK, lambda: 'that open')
            cluster.stop('n3', how=signal.SIGTERM)
        self.assertEqual(cluster.members['n3'].returncode, 0)
        self.assertNotIn('serves on', cluster.log('n3'))
        cluster.start('n3')
        cluster.await_whole()
        self.assert_nothing_lost()

    def test_members_outlast_a_file_that_leaves_no_room_for_a_snapshot(self):
        if 'TENURE_IN_NAMESPACE' not in os.environ:
            self.assertNotIn('CI', os.environ, 'this needs a mount namespace')
            self.skipTest('this needs a mount namespace')
        cluster = Cluster(self)
        for disk in cluster.data.values():
            subprocess.run(['mount', '-t', 'tmpfs', '-o', 'size=256m', 'tmpfs', disk], check=True)
            self.addCleanup(subprocess.run, ['umount', disk], check=True)
        self.begin(cluster, '--limits=response_bytes=1MiB')
        for number in range(39):
            cluster.run(f'tenure once large{number} -- head -c 1000000 /dev/zero')
        cluster.await_whole()

        def status_after_filling():
            """A snapshot that is under way takes room meanwhile, and frees some at its end."""
            for disk in cluster.data.values():
                with open(disk / 'other', 'ab', buffering=0) as file:
                    while shutil.disk_usage(disk).free >= 13 << 20:
                        file.write(bytes(1 << 20))
            return cluster.attempt('tenure status')[1]
        processes.until(lambda: re.search(r"disks have no room(\nn\d's disk is too full.*){3}", status_after_filling()),
                        status_after_filling)
        cluster.run('tenure once new --wait=2s -- true', status=75)
        cluster.run('tenure backup full.backup')
        self.assert_nothing_lost()
        for disk in cluster.data.values():
            (disk / 'other').unlink()
        cluster.says('(?m)^stored$', command='tenure once new -- echo stored')
        self.assertEqual([member.poll() for member in cluster.members.values()], [None] * 3)

    def test_members_whose_files_were_deleted_give_a_backup_and_are_repaired(self):
        cluster = self.begin()
        cluster.data['n1'].rename(self.folder / 'moved')
        cluster.says("n1's data files were deleted or moved")
        (self.folder / 'moved').rename(cluster.data['n1'])
        cluster.says(r'(?s)\A(?!.*deleted or moved).*One member may')
        for folder in cluster.data.values():
            for file in list(folder.iterdir()):
                file.unlink()
        cluster.obey(cluster.says('data files were deleted or moved'), 'tenure backup', FILE='last.backup')
        for name in cluster.addresses:
            cluster.move_aside(name)
            cluster.start(name)
            cluster.await_whole()
        self.assertNotIn('deleted or moved', cluster.run('tenure status'))
        self.assert_nothing_lost()
        cluster.restore('last.backup')
        self.assert_lock_lost()
        cluster.replays('paid')

    def test_two_members_whose_files_were_deleted_are_restored(self):
        cluster = self.begin(Cluster(self, size=2))
        for folder in cluster.data.values():
            for file in list(folder.iterdir()):
                file.unlink()
        cluster.obey(cluster.says('deleted or moved'), 'tenure backup', FILE='last.backup')
        cluster.restore('last.backup')
        self.assert_lock_lost()
        cluster.replays('paid')

    def test_operator_can_act_at_the_session_limit(self):
        cluster = self.begin()
        cluster.runs('wrong')
        cluster.run('tenure limit sessions=1')
        refusal = cluster.run('tenure lock another --try -- true', status=75)
        cluster.run('tenure forget key wrong')
        cluster.run('tenure quota names orders/ --locks=50000')
        self.assertRegex(cluster.run('tenure quota'), 'orders/.*50000')
        cluster.run('tenure break lock counter')
        cluster.obey(refusal, 'tenure limit', N=10)
        self.assertEqual(self.holder.process.wait(PATIENCE), 76)
        self.next_holder()
        cluster.replays('paid')
        cluster.runs('wrong')

    def test_history_shows_the_loss_of_a_holder_that_died(self):
        cluster, dead = self.begin(), self.holder
        dead.process.kill()
        self.next_holder()
        history = cluster.run('tenure history --since=15m')
        self.assertRegex(history, rf'(?s)counter.*:{dead.process.pid}\b.*:{self.holder.process.pid}\b')
        cluster.replays('paid')

    def test_transfer_waits_for_a_member_that_starts_late(self):
        cluster = self.begin()
        cluster.stop('n3')
        cluster.says('n3 does not answer.*gone for good')
        transfer = cluster.spawn(f'tenure member transfer n3 --timeout={PATIENCE}s')
        time.sleep(1)  # sleep: the delay is the fault
        cluster.start('n3')
        output = transfer.communicate(timeout=2 * PATIENCE)[0]
        self.assertEqual((transfer.returncode, cluster.status()['leader']), (0, 'n3'), output)
        self.assert_nothing_lost()


if __name__ == '__main__':
    unshare = ['unshare', '--map-root-user', '--mount']
    if 'TENURE_IN_NAMESPACE' not in os.environ and subprocess.run([*unshare, 'true']).returncode == 0:
        os.execvpe('unshare', [*unshare, sys.executable, '-B', *sys.argv], {**os.environ, 'TENURE_IN_NAMESPACE': '1'})
    main()
