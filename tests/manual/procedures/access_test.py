"""Who gets in without a secret, how the secret changes, and what openssl.cnf decides, on real members.

    access_test.py PROGRAMS [TEST...]

The tests of other users need root.
"""
import os
import pwd
import re
import secrets
import shutil
import socket
import subprocess
import unittest

from harness import PATIENCE, PROGRAMS, Cluster, Holder, Procedures, free_address, main, processes

as_root = unittest.skipUnless(os.geteuid() == 0 or 'CI' in os.environ, 'it needs root')
NO_SHA256 = 'openssl_conf = a\n[a]\nalg_section = b\n[b]\ndefault_properties = fips=yes\n'
ONLY_P384 = 'openssl_conf = a\n[a]\nssl_conf = b\n[b]\nsystem_default = c\n[c]\nGroups = P-384\n'


class LocalUsers(Procedures):
    def setUp(self):
        super().setUp()
        self.folder.chmod(0o777)
        self.tenure = shutil.copy(PROGRAMS / 'tenure', self.folder)
        self.http = free_address()

    def as_nobody(self, cluster, command):
        process = cluster.spawn(command, user='nobody')
        return process.communicate(timeout=PATIENCE)[0]

    def status_of(self, cluster, path):
        return self.as_nobody(cluster, f'curl -s --noproxy * -o /dev/null -w %{{http_code}} {self.http}{path}')

    @as_root
    def test_another_user_gets_only_probes_and_metrics(self):
        for transport in 'grpc', 'http2':
            cluster = Cluster(self, 1).form(f'--http={self.http} --transport={transport}')
            refusal = self.as_nobody(cluster, f'{self.tenure} inspect locks')
            self.assertRegex(refusal, f'add the user {pwd.getpwnam("nobody").pw_uid} .*--local-users')
            self.assertEqual([self.status_of(cluster, path) for path in ('/livez', '/readyz', '/api/status')],
                             ['200', '200', '403'])
            self.assertNotEqual(self.status_of(cluster, '/metrics'), '403')
            cluster.run(f'curl -fs --noproxy * --interface lo {self.http}/api/status')
            cluster.stop()

    @as_root
    def test_setting_admits_another_user(self):
        number = pwd.getpwnam('nobody').pw_uid
        for flag in '--local-users=daemon,nobody', f'--local-users={number}', '--require-tls=false':
            cluster = Cluster(self, 1).form(f'--http={self.http} {flag}')
            self.assertRegex(self.as_nobody(cluster, f'{self.tenure} status'), 'leader +n1')
            self.assertEqual(self.status_of(cluster, '/api/status'), '200')
            cluster.stop()

    @as_root
    def test_member_of_another_user_admits_that_user_and_root_but_is_not_admitted_as_a_peer(self):
        cluster = Cluster(self, 2)
        cluster.data = {}
        cluster.start('n1')
        other = cluster.spawn(f'{self.tenure} serve {cluster.settings("n2")}', user='nobody')
        cluster.says('as n2 sees it', ['n2'])
        own = self.as_nobody(cluster, f'{self.tenure} status --endpoints={cluster.endpoints("n2")}')
        self.assertIn('as n2 sees it', own)
        processes.until(lambda: 'refuses a member' in cluster.log('n1'), lambda: cluster.log('n1'))
        other.kill()

    @as_root
    def test_member_in_a_user_namespace_does_not_take_all_outsiders_for_one_user(self):
        cluster = Cluster(self, 1)
        cluster.data = {}
        for inside, said in (0, "outside the member's user namespace"), (65534, 'admits every user of this machine'):
            with open(cluster.logs / 'n1', 'w') as log:
                member = cluster.spawn(f'unshare --map-user={inside} {self.tenure} serve {cluster.settings("n1")}',
                                       user='daemon', stdout=log)
            processes.until(lambda: said in self.as_nobody(cluster, f'{self.tenure} status') + cluster.log('n1'),
                            lambda: cluster.log('n1'))
            processes.kill(member)

    def test_unknown_user_is_refused_at_the_start(self):
        cluster = Cluster(self, 1)
        for flag in '', '--show-config':
            said = cluster.run(f'tenure serve {cluster.settings("n1")} --local-users=no-such-user {flag}', status=64)
            self.assertIn("no user 'no-such-user'", said)


class Variables(Procedures):
    def test_member_does_not_start_in_memory_beside_a_misspelt_variable_for_its_data(self):
        cluster = Cluster(self, 1)
        cluster.client_variables = {'TENURE_DATA_DIR': 'data'}
        cluster.start()  # --data gives the setting
        cluster.stop()
        cluster.data = {}
        self.assertIn('rename it to TENURE_DATA,', cluster.is_refused('n1', 64))
        cluster.client_variables = {'TENURE_CONFIG_FILE': 'tenure.conf'}
        self.assertIn('rename it to TENURE_CONFIG,', cluster.is_refused('n1', 64))


class WithSecret(Procedures):
    def setUp(self):
        super().setUp()
        self.old, self.new = secrets.token_hex(32), secrets.token_hex(32)
        self.write('secret', self.old)

    def write(self, name, *lines):
        (self.folder / 'next').write_text('\n'.join(lines))
        (self.folder / 'next').rename(self.folder / name)

    def members(self, size):
        cluster = Cluster(self, size)
        cluster.client_variables = {'TENURE_SECRET_FILE': 'secret'}
        return cluster

    def test_status_counts_the_connection_of_a_stale_client_until_that_gets_the_file(self):
        cluster = self.members(3).form()
        self.assertNotIn('secrets', cluster.run('tenure status'))
        self.write('stale', self.old)
        cluster.client_variables['TENURE_SECRET_FILE'] = 'stale'
        holder = Holder(cluster)
        cluster.client_variables['TENURE_SECRET_FILE'] = 'secret'

        def await_counts(counts):
            def found():
                said = cluster.attempt('tenure status', ['n2'])[1]
                return sorted(map(int, re.findall(r'has 2 secrets, and (\d+) connection', said)))
            processes.until(lambda: counts(found()), lambda: str(found()))
        self.write('secret', self.old, self.new)
        await_counts(lambda each: each == [0, 0, 0])
        self.write('secret', self.new, self.old)
        await_counts(lambda each: each == [0, 0, 1])
        self.write('stale', self.new, self.old)
        await_counts(lambda each: each == [0, 0, 0])
        self.write('secret', self.new)
        cluster.says(r'(?s)^(?!.*secrets).*leader +n')
        self.assertEqual(holder.release(), 0)
        self.assertNotIn('shares no line', ''.join(map(cluster.log, cluster.members)))

    def test_member_warns_of_a_file_that_shares_no_line_with_the_earlier_one(self):
        cluster = self.members(1).form()
        self.write('secret', self.new)
        processes.until(lambda: 'shares no line' in cluster.log('n1'), lambda: cluster.log('n1'))

    def test_certificate_has_the_listed_host_which_grpc_looks_for(self):
        for host, name in ('127.0.0.1', 'IP Address:127.0.0.1'), ('localhost', 'DNS:localhost'):
            cluster = self.members(1)
            with socket.create_server(('127.0.0.1', 0)) as server:
                address = cluster.addresses['n1'] = f'{host}:{server.getsockname()[1]}'
            cluster.form()
            shown = subprocess.run(f'openssl s_client -connect {address} -alpn h2 | openssl x509 -noout -text',
                                   shell=True, input='', capture_output=True, text=True).stdout
            self.assertIn(f'DNS:n1.tenure, {name}', shown)

    def test_key_exchange_follows_openssl_cnf(self):
        cluster = self.members(1)
        (self.folder / 'openssl.cnf').write_text(ONLY_P384)
        cluster.client_variables['OPENSSL_CONF'] = 'openssl.cnf'
        cluster.form('--transport=http2')

        def agrees_on(group):
            command = ['openssl', 's_client', '-connect', cluster.endpoints(), '-alpn', 'h2', '-groups', group]
            return 'Temp Key' in subprocess.run(command, input='', capture_output=True, text=True).stdout
        self.assertEqual([agrees_on(group) for group in ('P-384', 'X25519')], [True, False])
        cluster.stop()
        cluster.start(flags='--transport=grpc')
        self.assertIn('needs the group P-256', cluster.run('tenure status --timeout=1s', status=69))


class WithoutSha256(Procedures):
    def test_each_subcommand_says_what_to_do(self):
        cluster = Cluster(self, 1)
        (self.folder / 'openssl.cnf').write_text(NO_SHA256)
        cluster.client_variables = {'OPENSSL_CONF': 'openssl.cnf'}
        for words in (f'serve {cluster.settings("n1")}', 'once k -- true',
                      f'lock a --endpoints=etcd://{cluster.endpoints()} -- true'):
            self.assertIn('OPENSSL_CONF', cluster.run(f'tenure {words}', status=64))
        cluster.run('tenure --help')


main()
