"""Hosts on a bridge, with a name server. They exist only in the namespaces of the test's process."""
import itertools
import os
import shutil
import subprocess
import sys
from pathlib import Path

from harness import ROOT

sys.path.insert(0, str(ROOT / 'tests/network'))
from name_server import NameServer  # noqa: E402


def enter_namespaces():
    """Runs this script again in namespaces of its own."""
    if 'TENURE_IN_NAMESPACE' in os.environ:
        return
    unshare = ['unshare', '--map-root-user', '--net', '--mount']
    if not shutil.which('ip') or subprocess.run([*unshare, 'true']).returncode:
        print('skipped: this needs iproute2, and namespaces for the network and for mounts')
        sys.exit(1 if 'CI' in os.environ else 77)
    os.execvpe('unshare', [*unshare, sys.executable, '-B', *sys.argv], {**os.environ, 'TENURE_IN_NAMESPACE': '1'})


def _run(*commands):
    for command in commands:
        subprocess.run(command.split(), check=True)


class Network:
    def __init__(self, folder):
        self._numbers = itertools.count(1)
        # Without an address of its own, the bridge changes it when a port is added.
        _run('ip link set lo up', 'ip link add switch address 02:00:00:00:00:53 up type bridge')
        server = self.new_own_ip()
        name_server = NameServer(server)
        self.names, self.cached = name_server.addresses, name_server.cached
        for name, text in {'resolv.conf': f'nameserver {server}\n', 'nsswitch.conf': 'hosts: dns\n'}.items():
            Path(folder, name).write_text(text)
            _run(f'mount --bind {folder}/{name} /etc/{name}')
        _run('mount -t tmpfs tmpfs /run')  # for `ip netns`

    def new_own_ip(self):
        """Returns an address at which the hosts reach this process."""
        ip = f'192.0.2.{next(self._numbers)}'
        _run(f'ip address add {ip}/24 dev switch')
        return ip

    def new_host(self):
        """Returns its address."""
        number = next(self._numbers)
        ip = f'192.0.2.{number}'
        _run(f'ip netns add {ip}',
             f'ip link add port{number} master switch up type veth peer name eth0 netns {ip}')
        for step in ('link set lo up', 'link set eth0 up', f'address add {ip}/24 dev eth0'):
            _run(f'nsenter --net=/run/netns/{ip} ip {step}')
        return ip

    @staticmethod
    def on_host(ip, host_name, command):
        return f'''nsenter --net=/run/netns/{ip} unshare --uts sh -ec 'hostname $0; exec "$@"' {host_name} {command}'''
