"""Copies of examples/replica.cc with the settings of docs/operate/deploying.md, each on a host of its own."""
import functools
import itertools
import re
import signal
import subprocess
import tempfile
import time
import unittest

from harness import ROOT, Cluster, Procedures, processes
from manual import block  # harness has put its folder on the path
from network import Network

PORT = 7400
SERVE = 'tenure serve --spin=0'
VARIABLES = block('deploy_variables').splitlines()
SECRET = 'tenure.secret'  # in the test's folder
VARIABLES_WITH_CERTIFICATES = '''
TENURE_CLUSTER=n1=n1:7400,n2=n2:7400,n3=n3:7400
TENURE_DATA=/var/lib/tenure/data
TENURE_FORM_ON_ORDER=true
TENURE_MACHINE_VERSION_HOLD=5
TENURE_TRANSPORT=http2
TENURE_TLS_CERT=/etc/shop/member.pem
TENURE_TLS_KEY=/etc/shop/member.key
TENURE_TLS_CA=/etc/shop/ca.pem
TENURE_REQUIRE_TLS=true
'''.split()


class Service(Cluster):
    """One set of copies. They find each other by name, and the test's commands reach them by IP address."""
    manual_variables, init_commands = VARIABLES, ['tenure init']

    def __init__(self, test, **variables):
        """A variable that is None is left out."""
        super().__init__(test)
        self.program = 'replica'
        self.variables = dict(line.split('=', 1) for line in self.manual_variables)
        self.variables.update(TENURE_TTL_MAX='10s', **variables)
        if self.variables.get('TENURE_SECRET_FILE'):
            self.client_variables = {'TENURE_SECRET_FILE': SECRET}
        self.hosts, self.host_names = {}, {}
        self.secrets = {}  # for the copies that have a file of their own
        for name in self.addresses:
            self.add_host(name)
            self.addresses[name] = f'{self.hosts[name]}:{PORT}'

    def add_host(self, name):
        self.hosts[name], self.host_names[name] = self.test.network.new_host(), name
        self.data[name] = self.test.new_folder()

    def publish(self, *names):
        self.test.network.names.update({name: self.hosts[name] for name in names or self.addresses})

    def own_paths(self, name):
        """What stands for the manual's paths on the copy's host."""
        paths = {'TENURE_DATA': self.data[name]}
        if self.variables.get('TENURE_SECRET_FILE'):
            paths['TENURE_SECRET_FILE'] = self.secrets.get(name, SECRET)
        return paths

    def inside(self, name, command):
        """Returns a command that runs this one on the copy's host, with its variables."""
        variables = {**self.variables, **self.own_paths(name)}
        words = [f'-u {key}' for key in ('TENURE_ENDPOINTS', *self.client_variables)]
        words += [f'{key}={value}' for key, value in variables.items() if value is not None]
        return Network.on_host(self.hosts[name], self.host_names[name], f'env {" ".join(words)} {command}')

    def start(self, *names, wait=True):
        for name in names or self.addresses:
            with open(self.logs / name, 'w') as log, open(self.test.journal, 'a') as journal:
                self.members[name] = self.spawn(self.inside(name, self.program), stdout=journal, stderr=log)
        for name in (names or self.addresses) if wait else ():
            self.logs_line(name, 'answers probes' if self.program == 'replica' else 'keeps its data')

    def start_client(self):
        self.add_host('client')
        self.start('client')

    def logs_line(self, name, pattern):
        processes.until(lambda: re.search(pattern, self.log(name), re.M), lambda: f'"{pattern}" in:\n{self.log(name)}')

    def await_probe(self, name):
        processes.until(lambda: self.attempt('tenure status --probe', [name])[0] == 0,
                        lambda: f'the probe of {name}:\n{self.log(name)}')

    def assert_fails_probe(self, name):
        self.run('tenure status --probe', [name], status=69)
        self.test.assertNotIn('ready', self.log(name).splitlines())

    def form(self, flags=''):
        self.publish()
        self.start()
        for command in self.init_commands:
            self.run(command)
        self.await_whole()
        return self

    def deploy_in_turn(self, *names):
        """As a platform, which looks only at the probe."""
        for name in names or self.addresses:
            self.stop(name, how=signal.SIGTERM)
            self.test.assertEqual(self.members[name].returncode, 0, self.log(name))
            self.test.store_outcome()
            self.start(name)
            self.await_probe(name)
        self.await_whole()

    def restore(self, file, program='tenure'):
        self.move_aside()
        self.run(self.inside('n1', f'{program} restore {file}'))
        self.start()


class ServiceWithCertificates(Service):
    """Has certificates in place of a secret, and names each setting of safety although that is the default."""
    manual_variables, init_commands = VARIABLES_WITH_CERTIFICATES, ['tenure init --form', 'tenure init']

    def __init__(self, test, **variables):
        super().__init__(test, **variables)
        hosts = ' '.join(f'--host={name} --host={ip}' for name, ip in self.hosts.items())
        self.run(f'{ROOT}/examples/certificates.sh certs n1 n2 n3 --client=admin {hosts}')
        self.client_variables = self.tls_files('admin')

    @staticmethod
    def tls_files(name):
        return {'TENURE_TLS_CERT': f'certs/{name}.pem', 'TENURE_TLS_KEY': f'certs/{name}.key',
                'TENURE_TLS_CA': 'certs/ca.pem'}

    def own_paths(self, name):
        return {**super().own_paths(name), **self.tls_files(name if name in self.addresses else 'admin')}


@functools.cache
def _network_of_this_process():
    return Network(unittest.enterModuleContext(tempfile.TemporaryDirectory()))


class Deployments(Procedures):
    @classmethod
    def setUpClass(cls):
        cls.network = _network_of_this_process()

    def setUp(self):
        super().setUp()
        self.network.names.clear()
        self.network.cached.clear()
        self.journal = self.folder / 'journal'
        self.run_block('deploy_make_secret')

    def run_block(self, name):
        subprocess.run(['sh', '-ec', block(name)], cwd=self.folder, check=True)

    def store_outcome(self):
        self.cluster.runs(f'order-{len(self.outcomes)}')

    def rounds(self):
        """The begin, end and term of each round of the job, in the order of time."""
        found = re.findall(r'round of term (\d+) from (\d+) to (\d+)\n', self.journal.read_text())
        return sorted((int(begin), int(end), int(term)) for term, begin, end in found)

    def rounds_of_rivals(self):
        return [begin for (_, last_end, last_term), (begin, _, term) in itertools.pairwise(self.rounds())
                if begin < last_end or term < last_term]

    def await_job(self):
        now_us = time.monotonic_ns() // 1000
        processes.until(lambda: any(begin > now_us for begin, _, _ in self.rounds()), lambda: 'a round of the job')

    def assert_one_leader_and_all_keys(self):
        self.await_job()
        self.assertEqual(self.rounds_of_rivals(), [], 'the job had two leaders')
        for key in self.outcomes:
            self.cluster.replays(key)

    def assert_nothing_lost(self):
        super().assert_nothing_lost()
        self.assert_one_leader_and_all_keys()
