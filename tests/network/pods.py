"""A platform for replicas with random names: pods, their name server, and the operator's commands.

The tests in `volunteers` and bench/deployments use it. Call namespaces.enter() and then make one Network.
"""
import contextlib
import functools
import ipaddress
import itertools
import json
import math
import os
import random
import secrets
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any, TypeVar

import processes
from name_server import NameServer

NAME = 'shop-peers'
PORT = 7400
OUTSIDE_URI = f'tenure://{NAME}:{PORT}'
UNUSED_IP = '10.8.255.254'

_IPV4 = ipaddress.ip_interface('10.8.0.1/16')
_IPV6 = ipaddress.ip_interface('fd00:8::1/64')
_ADDRESSES_IN_A_DATAGRAM = 24
_LOG_LINES_SHOWN = 15

Result = TypeVar('Result')
Variables = Mapping[str, str]
Words = Sequence[str | Path]


def _ip(*commands: str, enter: Sequence[str] = ()) -> None:
    subprocess.run([*enter, 'ip', '-batch', '-'], input='\n'.join(commands), text=True, check=True)


def _mac(number: int) -> str:
    """It follows from the IP address, so that ARP caches stay right when another pod takes that address."""
    return '02:00:00:00:' + number.to_bytes(2, 'big').hex(':')


class Network:
    """A bridge with a name server. This process is the pods' gateway, and has no route to anywhere else."""

    def __init__(self) -> None:
        with tempfile.NamedTemporaryFile('w') as resolver:
            print(f'nameserver {_IPV4.ip}\nnameserver {_IPV6.ip}', file=resolver, flush=True)
            subprocess.run(['mount', '--bind', resolver.name, '/etc/resolv.conf'], check=True)
        _ip('link set lo up',
            f'link add pods address {_mac(0)} type bridge',
            f'address add {_IPV4} dev pods',
            f'address add {_IPV6} dev pods nodad',
            'link set pods up')
        self.numbers = itertools.count(1)
        self._name_servers = [NameServer(str(gateway.ip)) for gateway in (_IPV4, _IPV6)]

    def publish(self, addresses: Callable[[], list[str]]) -> None:
        for server in self._name_servers:
            server.addresses[NAME] = addresses


class Pod:
    """A random host name and an address, in namespaces of their own. Both outlast a restart of the pod's process."""

    process: subprocess.Popen[str]

    def __init__(self, platform: 'Platform', number: int, variables: Variables, name: str | None = None) -> None:
        gateway = _IPV6 if platform.ipv6 else _IPV4
        self.name = name or f'shop-{secrets.token_hex(4)}'
        self.number = number
        self.ip = str(gateway.ip + number)
        self.variables = dict(variables)
        self.is_terminating = False
        self._platform = platform
        self._log = platform.folder / f'{self.name}.log'
        self._log.touch()
        self._earlier_runs = 0  # their characters in the log
        self._sandbox = platform.spawn(['unshare', '--net', '--uts', 'sh', '-c',
                                        f'hostname {self.name}; echo; exec sleep infinity'], stdout=subprocess.PIPE)
        assert self._sandbox.stdout is not None
        with self._sandbox.stdout as has_started:
            has_started.readline()
        self.enter = ['nsenter', '--net', '--uts', f'--target={self._sandbox.pid}']
        _ip(f'link add {self.name} type veth peer name eth0 address {_mac(number)} netns {self._sandbox.pid}',
            f'link set {self.name} master pods up')
        _ip('link set lo up',
            f'address add {self.ip}/{gateway.network.prefixlen} dev eth0 {"nodad" if platform.ipv6 else ""}',
            'link set eth0 up',
            f'route add default via {gateway.ip}', enter=self.enter)

    def __repr__(self) -> str:
        return f'{self.name} at {self.ip}'

    def start(self, words: Words = ('replica',)) -> None:
        variables = dict(self.variables)
        if 'TENURE_DATA' in self._platform.variables:
            variables['TENURE_DATA'] = f'{self.name}.data'  # the pods share one file system
        self._earlier_runs = len(self.log())
        with self._log.open('a') as log:
            self.process = self._platform.spawn([*self.enter, *words], variables, stdout=subprocess.DEVNULL, stderr=log)

    def crash(self) -> None:
        processes.kill(self.process)

    def disconnect(self) -> None:
        """Drops all packets from now on."""
        _ip(f'link set {self.name} down')

    def destroy(self) -> None:
        """The address is silent afterwards."""
        self.crash()
        _ip(f'link delete {self.name}')
        processes.kill(self._sandbox)

    def runs(self) -> bool:
        return self.process.poll() is None

    def log(self) -> str:
        return self._log.read_text()

    def has_logged(self, text: str) -> bool:
        """Since its last start."""
        return text in self.log()[self._earlier_runs:]

    def is_ready(self) -> bool:
        return not self.is_terminating and self.has_logged('\nready\n')


def cached(shown: Callable[[], list[Pod]], seconds: float) -> Callable[[], list[Pod]]:
    """A value for Platform.shown that keeps each answer for some time. The first answer is that of now."""
    answer, expiry = shown(), time.monotonic() + seconds

    def look_up() -> list[Pod]:
        nonlocal answer, expiry
        if time.monotonic() >= expiry:
            answer, expiry = shown(), time.monotonic() + seconds
        return answer
    return look_up


class Platform(contextlib.ExitStack):
    """Runs the pods of one service, as Kubernetes does for a Deployment. All its processes end when it is closed."""

    def __init__(self, network: Network, programs: Path) -> None:
        super().__init__()
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory()))
        (self.folder / 'secret').write_text(secrets.token_hex(32))
        self.variables = {'TENURE_CLUSTER': f'dns://{NAME}:{PORT}'}
        self.ipv6 = False
        self.pods: list[Pod] = []
        self.deleted: list[Pod] = []
        self.shown: Callable[[], list[Pod]] = self.all_pods  # what DNS shows
        self.addresses_in_an_answer = _ADDRESSES_IN_A_DATAGRAM
        self._network = network
        self._environment = {name: os.environ[name] for name in ('LD_LIBRARY_PATH', 'PYTHONPATH') if name in os.environ}
        self._environment['PATH'] = f'{programs.resolve()}:{os.environ["PATH"]}'
        network.publish(self._addresses)

    def spawn(self, words: Words, variables: Variables = {}, **options: Any) -> subprocess.Popen[str]:
        """Starts a process outside the pods, with the service's variables."""
        environment = {**self._environment, **self.variables, 'TENURE_SECRET_FILE': 'secret', **variables}
        options.setdefault('stdin', subprocess.DEVNULL)
        process: subprocess.Popen[str] = processes.start(words, env=environment, cwd=self.folder, text=True, **options)
        self.callback(processes.kill, process)
        return process

    # ---- DNS

    def all_pods(self) -> list[Pod]:
        return list(self.pods)

    def ready_pods(self) -> list[Pod]:
        return [pod for pod in self.all_pods() if pod.is_ready()]

    def _addresses(self) -> list[str]:
        addresses = [pod.ip for pod in self.shown()]
        return random.sample(addresses, min(len(addresses), self.addresses_in_an_answer))

    # ---- Pods

    def create(self, variables: Variables = {}, address_of: Pod | None = None) -> Pod:
        """The caller starts its process."""
        pod = Pod(self, address_of.number if address_of else next(self._network.numbers), variables)
        self.pods.append(pod)
        return pod

    def add(self, count: int, variables: Variables = {}) -> list[Pod]:
        new = [self.create(variables) for _ in range(count)]
        for pod in new:
            pod.start()
        return new

    def staying(self) -> list[Pod]:
        return [pod for pod in self.pods if not pod.is_terminating]

    def terminate(self, pods: Iterable[Pod]) -> None:
        """Sends SIGTERM, and returns at once. Later waits delete each pod whose process has ended."""
        for pod in pods:
            pod.is_terminating = True
            pod.process.terminate()

    def stop(self, pods: Iterable[Pod]) -> None:
        self.terminate(pods)
        self.await_terminations()

    def delete(self, pods: Iterable[Pod]) -> None:
        """Kills their processes together, and takes the pods out of the network and DNS."""
        doomed = list(pods)
        for pod in doomed:
            pod.process.kill()
        for pod in doomed:
            pod.destroy()
            self.pods.remove(pod)
            self.deleted.append(pod)

    # ---- Deployments

    def roll(self) -> None:
        """A rolling update with Kubernetes' defaults: maxSurge and maxUnavailable are 25 %."""
        old, new = self.staying(), list[Pod]()
        wanted = len(old)
        most, fewest_ready = wanted + math.ceil(wanted / 4), wanted - wanted // 4

        def spare() -> int:
            return max(0, sum(pod.is_ready() for pod in old + new) - fewest_ready)

        while old:
            new += self.add(min(most - len(old), wanted) - len(new))
            count = self.until(spare, 'a further ready pod')
            self.terminate(old[:count])
            del old[:count]
        self.add(wanted - len(new))
        self.await_ready(self.staying())
        self.await_terminations()

    def switch_over(self, flips_dns: bool = False) -> None:
        """A blue-green deployment: all old pods get SIGTERM together, once as many new ones are ready."""
        blue = self.staying()
        green = self.add(len(blue))
        self.await_ready(green)
        if flips_dns:
            self.shown = lambda: green
        self.stop(blue)

    # ---- Waits

    def until(self, condition: Callable[[], Result], what: str, patience: float = processes.PATIENCE) -> Result:
        def look() -> Result:
            self.delete(pod for pod in self.pods if pod.is_terminating and not pod.runs())
            return condition()
        result: Result = processes.until(look, lambda: f'{what}\n{self.describe()}', patience)
        return result

    def await_log(self, pods: Iterable[Pod], text: str) -> None:
        for pod in pods:
            self.until(functools.partial(pod.has_logged, text), f'"{text}" from {pod}')

    def await_ready(self, pods: Iterable[Pod]) -> None:
        for pod in pods:
            self.until(pod.is_ready, f'the readiness of {pod}')

    def await_terminations(self) -> None:
        self.until(lambda: self.pods == self.staying(), 'the end of the pods that got SIGTERM')

    def await_voters(self, count: int) -> list[Pod]:
        """Returns them, with the leader first."""
        return self.until(lambda: voters if len(voters := self.voters()) == count else [], f'{count} voters')

    def describe(self) -> str:
        """The status, and the ends of the logs."""
        lines = [self.attempt('tenure', 'status')[1]]
        for pod in self.deleted[-3:] + self.pods:
            lines += [f'== {pod}, exit status {pod.process.poll()}', *pod.log().splitlines()[-_LOG_LINES_SHOWN:]]
        return '\n'.join(lines)

    # ---- The operator

    def attempt(self, *words: str | Path, inside: Pod | None = None) -> tuple[int, str]:
        """Returns the exit status and the output."""
        enter = inside.enter if inside else []
        process = self.spawn([*enter, *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        output = process.communicate(timeout=3 * processes.PATIENCE)[0]
        return process.returncode, output

    def run(self, *words: str | Path, inside: Pod | None = None) -> str:
        """Returns the output of a command that must succeed."""
        status, output = self.attempt(*words, inside=inside)
        if status != 0:
            raise AssertionError(f'{words} ended with {status}: {output}\n{self.describe()}')
        return output

    def status(self) -> Any:
        return json.loads(self.run('tenure', 'status', '--json'))

    def voters(self) -> list[Pod]:
        """With the leader first. Empty unless each member votes, answers, and runs in a pod that stays."""
        status, output = self.attempt('tenure', 'status', '--json')
        members = json.loads(output)['members'] if status == 0 else []
        members.sort(key=lambda each: each['role'] != 'leader')
        hosts = [each['id'].partition('.')[0] for each in members
                 if each['reachable'] and each['role'] in ('leader', 'follower')]
        voters = [pod for host in hosts for pod in self.staying() if pod.name == host]
        return voters if len(voters) == len(members) else []

    def voters_wanted(self) -> int:
        return min(len(self.staying()), int(self.variables.get('TENURE_VOTERS', 3)))

    def settle(self) -> list[Pod]:
        """Waits until no pod terminates, and the cluster has all the voters that it can have. Returns those."""
        self.await_terminations()
        return self.await_voters(self.voters_wanted())

    def first_start(self, count: int, variables: Variables = {}) -> None:
        self.await_log(self.add(count, variables), '`tenure init`')
        self.run('tenure', 'init', inside=self.pods[-1])
        self.await_ready(self.pods)
        self.settle()
