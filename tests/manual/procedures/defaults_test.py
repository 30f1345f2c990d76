"""The defaults of `form-on-order` and `require-tls`, on real members in a network namespace of their own.

    defaults_test.py PROGRAMS [TEST...]
"""
import itertools
import json
import secrets
import subprocess
import tempfile
import urllib.error
import urllib.request

from harness import PATIENCE, ROOT, Cluster, Procedures, main
from network import Network, enter_namespaces

AWAITS_ORDER = 'wait for an order.*`tenure init`.*mount their volumes.*`tenure init --form`'
SECRET = '--secret-file=secret'
CERTIFICATE = '--tls-cert=certs/n1.pem --tls-key=certs/n1.key --tls-ca=certs/ca.pem'
OUTSIDE = 'outside'  # stands for an address beyond loopback
_ports = itertools.count(7400)

# The listed host, further flags, and whether empty members wait for an order. Each row runs with and without a disk.
ORDERS = [
    ('127.0.0.1', '', False),
    ('127.0.0.2', '', False),
    ('localhost', '', False),
    ('127.0.0.1', '--listen=0.0.0.0:{port}', False),
    ('127.0.0.1', '--form-on-order', True),
    ('alias-of-loopback', '', True),
    (OUTSIDE, '', True),
    (OUTSIDE, '--new', False),
    (OUTSIDE, '--new --form-on-order', True),
    (OUTSIDE, '--form-on-order=false', False),
]
# The listed host, further flags, and whether a client in plain text is served. A text is why the member does not start.
PLAIN_TEXT = [
    ('127.0.0.1', '', True),
    ('alias-of-loopback', '', 'umask 077'),
    (OUTSIDE, '--listen=127.0.0.1:{port}', 'whose list has the address'),
    ('127.0.0.1', SECRET, False),
    ('127.0.0.1', CERTIFICATE, False),
    ('127.0.0.1', '--require-tls', 'TLS is required'),
    ('127.0.0.1', '--listen=0.0.0.0:{port}', 'openssl rand -hex 32'),
    ('127.0.0.1', '--listen=:{port}', 'openssl rand -hex 32'),
    (OUTSIDE, '', 'openssl rand -hex 32'),
    (OUTSIDE, '--require-tls', 'TLS is required'),
    (OUTSIDE, '--require-tls=false', True),
    (OUTSIDE, SECRET, False),
    (OUTSIDE, f'{SECRET} --require-tls', False),
    (OUTSIDE, f'{SECRET} --require-tls=false', True),
    (OUTSIDE, CERTIFICATE, False),
    (OUTSIDE, f'{CERTIFICATE} --require-tls=false', True),
    (OUTSIDE, f'{CERTIFICATE} --permissions=rules', False),
    (OUTSIDE, f'{CERTIFICATE} --permissions=rules --require-tls=false', 'permissions need require_tls'),
    (OUTSIDE, f'{SECRET} --permissions=rules', 'permissions do not work with secret_file'),
    (OUTSIDE, f'{SECRET} --tls-ca=certs/ca.pem', 'give either the secret or those files'),
]
# The member's flags, and the HTTP status of /livez, /metrics and the page in plain text: from outside, on loopback, and
# on loopback with a foreign Host.
PAGES = [
    ('', (200, 200, 403), (200, 200, 200), (200, 200, 403)),
    (SECRET, (200, 200, 403), (200, 200, 200), (200, 200, 403)),
    (f'{SECRET} --require-tls', (200, 200, 403), (200, 200, 200), (200, 200, 403)),
    ('--require-tls=false', (200, 200, 200), (200, 200, 200), (200, 200, 200)),
    (CERTIFICATE, (400, 400, 400), (400, 400, 400), (400, 400, 400)),
    (f'{CERTIFICATE} --require-tls=false', (200, 200, 200), (200, 200, 200), (200, 200, 200)),
]


def http_get(url, **headers):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(urllib.request.Request(url, headers=headers), timeout=PATIENCE) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as error:
        with error:
            return error.code, error.read().decode()


class DefaultsTest(Procedures):
    @classmethod
    def setUpClass(cls):
        network = Network(cls.enterClassContext(tempfile.TemporaryDirectory()))
        network.names.update({'localhost': '127.0.0.1', 'alias-of-loopback': '127.0.0.1'})
        cls.outside = network.new_own_ip()

    def setUp(self):
        super().setUp()
        self.secret = secrets.token_hex(32)
        (self.folder / 'secret').write_text(self.secret)
        (self.folder / 'rules').write_text('certificate admin use *')
        subprocess.run([ROOT / 'examples/certificates.sh', 'certs', 'n1'], cwd=self.folder, check=True,
                       stdout=subprocess.DEVNULL)

    def members(self, host, size=1, disk=False):
        cluster = Cluster(self, size)
        host = self.outside if host == OUTSIDE else host
        cluster.addresses = {name: f'{host}:{next(_ports)}' for name in cluster.addresses}
        cluster.port = cluster.addresses['n1'].split(':')[1]
        if not disk:
            cluster.data = {}
        return cluster

    def with_secret(self, host, size=1, disk=False):
        cluster = self.members(host, size, disk)
        cluster.client_variables = {'TENURE_SECRET_FILE': 'secret'}  # members get them too
        return cluster

    def test_who_waits_for_an_order(self):
        for (host, flags, waits), disk in itertools.product(ORDERS, (False, True)):
            with self.subTest(host=host, flags=flags, disk=disk):
                cluster = self.with_secret(host, disk=disk)
                cluster.start(flags='--election-timeout=30ms ' + flags.format(port=cluster.port))
                cluster.says(AWAITS_ORDER if waits else r'leader +n1')
                self.assertIn('The cluster grants locks.', cluster.run('tenure init'))
                cluster.stop()

    def test_who_accepts_plain_text(self):
        for host, flags, expected in PLAIN_TEXT:
            with self.subTest(host=host, flags=flags):
                cluster = self.members(host)
                flags = '--new ' + flags.format(port=cluster.port)
                refused = isinstance(expected, str)
                shown = cluster.run(f'tenure serve {cluster.settings("n1")} {flags} --show-config', status=64 * refused)
                cluster.start(flags=flags, wait=not refused)
                if refused:
                    self.assertEqual(cluster.members['n1'].wait(PATIENCE), 64)
                    self.assertIn(expected, cluster.log('n1'))
                    self.assertIn(expected, shown)
                else:
                    cluster.run('tenure status', status=0 if expected else 64)
                    cluster.stop()
                self.assertNotIn(self.secret, shown + cluster.log('n1'))

    def test_show_config_comments_both_settings_out_unless_they_are_set(self):
        cluster = self.with_secret(OUTSIDE)
        command = f'tenure serve {cluster.settings("n1")} --show-config'
        for name in 'form-on-order', 'require-tls':
            self.assertIn(f'\n# {name} is not set\n', cluster.run(command))
            self.assertIn(f'\n{name} = false ', cluster.run(f'{command} --{name}=false'))

    def test_who_reads_the_page(self):
        for flags, *expected in PAGES:
            with self.subTest(flags=flags):
                cluster, port = self.members('127.0.0.1'), next(_ports)
                cluster.start(flags=f'--new --http=:{port} {flags}')
                ways = (self.outside, {}), ('127.0.0.1', {}), ('127.0.0.1', {'Host': 'attacker.test'})
                found = [tuple(http_get(f'http://{host}:{port}{path}', **headers)[0]
                               for path in ('/livez', '/metrics', '/api/status')) for host, headers in ways]
                self.assertEqual(found, expected)
                cluster.stop()

    def test_readiness_names_no_member_beyond_loopback(self):
        cluster, port = self.with_secret(OUTSIDE, size=3), next(_ports)
        cluster.start('n1', flags=f'--http=:{port}')
        self.assertIn('n2', http_get(f'http://127.0.0.1:{port}/readyz')[1])
        self.assertEqual(http_get(f'http://{self.outside}:{port}/readyz'), (503, 'not ready: no leader is known\n'))

    def test_members_in_memory_need_an_order_only_after_a_full_stop(self):
        cluster = self.with_secret(OUTSIDE, size=3)
        cluster.start()
        cluster.run('tenure init')
        cluster.runs('paid')
        cluster.await_whole()
        cluster.stop('n1')
        cluster.start('n1')
        cluster.await_whole()
        cluster.replays('paid')
        cluster.stop()
        cluster.start()
        cluster.says(AWAITS_ORDER)
        self.assertRegex(cluster.run('tenure lock a --wait=2s -- true', status=69), AWAITS_ORDER)
        cluster.run('tenure init --form')
        status = json.loads(cluster.says(r'"leader": ?"n', command='tenure status --json'))
        self.assertGreater(status['held_back_seconds'], 0)

    def test_init_gives_the_order_through_a_member_that_needs_none_itself(self):
        cluster = self.with_secret(OUTSIDE, size=2)
        cluster.start('n1', flags='--new')
        cluster.start('n2')
        cluster.run('tenure init', at=['n1'])

    def test_init_gives_no_order_to_members_that_only_join(self):
        cluster = self.with_secret(OUTSIDE)
        cluster.start(flags='--existing-cluster')
        self.assertIn('forms no new cluster', cluster.run('tenure init --timeout=1s', status=69))


if __name__ == '__main__':
    enter_namespaces()
    main()
