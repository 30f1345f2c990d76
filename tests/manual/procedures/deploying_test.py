"""Deploys a service in each way of docs/operate/deploying.md. rollback_test.py has the way back to a release.

    deploying_test.py PROGRAMS [TEST...]
"""
import json
import os
import shlex
import shutil
import signal
import time

from harness import PATIENCE, ROOT, main, processes
from manual import block
from network import enter_namespaces
from proxy import Proxy
from service import PORT, SECRET, SERVE, VARIABLES, Deployments, Service, ServiceWithCertificates

AWAITS_ORDER = 'no member has data.*`tenure init'
ADDRESS_TAKEN = 'leads to another process'
COMPOSE = ROOT / 'build/tools/compose/bin/docker-compose'


class DeployingTest(Deployments):
    def start_and_hang(self, service, names, cause):
        begin = time.monotonic()
        service.start(*names)
        for name in names:
            service.logs_line(name, cause)
        print(f'the logs said "{cause}" after {time.monotonic() - begin:.1f} s')

    def test_first_deployment(self):
        self.cluster = service = Service(self)
        service.client_variables = {}
        service.publish()
        self.start_and_hang(service, service.addresses, AWAITS_ORDER)
        output = service.run(shlex.join(['sh', '-ec', block('deploy_init_cluster') + 'tenure status']))
        self.assertIn('The cluster grants locks.', output)
        self.assertNotIn('plain text', output)
        self.await_job()
        self.assertNotEqual(service.attempt('tenure status')[0], 0, 'a client without the secret was served')

    def test_certificates_work_in_place_of_the_secret(self):
        service = self.begin(ServiceWithCertificates(self))
        self.assertNotIn('plain text', service.run('tenure status'))
        service.deploy_in_turn()
        self.assert_nothing_lost()
        service.client_variables = {}
        self.assertNotEqual(service.attempt('tenure status')[0], 0, 'a client without TLS was served')

    def test_member_without_a_secret_does_not_start(self):
        service = Service(self, TENURE_SECRET_FILE=None)
        service.publish()
        self.assertIn('openssl rand -hex 32', service.is_refused('n1', status=1))

    def test_secret_changes_without_a_restart(self):
        service = Service(self)
        service.secrets = {name: f'{name}.secret' for name in service.addresses}
        for own in service.secrets.values():
            shutil.copy(self.folder / SECRET, self.folder / own)
        self.begin(service)
        probe = 'tenure status --secret-file=probe.secret'

        def distribute(lines, status):
            """A client with these lines gets the status from each member that has read the new file."""
            (self.folder / 'probe.secret').write_text(''.join(f'{line}\n' for line in lines))
            for name, own in service.secrets.items():
                shutil.copy(self.folder / SECRET, self.folder / own)
                processes.until(lambda: service.attempt(probe, [name])[0] == status,
                                lambda: f'the new file of {name}:\n{service.log(name)}')
                self.store_outcome()
        (self.folder / SECRET).write_text((self.folder / SECRET).read_text().strip())  # as some editors save it
        self.run_block('secret_add_new')
        old, new = (self.folder / SECRET).read_text().split()
        distribute([new, old], status=0)
        self.run_block('secret_swap_lines')
        distribute([new], status=0)
        self.run_block('secret_delete_old')
        distribute([old, new], status=64)
        self.assertEqual((self.folder / SECRET).read_text().split(), [new])
        service.await_whole()
        self.assert_nothing_lost()
        (self.folder / 'probe.secret').write_text(old)
        self.assertIn('different secrets', service.run(probe, status=64))

    def test_in_turn(self):
        self.begin(Service(self)).deploy_in_turn()
        self.assert_nothing_lost()

    def test_in_turn_with_new_addresses_and_caches_that_lag(self):
        service = self.begin(Service(self))
        for name, leader, third in (('n3', 'n2', 'n1'), ('n2', 'n1', 'n3'), ('n1', 'n3', 'n2')):
            service.run(f'tenure member transfer {leader}')
            service.stop(name, how=signal.SIGTERM)
            self.network.cached[service.hosts[third]] = {name: service.hosts[name]}
            service.hosts[name] = self.network.new_host()
            service.addresses[name] = f'{service.hosts[name]}:{PORT}'
            service.publish(name)
            service.start(name)
            missing = f'its link with {third}'
            for asked in leader, name:
                processes.until(lambda: missing in service.status(asked)['message'], lambda: service.log(name))
            service.assert_fails_probe(name)
            service.run('tenure status --may-stop-one', [leader], status=75)
            self.store_outcome()
            self.network.cached.clear()
            service.await_probe(name)
        service.await_whole()
        self.assert_nothing_lost()

    def test_all_at_once(self):
        service = self.begin(Service(self))
        service.stop(how=signal.SIGTERM)
        self.assert_outage_ends_lease()
        service.start()
        self.next_holder()
        self.assert_one_leader_and_all_keys()

    def test_surge_copy_names_its_predecessor_and_joins_when_that_stops(self):
        old, new = self.begin(Service(self)), Service(self)
        old.run('tenure member transfer n1')
        for name in ('n3', 'n1'):
            new.publish(name)
            self.start_and_hang(new, [name], f'another process has the name {name}.*stop each old copy')
            new.assert_fails_probe(name)
            self.store_outcome()
            old.stop(name, how=signal.SIGTERM)
            new.logs_line(name, '^ready$')
            old.addresses[name] = new.addresses[name]
            old.await_whole()
        self.assert_nothing_lost()

    def test_surge_copy_names_its_predecessor_that_keeps_the_dns_name(self):
        self.begin(Service(self))
        new = Service(self, TENURE_LISTEN=f':{PORT}')
        self.start_and_hang(new, ['n1'], 'another process.*stop each old copy')
        new.assert_fails_probe('n1')
        self.assert_nothing_lost()

    def test_green_set_waits_while_the_blue_one_serves(self):
        blue, green = self.begin(Service(self)), Service(self)
        green.publish()
        self.start_and_hang(green, green.addresses, AWAITS_ORDER)
        for name in blue.addresses:
            blue.logs_line(name, ADDRESS_TAKEN)
            green.assert_fails_probe(name)
        self.assert_nothing_lost()
        green.stop(how=signal.SIGTERM)
        blue.publish()
        blue.logs_line('n1', 'no other process answers')
        self.assert_nothing_lost()

    def test_green_set_that_needs_no_order_is_a_second_cluster_and_the_blue_one_warns(self):
        blue = self.begin(Service(self, TENURE_FORM_ON_ORDER='false'))
        green = Service(self, TENURE_FORM_ON_ORDER='false')
        green.publish()
        green.start()
        green.runs('paid')
        processes.until(self.rounds_of_rivals, lambda: 'two leaders')
        for name in blue.addresses:
            blue.logs_line(name, ADDRESS_TAKEN)

    def test_copies_without_their_volumes_wait_until_those_return(self):
        service = self.begin(Service(self))
        volumes = service.move_aside()
        self.start_and_hang(service, service.addresses, AWAITS_ORDER)
        self.assert_outage_ends_lease()
        service.stop()
        service.data = volumes
        service.start()
        self.next_holder()
        self.assert_one_leader_and_all_keys()

    def test_copies_start_in_order_and_their_cluster_waits_for_earlier_holders(self):
        service = self.begin(Service(self))
        service.move_aside()
        service.variables['TENURE_TTL_MAX'] = '10m'
        for name in ('n1', 'n2'):
            service.start(name)
            service.await_probe(name)
        service.start('n3')
        service.says(AWAITS_ORDER)
        service.run('tenure init --form')
        service.says('grants nothing')
        self.assert_outage_ends_lease()
        service.run('tenure init')
        self.next_holder()

    def test_order_is_harmless_while_the_cluster_serves(self):
        service = self.begin(Service(self))
        cluster = service.status()['cluster']
        self.assertIn('Nothing has changed', service.run('tenure init --form'))
        service.move_aside('n3')
        service.start('n3')
        service.run('tenure init --form', ['n3'])
        self.assertEqual(service.status('n3')['cluster'], cluster)
        self.assert_nothing_lost()

    def test_order_is_refused_with_a_pinned_cluster_and_beside_a_predecessor(self):
        blue, green = self.begin(Service(self)), Service(self)
        green.publish('n3')
        self.start_and_hang(green, ['n3'], 'another process has the name')
        self.assertIn('another process', green.run('tenure init --form', ['n3'], status=64))
        green.stop('n3')
        green.publish()
        self.start_and_hang(green, green.addresses, AWAITS_ORDER)
        green.run(f'tenure init --form --cluster-id={blue.status()["cluster"]}', status=64)
        green.says(AWAITS_ORDER)

    def test_copy_with_data_does_not_become_a_client_by_a_stale_dns_name(self):
        self.cluster = service = Service(self, TENURE_ID_FROM_ADDRESS='true')
        service.host_names['n3'] = 'd25e88'
        service.form().stop('n3')
        self.network.names['n3'] = self.network.new_own_ip()
        self.assertIn('has the data of the member n3', service.is_refused('n3', status=1))

    def test_empty_copy_fails_its_probe_until_late_dns_gives_it_a_member(self):
        old, new = self.begin(Service(self)), Service(self, TENURE_ID_FROM_ADDRESS='true')
        old.stop('n3')
        new.host_names['n3'] = 'd25e88'
        self.start_and_hang(new, ['n3'], 'DNS may still give its name to this host')
        self.assertNotIn('ready', new.log('n3').splitlines())
        new.publish('n3')
        new.logs_line('n3', '^ready$')
        old.addresses['n3'] = new.addresses['n3']
        old.await_whole()
        self.assert_nothing_lost()

    def test_order_needs_the_role_operate_and_is_audited(self):
        service = Service(self, TENURE_SECRET_FILE=None, TENURE_TLS_CA='ca.pem', TENURE_PERMISSIONS='rules')
        service.run(f'{ROOT}/examples/certificates.sh . --host={service.hosts["n1"]} n1 n2 n3 '
                    '--client=shop --client=ops')
        (self.folder / 'rules').write_text('certificate shop.tenure.internal use *\n'
                                           'certificate ops.tenure.internal operate *\n')
        service.publish()
        for name in service.addresses:
            service.program = f'{SERVE} --tls-cert={name}.pem --tls-key={name}.key --audit-log={name}.audit'
            service.start(name)
        shop, ops = (f'--tls-ca=ca.pem --tls-cert={who}.pem --tls-key={who}.key' for who in ('shop', 'ops'))
        self.assertIn('needs the role operate', service.run(f'tenure init --form {shop}', ['n1'], status=64))
        service.says(AWAITS_ORDER, ['n1'], f'tenure status {shop}')
        self.assertIn('have a cluster now', service.run(f'tenure init --form {ops}', ['n1']))
        service.says(r'"init".*ops\.tenure\.internal.*form', command='cat n1.audit')

    def assert_held_until_lifted(self, service):
        service.await_whole()
        self.assert_lock_lost()
        self.assert_one_leader_and_all_keys()
        status = service.status()
        self.assertNotRegex(status['message'], 'version|upgrade')
        self.assertEqual((status['machine_version'], status['machine_version_hold']), (5, 5))
        service.variables['TENURE_MACHINE_VERSION_HOLD'] = 6
        service.deploy_in_turn()
        service.says('"machine_version": ?6', command='tenure status --json')
        self.assert_nothing_lost()

    def test_recovered_cluster_needs_no_order_and_keeps_the_hold(self):
        service = self.begin(Service(self, TENURE_MACHINE_VERSION_HOLD=5))
        service.move_aside('n1', 'n3')
        service.recover_alone()
        service.start('n1', 'n3')
        self.assert_held_until_lifted(service)

    def test_restored_cluster_needs_no_order_and_keeps_the_hold(self):
        service = self.begin(Service(self, TENURE_MACHINE_VERSION_HOLD=5))
        service.run('tenure backup held.backup')
        service.restore('held.backup')
        self.assert_held_until_lifted(service)

    def test_member_behind_a_proxy_gets_no_warning_whether_or_not_it_reaches_itself(self):
        service = Service(self, TENURE_LISTEN=f':{PORT}')
        service.program = SERVE  # a replica's client would count among the member's own connections
        proxies = []
        for name, hairpin in zip(service.addresses, ('forward', 'close', 'ignore')):
            self.network.names[name] = ip = self.network.new_own_ip()
            proxies.append(self.enterContext(Proxy((ip, PORT), (service.hosts[name], PORT), hairpin)))
        service.start()
        service.run('tenure init --form')
        processes.until(lambda: all(proxy.own_connections >= 3 for proxy in proxies), lambda: 'two finished checks')
        service.await_whole()
        for name in service.addresses:
            self.assertNotIn(ADDRESS_TAKEN, service.log(name) + service.status(name)['message'])

    def test_copies_with_random_host_names_take_the_names_of_their_addresses(self):
        service = Service(self, TENURE_ID_FROM_ADDRESS='true')
        service.host_names = {'n1': '7f3a90', 'n2': '04be1c', 'n3': 'd25e88'}
        self.begin(service)
        service.start_client()
        service.logs_line('client', 'is a client')
        service.logs_line('client', '^ready$')
        service.deploy_in_turn()
        self.assert_nothing_lost()

    def test_host_with_two_listed_addresses_does_not_start(self):
        service = Service(self, TENURE_ID_FROM_ADDRESS='true')
        service.publish()
        self.network.names['n2'] = service.hosts['n1']
        self.assertIn('both n1 and n2', service.is_refused('n1', status=1))
        service.program = SERVE
        self.assertIn('both n1 and n2', service.is_refused('n1', status=64))
        self.assertIn('no address in', service.is_refused('n2', status=69))

    def test_compose_file_is_valid_and_its_services_run(self):
        if not COMPOSE.exists() and 'CI' not in os.environ:
            self.skipTest('`tests/setup.sh tools` installs docker-compose')
        self.cluster = service = Service(self)
        file = ROOT / 'examples/compose/compose.yaml'
        containers = json.loads(service.run(f'{COMPOSE} --file={file} config --format=json'))['services']
        service.add_host('more')
        service.publish()
        for name, container in containers.items():
            service.variables, service.program = container['environment'], shlex.join(container['command'])
            self.assertCountEqual(map('='.join, service.variables.items()), VARIABLES)
            service.host_names[name] = container.get('hostname', '7f3a90')
            service.start(name)
            secret, = container['secrets']
            self.assertEqual(secret['target'], service.variables['TENURE_SECRET_FILE'])
        service.run(service.inside('n1', f'tenure init --timeout={PATIENCE}s'))
        service.logs_line('more', 'is a client')
        service.await_whole()
        for name in service.addresses:
            volume, = containers[name]['volumes']
            self.assertEqual((volume['source'], volume['target'] + '/data'), (name, service.variables['TENURE_DATA']))
            service.await_probe(name)
            service.run(service.inside(name, shlex.join(containers[name]['healthcheck']['test'][1:])))
        service.stop('n2')
        service.run(service.inside('n2', shlex.join(containers['n2']['healthcheck']['test'][1:])), status=69)
        self.assert_one_leader_and_all_keys()


if __name__ == '__main__':
    enter_namespaces()
    main()
