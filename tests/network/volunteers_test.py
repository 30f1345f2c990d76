"""Replicas with random names under dns://, as the recipes set them up. Each has a network namespace and a host name.

    volunteers_test.py DIRECTORY_OF_PROGRAMS [TEST...]
"""
import itertools
import json
import os
import secrets
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import name_server

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / 'tests/support'))
import processes  # noqa: E402
from manual import block  # noqa: E402

PROGRAMS = Path(sys.argv[1]).resolve()
TOOLS = ROOT / 'build/tools'
NAME = 'shop-peers'
NUMBERS = itertools.count(2)


def ip(commands, *enter):
    subprocess.run([*enter, 'ip', '-batch', '-'], input=commands, text=True, check=True)


class Pod:
    def __init__(self, test, ipv6):
        number = next(NUMBERS)
        self.name = f'shop-{secrets.token_hex(3)}'
        self.ip = f'fd00:8::{number}' if ipv6 else f'10.8.0.{number}'
        self.log = test.folder / f'{self.name}.log'
        self.process = None
        sandbox = test.spawn(['unshare', '--net', '--uts', 'sh', '-c', f'hostname {self.name}; echo; exec sleep 9999'],
                             stdout=subprocess.PIPE)
        sandbox.stdout.readline()
        self.enter = ['nsenter', '--net', '--uts', f'--target={sandbox.pid}']
        ip(f'link add {self.name} type veth peer name eth0 netns {sandbox.pid}\nlink set {self.name} master pods up\n')
        address, gateway = (f'{self.ip}/64 nodad', 'fd00:8::1') if ipv6 else (f'{self.ip}/24', '10.8.0.1')
        ip(f'link set lo up\naddress add {address} dev eth0\nlink set eth0 up\nroute add default via {gateway}\n',
           *self.enter)

    def has_logged(self, text):
        return text in self.log.read_text()


class VolunteersTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        resolver = Path(cls.enterClassContext(tempfile.TemporaryDirectory())) / 'resolv.conf'
        resolver.write_text('nameserver 10.8.0.1\nnameserver fd00:8::1\n')
        subprocess.run(['mount', '--bind', resolver, '/etc/resolv.conf'], check=True)
        ip('link set lo up\nlink add pods address 02:00:00:00:00:01 type bridge\naddress add 10.8.0.1/24 dev pods\n'
           'address add fd00:8::1/64 dev pods nodad\nlink set pods up\n')
        cls.name_servers = [name_server.NameServer(each) for each in ('10.8.0.1', 'fd00:8::1')]

    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / 'secret').write_text(secrets.token_hex(32))
        self.variables = dict(line.split('=') for line in block('volunteer_variables').split())
        self.ipv6 = False
        self.pods = []

    # ---- The platform

    def spawn(self, words, variables={}, **options):
        environment = {**self.variables, 'PATH': f'{PROGRAMS}:{os.environ["PATH"]}', 'TENURE_SECRET_FILE': 'secret'}
        process = processes.start(words, env=environment | variables, cwd=self.folder, stdin=subprocess.DEVNULL,
                                  text=True, **options)
        self.addCleanup(processes.kill, process)
        return process

    def publish(self):
        for server in self.name_servers:
            server.addresses[NAME] = [pod.ip for pod in self.pods]

    def start(self, pod):
        data = {'TENURE_DATA': f'{pod.name}.data'} if 'TENURE_DATA' in self.variables else {}
        with pod.log.open('w') as log:
            pod.process = self.spawn([*pod.enter, 'replica'], data, stdout=subprocess.DEVNULL, stderr=log)

    def add(self, count):
        new = [Pod(self, self.ipv6) for _ in range(count)]
        self.pods += new
        self.publish()
        for pod in new:
            self.start(pod)
        return new

    def remove(self, pods, how=signal.SIGTERM):
        for pod in pods:
            pod.process.send_signal(how)
        statuses = [pod.process.wait(processes.PATIENCE) for pod in pods]
        self.pods = [pod for pod in self.pods if pod not in pods]
        self.publish()
        if how == signal.SIGTERM:
            self.assertEqual(statuses, [0] * len(pods), ''.join(pod.log.read_text() for pod in pods))

    # ---- The operator

    def attempt(self, *words, inside=None):
        process = self.spawn([*(inside.enter if inside else []), *words], stdout=subprocess.PIPE,
                             stderr=subprocess.STDOUT)
        output = process.communicate(timeout=2 * processes.PATIENCE)[0]
        return process.returncode, output

    def run_ok(self, *words, **options):
        status, output = self.attempt(*words, **options)
        self.assertEqual(status, 0, output)
        return output

    def await_log(self, pods, text):
        for pod in pods:
            processes.until(lambda: pod.has_logged(text), lambda: f'"{text}" in:\n{pod.log.read_text()}')

    def await_voters(self, count):
        """Returns them, with the leader first."""
        def voters():
            status, output = self.attempt('tenure', 'status', '--json')
            members = json.loads(output)['members'] if status == 0 else []
            members.sort(key=lambda each: each['role'] != 'leader')
            voting = [each['id'] for each in members if each['reachable'] and each['role'] in ('leader', 'follower')]
            found = [pod for name in voting for pod in self.pods if name.startswith(pod.name)]
            return len(found) == len(members) == count and found
        return processes.until(voters, lambda: f'{count} voters:\n{self.attempt("tenure", "status")[1]}')

    def begin(self, count):
        self.await_log(self.add(count), '`tenure init`')
        self.assertIn('The cluster grants locks.', self.run_ok('tenure', 'init', inside=self.pods[-1]))
        self.await_log(self.pods, '\nready\n')
        self.await_voters(min(count, 3))
        self.pay()
        self.holder = self.spawn(['tenure', 'lock', 'held', '--', 'sh', '-c', 'echo; exec sleep 9999'],
                                 {'TENURE_CLUSTER': f'tenure://{NAME}:7400'}, stdout=subprocess.PIPE)
        self.holder.stdout.readline()

    def pay(self):
        self.run_ok('tenure', 'once', 'payment', '--', 'sh', '-c', 'echo paid >>payments')
        return (self.folder / 'payments').read_text().count('paid')

    def assert_nothing_lost(self):
        self.await_voters(min(len(self.pods), 3))
        self.assertEqual(self.pay(), 1)
        self.assertIsNone(self.holder.poll())
        self.assertNotEqual(self.attempt('tenure', 'lock', 'held', '--wait=0s', '--', 'true')[0], 0)

    def switch_over(self):
        blue = list(self.pods)
        self.await_log(self.add(len(blue)), '\nready\n')
        self.remove(blue)
        self.assert_nothing_lost()

    def tool(self, path):
        if not (TOOLS / path).exists() and 'CI' not in os.environ:
            self.skipTest('`tests/setup.sh tools` installs it')
        return TOOLS / path

    # ---- The tests

    def test_compose_service_scales_and_its_health_check_passes(self):
        compose = self.tool('compose/bin/docker-compose')
        text = self.run_ok(compose, f'--file={ROOT}/examples/compose/scaled.yaml', 'config', '--format=json')
        service = json.loads(text)['services'][NAME]
        self.assertEqual(service['environment'], self.variables)
        self.begin(service['scale'])
        self.await_log(self.add(2), '\nready\n')
        for pod in self.pods:
            self.run_ok(*service['healthcheck']['test'][1:], inside=pod)
        self.switch_over()
        self.remove(self.await_voters(3))
        self.assert_nothing_lost()

    def test_kubernetes_deployment_rolls_and_survives_a_crash_of_all_containers(self):
        kubectl = self.tool('bin/kubectl')
        deployment = json.loads(self.run_ok(kubectl, 'patch', '--local', '--type=merge', '--patch={}', '--output=json',
                                            f'--filename={ROOT}/examples/kubernetes/deployment/deployment.yaml'))
        container, = deployment['spec']['template']['spec']['containers']
        self.variables = {each['name']: each['value'] for each in container['env']}
        self.begin(deployment['spec']['replicas'])
        for old in list(self.pods):
            self.await_log(self.add(1), '\nready\n')
            self.remove([old])
        self.assert_nothing_lost()
        for pod in self.pods:
            processes.kill(pod.process)
        for pod in self.pods:
            self.start(pod)
        self.await_voters(3)
        self.assertEqual(self.pay(), 1)

    def test_ipv6_on_http2(self):
        self.ipv6 = True
        self.variables['TENURE_TRANSPORT'] = 'http2'
        self.begin(3)
        self.switch_over()

    def test_dead_leader_is_replaced_and_a_loss_of_all_voters_needs_the_steps_of_the_log(self):
        self.begin(5)
        self.remove(self.await_voters(3)[:1], signal.SIGKILL)
        self.assert_nothing_lost()

        self.remove(self.await_voters(3), signal.SIGKILL)
        self.await_log(self.pods, 'stop all replicas')
        self.assertIn('tenure init --form', self.attempt('tenure', 'status')[1])
        self.await_log(self.add(1), '`tenure init`')
        status, output = self.attempt('tenure', 'init', '--form', '--timeout=2s')
        self.assertNotEqual(status, 0)
        self.assertIn('stop all replicas', output)

        self.remove(list(self.pods), signal.SIGKILL)
        self.await_log(self.add(3), '`tenure init --form`')
        self.run_ok('tenure', 'init', '--form')
        self.await_voters(3)
        self.assertIn('a new cluster grants nothing', self.run_ok('tenure', 'status'))

    def test_init_gives_no_order_while_an_address_is_silent(self):
        self.await_log(self.add(3), '`tenure init`')
        self.pods[-1].process.send_signal(signal.SIGSTOP)
        status, output = self.attempt('tenure', 'init', '--timeout=2s')
        self.assertNotEqual(status, 0)
        self.assertIn(f'DNS shows {self.pods[-1].ip}', output)
        self.assertFalse(any(pod.has_logged('an operator orders') for pod in self.pods))


if __name__ == '__main__':
    if 'TENURE_IN_NAMESPACE' not in os.environ:
        unshare = ['unshare', '--map-root-user', '--net', '--mount']
        if not shutil.which('ip') or subprocess.run([*unshare, 'true']).returncode:
            print('skipped: this needs iproute2, and namespaces for the network and for mounts')
            sys.exit(77)
        os.execvpe('unshare', [*unshare, sys.executable, '-B', *sys.argv], {**os.environ, 'TENURE_IN_NAMESPACE': '1'})
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
