"""Three `tenure serve` processes on loopback, with TLS and rules, and their clients."""
import hashlib
import json
import os
import random
import ssl
import subprocess
import urllib.parse
import urllib.request

import processes

CERTIFICATES = os.path.join(os.path.dirname(__file__), '../../examples/certificates.sh')
NAMES = ['n1', 'n2', 'n3']
# The bearer tokens of a client that may do everything, and of one that may only see names under orders/.
ADMIN = 'a' * 32
ORDERS_VIEWER = 'b' * 32
# Those of viewers who may only see the group `orders`, and the groups under team-a/.
GROUP_VIEWER, TEAM_VIEWER = 'c' * 32, 'd' * 32


class Cluster:
    def __init__(self, programs, directory):
        self.programs, self.directory = programs, directory
        self.members, self.clients = {}, []
        subprocess.run([CERTIFICATES, directory, *NAMES, '--client=viewer'], check=True, stdout=subprocess.DEVNULL)
        self.ca_file, self.token_file = f'{directory}/ca.pem', f'{directory}/token'
        trust = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=self.ca_file))
        self._opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), trust)
        identified = ssl.create_default_context(cafile=self.ca_file)
        identified.load_cert_chain(f'{directory}/viewer.pem', f'{directory}/viewer.key')
        self._viewer = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                                   urllib.request.HTTPSHandler(context=identified))
        with open(self.token_file, 'w') as file:
            file.write(ADMIN)
        with open(f'{directory}/rules', 'w') as file:
            for token, rule in ((ADMIN, 'use,break,operate *'), (ORDERS_VIEWER, 'observe orders/'),
                                (GROUP_VIEWER, 'observe groups/orders:'), (TEAM_VIEWER, 'observe groups/team-a/')):
                file.write(f'token {hashlib.sha256(token.encode()).hexdigest()} {rule}\n')
            file.write('certificate viewer.tenure.internal observe db/\n')
        for _ in range(10):
            if self._start():
                return
            self.close()
        with open(f'{directory}/log') as log:
            raise AssertionError(f'the members do not start:\n{log.read()}')

    def _start(self):
        """False if a member has ended, as it does if its port is taken."""
        port = random.randrange(10000, 30000)  # below the ports of outgoing connections
        addresses = {name: f'127.0.0.1:{port + i}' for i, name in enumerate(NAMES)}
        http = {name: f'127.0.0.1:{port + 3 + i}' for i, name in enumerate(NAMES)}
        self.endpoints = ','.join(addresses.values())
        self.uri = f'tenure://{self.endpoints}?tls_ca={self.ca_file}&bearer_token_file={self.token_file}'
        self.environment = {**os.environ, 'TENURE_ENDPOINTS': self.endpoints, 'TENURE_TLS_CA': self.ca_file,
                            'TENURE_BEARER_TOKEN_FILE': self.token_file}
        self.pages = {name: f'https://{address}/' for name, address in http.items()}
        with open(f'{self.directory}/log', 'w') as log:
            for name in NAMES:
                self.members[name] = processes.start(
                    [f'{self.programs}/tenure', 'serve', f'--id={name}', '--new', f'--http={http[name]}',
                     '--cluster=' + ','.join(f'{each}={address}' for each, address in addresses.items()),
                     '--require-tls', f'--tls-ca={self.ca_file}', f'--tls-cert={self.directory}/{name}.pem',
                     f'--tls-key={self.directory}/{name}.key',
                     f'--permissions={self.directory}/rules', '--limits=name_bytes=4KiB'], stdout=log, stderr=log)

        def ended():
            return any(member.poll() is not None for member in self.members.values())
        processes.until(lambda: ended() or all(map(self._is_ready, NAMES)), lambda: 'ready members')
        return not ended()

    def _is_ready(self, member):
        try:
            return not self.read('status', member)['not_ready']
        except OSError:
            return False

    def close(self):
        for process in [*self.clients, *self.members.values()]:
            processes.kill(process)

    def get(self, path, member='n1', token=ADMIN):
        """With no token, it shows the certificate of a viewer who may only see names under db/."""
        if token is None:
            return self._viewer.open(self.pages[member] + path, timeout=processes.PATIENCE)
        request = urllib.request.Request(self.pages[member] + path, headers={'Authorization': f'Bearer {token}'})
        return self._opener.open(request, timeout=processes.PATIENCE)

    def read(self, path, member='n1', **parameters):
        with self.get(f'api/{path}?{urllib.parse.urlencode(parameters, quote_via=urllib.parse.quote)}',
                      member) as answer:
            return json.load(answer)

    def leader(self):
        return processes.until(lambda: self.read('status')['leader'], lambda: 'a leader')

    def start_tenure(self, *arguments):
        self.clients.append(processes.start([f'{self.programs}/tenure', *arguments], env=self.environment,
                                            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL))
        return self.clients[-1]

    def tenure(self, *arguments):
        assert self.start_tenure(*arguments).wait(processes.PATIENCE) == 0, arguments

    def ask_for(self, label, names, ttl_seconds=60, partitions=0):
        """Starts a client that waits for these locks. Each name is bytes or a string."""
        client = processes.start(
            [f'{self.programs}/hold_locks', self.endpoints, label, str(ttl_seconds), self.ca_file, self.token_file,
             str(partitions)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.clients.append(client)
        with client.stdin:
            client.stdin.writelines(os.fsencode(name).hex() + '\n' for name in names)
        return client

    def hold(self, label, names, ttl_seconds=60):
        """Like ask_for(), but returns when the client holds the locks."""
        client = self.ask_for(label, names, ttl_seconds)
        assert client.stdout.readline() == 'held\n'
        return client

    def join(self, label, groups, partitions):
        """Starts the only member of these work groups. It gives up each partition whose number ends with 7."""
        client = self.ask_for(label, groups, partitions=partitions)
        assert client.stdout.readline() == 'held\n'
        return client
