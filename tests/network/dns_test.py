"""Real members and clients with TLS, whose name server fails. They run in namespaces of their own.

    dns_test.py DIRECTORY_OF_PROGRAMS [TEST...]
"""
import os
import shlex
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

import name_server

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / 'tests/support'))
import namespaces  # noqa: E402
import processes  # noqa: E402

PROGRAMS = Path(sys.argv[1]).resolve()
TRANSPORTS = {'n1': 'grpc', 'n2': 'http2', 'n3': 'grpc'}
CACHE_SECONDS = 10
TTL_SECONDS = 10


def host(member):
    return f'{member}.tenure.test'


class DnsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        subprocess.run(['ip', 'link', 'set', 'lo', 'up'], check=True)
        # The search list and ndots are those of a pod. A source after `dns` hides its failures from getaddrinfo.
        files = {'resolv.conf': 'nameserver 127.0.0.1\nsearch shop.svc.test svc.test\noptions ndots:5\n',
                 'nsswitch.conf': 'hosts: files dns files\n'}
        for name, text in files.items():
            (cls.folder / name).write_text(text)
            subprocess.run(['mount', '--bind', cls.folder / name, f'/etc/{name}'], check=True)
        # The certificates lack the members' IP addresses.
        subprocess.run([ROOT / 'examples/certificates.sh', cls.folder, '--domain=tenure.test', *TRANSPORTS,
                        '--client=client'], check=True, stdout=subprocess.DEVNULL)
        cls.dns = name_server.NameServer()

    def setUp(self):
        self.data = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.dns.fault = None
        self.members, self.addresses = {}, {}
        for member in TRANSPORTS:
            self.publish(member, f'127.0.2.{member[1]}')
        for member in TRANSPORTS:
            self.start(member)
        self.lead('n1')

    def publish(self, member, address):
        self.addresses[host(member)] = self.dns.addresses[host(member)] = address
        (self.folder / 'hosts').write_text(''.join(f'{ip} {name}\n' for name, ip in self.addresses.items()))

    def spawn(self, command, who='client', needs_dns=True, **options):
        environment = {'PATH': f'{PROGRAMS}:{os.environ["PATH"]}',
                       'TENURE_ENDPOINTS': ','.join(f'{host(member)}:7400' for member in TRANSPORTS),
                       'TENURE_TLS_CA': 'ca.pem', 'TENURE_TLS_CERT': f'{who}.pem', 'TENURE_TLS_KEY': f'{who}.key'}
        words = shlex.split(command)
        if not needs_dns:
            words = ['unshare', '--mount', 'sh', '-c', 'mount --bind hosts /etc/hosts && exec "$@"', 'sh', *words]
        options = {'stdin': subprocess.DEVNULL, 'stdout': subprocess.PIPE, 'stderr': subprocess.STDOUT, **options}
        process = processes.start(words, env=environment, cwd=self.folder, text=True, **options)
        self.addCleanup(processes.kill, process)
        return process

    def start(self, member, needs_dns=True):
        cluster = ','.join(f'{each}={host(each)}:7400' for each in TRANSPORTS)
        self.members[member] = self.spawn(
            f'tenure serve --id={member} --cluster={cluster} --listen={self.addresses[host(member)]}:7400 --new '
            f'--data={self.data / member} --transport={TRANSPORTS[member]} --require-tls --spin=0',
            who=member, needs_dns=needs_dns, stdout=subprocess.DEVNULL)

    def repeat(self, command, until=None):
        """Repeats an operator's command until it succeeds, or until its output has this text."""
        output = ''

        def done():
            nonlocal output
            process = self.spawn(command, needs_dns=False)
            output = process.communicate()[0]
            return until in output if until else process.returncode == 0
        processes.until(done, lambda: f'{command}: {output}')

    def await_all_members(self):
        self.repeat('tenure status --may-stop-one')

    def lead(self, member):
        self.await_all_members()
        self.repeat(f'tenure member transfer {member}')

    def start_holders(self):
        """One on each transport. Their only endpoint is the leader n1."""
        holders = []
        for transport in ('grpc', 'http2'):
            uri = f'tenure://{host("n1")}:7400?transport={transport}'
            holder = self.spawn(f'tenure lock {transport} --endpoints={uri} --ttl={TTL_SECONDS}s -- '
                                "sh -c 'echo holds; exec cat'", stdin=subprocess.PIPE)
            self.addCleanup(holder.stdin.close)
            self.assertEqual(holder.stdout.readline(), 'holds\n')
            holders.append(holder)
        return holders

    def assert_locks_outlast_leader(self, holders, fault):
        time.sleep(CACHE_SECONDS)  # sleep: nothing shows that the cached answers have expired
        self.dns.fault = fault
        processes.kill(self.members['n1'])
        rival = self.spawn(f'tenure lock grpc --wait={TTL_SECONDS + 3}s -- true', needs_dns=False)
        rival.wait()
        outputs = [holder.communicate()[0] for holder in holders]
        self.assertEqual([each.returncode for each in (*holders, rival)], [0, 0, 75], outputs)

    def test_locks_outlast_the_leader_while_the_name_server_fails(self):
        self.assert_locks_outlast_leader(self.start_holders(), name_server.SERVFAIL)

    def test_locks_outlast_the_leader_while_the_name_server_is_silent(self):
        self.assert_locks_outlast_leader(self.start_holders(), name_server.SILENT)

    def test_certificate_is_valid_for_its_name_with_a_final_dot(self):
        for transport in ('grpc', 'http2'):
            uri = f'tenure://{host("n1")}.:7400?transport={transport}'
            client = self.spawn(f'tenure lock job --endpoints={uri} -- true')
            output = client.communicate()[0]
            self.assertEqual(client.returncode, 0, output)

    def test_client_knows_where_the_followers_have_moved_before_the_name_server_fails(self):
        holders = self.start_holders()
        moves = {'n2': '127.0.3.2', 'n3': '127.0.3.3'}
        for member, address in moves.items():
            processes.kill(self.members[member])
            self.publish(member, address)
            self.start(member, needs_dns=False)  # its lookups of its own name would count below
            self.await_all_members()
        self.dns.given.clear()
        processes.until(lambda: all(self.dns.given[address] >= len(holders) for address in moves.values()),
                        lambda: 'the next lookups of the holders')
        self.assert_locks_outlast_leader(holders, name_server.REFUSED)

    def test_leader_reconnects_to_a_follower_without_the_name_server(self):
        for fault in (name_server.SERVFAIL, name_server.SILENT):
            self.dns.fault = fault
            for leader in ('n1', 'n2'):
                self.lead(leader)
                processes.kill(self.members['n3'])
                self.repeat('tenure status', until='n3 does not answer')
                self.start('n3', needs_dns=False)
                self.await_all_members()

    def test_status_tells_a_failed_lookup_from_a_deleted_name_and_the_name_is_followed(self):
        self.dns.fault = name_server.SERVFAIL
        processes.kill(self.members['n3'])
        self.repeat('tenure status', until='at its last known address')
        del self.dns.addresses[host('n3')]
        self.dns.fault = None
        self.repeat('tenure status', until='no address is known')
        self.publish('n3', '127.0.3.3')
        self.start('n3')
        self.await_all_members()


if __name__ == '__main__':
    namespaces.enter()
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
