"""Follows "Roll back" of docs/operate/deploying.md. The `tenure serve` of a release stands for the old build.

    TENURE_RELEASED=PROGRAM rollback_test.py PROGRAMS [TEST...]     PROGRAM is `tenure` of the last release
"""
import os
import re
import subprocess

from harness import PROGRAMS, main, processes
from network import enter_namespaces
from service import SECRET, Deployments, Service


def machine_version_of(program):
    return int(re.search(r'machine version (\d+)', subprocess.check_output([program, '--version'], text=True))[1])


RELEASED = os.path.abspath(os.environ['TENURE_RELEASED'])
OLD_BUILD = f'{RELEASED} serve --spin=0'
OLD_VERSION = machine_version_of(RELEASED)
HOLD = OLD_VERSION if OLD_VERSION < machine_version_of(PROGRAMS / 'tenure') else None


class RollbackTest(Deployments):
    def setUp(self):
        super().setUp()
        self.service = self.begin(Service(self, TENURE_MACHINE_VERSION_HOLD=HOLD))
        self.service.start_client()  # it runs the job while the old build runs the members

    def deploy(self, program, *names):
        self.service.program = program
        self.service.deploy_in_turn(*names)

    def test_old_build_returns_to_a_new_cluster_and_to_an_upgraded_one(self):
        for program in (OLD_BUILD, 'replica', OLD_BUILD):
            self.deploy(program)
            self.assert_nothing_lost()
            self.assertEqual(self.service.status()['machine_version'], OLD_VERSION)

    def test_old_build_restores_a_backup_of_the_new_one(self):
        self.service.run('tenure backup new.backup')
        self.service.program = OLD_BUILD
        self.service.restore('new.backup', RELEASED)
        self.assert_lock_lost()
        self.assert_one_leader_and_all_keys()

    def test_empty_member_with_a_lower_hold_joins_under_a_leader_of_the_old_build(self):
        service = self.service
        self.deploy(OLD_BUILD, 'n1', 'n2')
        service.run('tenure member transfer n1')
        service.move_aside('n3')
        service.program, service.variables['TENURE_MACHINE_VERSION_HOLD'] = 'replica', OLD_VERSION - 1
        service.start('n3')
        service.await_probe('n3')
        service.await_whole()
        service.run('tenure member transfer n3')
        self.assertEqual(service.status('n3')['machine_version'], OLD_VERSION)
        self.assert_nothing_lost()


class SecretRolloutTest(Deployments):
    """Follows the steps of docs/operate/security.md from plain text to a secret, and then changes the secret."""

    def test_cluster_in_memory_keeps_its_id_its_keys_and_a_lock(self):
        service = Service(self, TENURE_SECRET_FILE=None)
        service.own_paths, service.variables['TENURE_DATA'] = lambda name: {}, None
        self.roll_out(service)

    def test_cluster_with_disks_does_too(self):
        self.roll_out(Service(self, TENURE_SECRET_FILE=None))

    def roll_out(self, service):
        service.program, service.variables['TENURE_REQUIRE_TLS'] = OLD_BUILD, 'false'
        self.begin(service)
        cluster_id = service.status()['cluster']

        service.program = 'replica'
        service.variables['TENURE_SECRET_FILE'] = SECRET
        service.deploy_in_turn()
        service.run('tenure lock counter --try -- true', status=75)  # the holder in plain text has kept its lock
        self.assertEqual(self.holder.release(), 0)
        service.client_variables = {'TENURE_SECRET_FILE': SECRET}
        self.next_holder()
        service.variables['TENURE_REQUIRE_TLS'] = None
        service.deploy_in_turn()
        self.assertNotIn('plain text', service.run('tenure status'))

        for count, step in enumerate(('secret_add_new', 'secret_swap_lines', 'secret_delete_old'), start=1):
            self.run_block(step)
            processes.until(lambda: all(service.log(name).count('uses a new secret_file') >= count
                                        for name in service.addresses), lambda: f'each member to read {step}')
            self.store_outcome()
        service.await_whole()
        self.assertEqual(service.status()['cluster'], cluster_id)
        self.assert_nothing_lost()


if __name__ == '__main__':
    enter_namespaces()
    main()
