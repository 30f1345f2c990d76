"""Outages in which the network drops all packets, with real members (docs/use/sessions.md, Time to stop).

    outage_test.py DIRECTORY_OF_PROGRAMS [TEST...]

Each member and this process, which is the client, have a network namespace of their own. A further one is their router.
"""
import contextlib
import os
import secrets
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

import namespaces
import processes
import tenure

PROGRAMS = Path(sys.argv[1]).resolve()
MEMBERS = {1: 'grpc', 2: 'http2', 3: 'grpc'}
CLIENT = 4
# They share each outage, and elect their leaders independently. More TLS handshakes would saturate two slow cores.
CLUSTERS = 2
REMAINING_AT_RENEWAL_S = 9.8 - 10 / 3


def shell(command, inside=()):
    subprocess.run([*inside, 'sh', '-ec', command], check=True)


class OutageTest(unittest.TestCase):
    def setUp(self):
        secret = Path(self.enterContext(tempfile.TemporaryDirectory())) / 'secret'
        secret.write_text(secrets.token_hex(32))
        self.router = self.new_namespace()
        hosts = {number: self.new_namespace() for number in MEMBERS}
        for number, host in {**hosts, CLIENT: os.getpid()}.items():
            shell(f'ip link add to{number} type veth peer name own netns {host}; '
                  f'ip address add 10.1.{number}.1/24 dev to{number}; ip link set to{number} up',
                  self.inside(self.router))
            shell(f'ip link set lo up; ip address add 10.1.{number}.2/24 dev own; ip link set own up; '
                  f'ip route add default via 10.1.{number}.1', self.inside(host))
        self.addCleanup(shell, 'ip link delete own')
        self.forward(True)
        self.uris = []
        for port in range(7400, 7400 + CLUSTERS):
            addresses = {number: f'10.1.{number}.2:{port}' for number in MEMBERS}
            cluster = ','.join(f'n{number}={address}' for number, address in addresses.items())
            for number, transport in MEMBERS.items():
                self.start([*self.inside(hosts[number]), PROGRAMS / 'tenure', 'serve', f'--id=n{number}', '--new',
                            f'--cluster={cluster}', f'--secret-file={secret}', f'--transport={transport}', '--spin=0'],
                           stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            self.uris.append(f'tenure://{",".join(addresses.values())}?secret_file={secret}')

    def start(self, command, **options):
        process = processes.start(command, **options)
        self.addCleanup(processes.kill, process)
        return process

    def new_namespace(self):
        """Returns the id of a process that keeps it."""
        keeper = self.start(['unshare', '--net', 'sh', '-c', 'echo; exec cat'], stdin=subprocess.PIPE,
                            stdout=subprocess.PIPE)
        self.addCleanup(keeper.stdin.close)
        keeper.stdout.readline()
        return keeper.pid

    @staticmethod
    def inside(process):
        return ['nsenter', f'--target={process}', '--net']

    def forward(self, is_on):
        shell(f'echo {int(is_on)} >/proc/sys/net/ipv4/ip_forward', self.inside(self.router))

    @contextlib.contextmanager
    def sessions(self):
        """A coordinator of each cluster. Their sessions will renew at about the same time."""
        with contextlib.ExitStack() as stack:
            coordinators = [stack.enter_context(tenure.open(uri)) for uri in self.uris]
            processes.until(lambda: all(each.readiness().can_grant for each in coordinators), lambda: 'ready clusters')
            yield coordinators

    def cut_before_a_renewal(self, guards, seconds):
        """Returns when each guard has been renewed after the outage, or is lost."""
        time.sleep(min(each.remaining() for each in guards) - REMAINING_AT_RENEWAL_S - 0.03)  # sleep: the worst moment
        self.forward(False)
        time.sleep(seconds)  # sleep: the outage
        self.forward(True)
        processes.until(lambda: all(each.remaining() > REMAINING_AT_RENEWAL_S or not each.valid for each in guards),
                        lambda: 'renewals')

    def terms_stopped_by(self, seconds):
        terms = []
        with self.sessions() as coordinators:
            for each in coordinators:
                each.elector('scheduler', on_start=terms.append, on_error=lambda error: None)
            processes.until(lambda: len(terms) == CLUSTERS, lambda: 'leaders')
            first = terms.copy()
            self.cut_before_a_renewal(first, seconds)
            return sum(each.stop.wait(0) for each in first)

    def test_terms_outlast_an_outage_of_2500_ms(self):
        self.assertEqual([self.terms_stopped_by(seconds) for seconds in (2.1, 2.3, 2.5)], [0, 0, 0])

    def test_locks_outlast_an_outage_of_5_s(self):
        for seconds in 4.1, 5:
            with self.sessions() as coordinators:
                guards = [each.lock('printer').acquire() for each in coordinators]
                self.cut_before_a_renewal(guards, seconds)
                self.assertEqual([each.valid for each in guards], [True] * CLUSTERS, seconds)


if __name__ == '__main__':
    namespaces.enter()
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
