"""A voter under dns:// keeps nothing of the replicas that have come and gone."""
import collections
import os
import re
import sys
import time
from pathlib import Path

from scene import Scene, main, processes

REPLICAS = 1000
BATCH = 10
VOTING_PAIRS = 2  # in each batch
# The state machine keeps the last 1,024 sessions that have ended, and its history.
MEMORY_TOLERANCE_KIB = 3072
QUIET_SECONDS = 10
TCP_SYN_SENT = '02'
DIALS_END_AFTER_SECONDS = 60  # kTellVolunteerFor of src/member/membership/removal.cc

Use = collections.namedtuple('Use', 'memory_kib descriptors dials')


def read_proc(pod, name):
    return Path(f'/proc/{pod.process.pid}/{name}').read_text()


def memory_kib(pod):
    return int(re.findall(r'heap in use: (\d+) bytes', pod.log())[-1]) // 1024


def descriptors(pod):
    """The least of several counts, because a connection of the member to itself lasts only for a moment."""
    counts = []
    for _ in range(5):
        counts.append(len(os.listdir(f'/proc/{pod.process.pid}/fd')))
        time.sleep(0.2)  # sleep: between two counts
    return min(counts)


def connections(pod):
    """How many TCP connections the pod has dialled so far, and how many it has accepted."""
    names, values = (line.split() for line in read_proc(pod, 'net/snmp').splitlines() if line.startswith('Tcp:'))
    return int(values[names.index('ActiveOpens')]), int(values[names.index('PassiveOpens')])


def has_pending_dial(pod):
    sockets = read_proc(pod, 'net/tcp').splitlines() + read_proc(pod, 'net/tcp6').splitlines()
    return any(each.split()[3] == TCP_SYN_SENT for each in sockets)


class LeaksTest(Scene):
    def replace_batch(self):
        """Replaces all replicas but the veteran. Returns those that were stopped as voters."""
        platform = self.platform
        old = [pod for pod in platform.staying() if pod is not self.veteran]
        new = platform.add(BATCH)
        stopped_voters = []
        for _ in range(VOTING_PAIRS):
            voters = platform.await_voters(3)
            self.assertIn(self.veteran, voters)
            leaving = [pod for pod in voters if pod in old]
            platform.terminate(leaving)
            stopped_voters += leaving
        platform.await_ready(new)
        platform.terminate(pod for pod in old if pod not in stopped_voters)
        return stopped_voters

    def is_quiet(self):
        """A member checks its own address now and then. It accepts those connections, and nobody else dials it."""
        dialled_before, accepted_before = connections(self.veteran)
        time.sleep(QUIET_SECONDS)  # sleep: nothing shows that a dial was the last one
        dialled, accepted = connections(self.veteran)
        self.own_dials = dialled - dialled_before
        return self.own_dials == accepted - accepted_before and not has_pending_dial(self.veteran)

    def measure_at_rest(self):
        """Waits until the veteran leads, and dials no other address."""
        platform = self.platform
        platform.settle()
        platform.run('tenure', 'member', 'transfer', self.veteran_id)
        platform.until(self.is_quiet, 'the end of the dials', DIALS_END_AFTER_SECONDS + processes.PATIENCE)
        return Use(memory_kib(self.veteran), descriptors(self.veteran), self.own_dials)

    def test_voter_has_the_same_memory_descriptors_and_dials_after_1000_replicas_as_after_ten(self):
        platform = self.platform
        self.veteran = platform.create()
        self.veteran.start(['env', f'LD_PRELOAD={Path(sys.argv[1]).resolve()}/heap_meter.so', 'replica'])
        platform.await_log([self.veteran], '`tenure init`')
        platform.run('tenure', 'init')
        self.create_state()
        self.veteran_id = platform.status()['leader']
        platform.await_ready(platform.add(BATCH))
        former_voters = self.replace_batch()
        early = self.measure_at_rest()

        for _ in range(REPLICAS // BATCH - 1):
            former_voters += self.replace_batch()
        late = self.measure_at_rest()

        print(f'{len(former_voters)} former voters; after ten: {early}; at the end: {late}')
        self.assert_nothing_lost()
        self.assertGreater(len(former_voters), REPLICAS // 4)
        self.assertEqual(self.veteran.log().count('entered cluster'), 1, 'the veteran was removed in between')
        with self.subTest('descriptors'):
            self.assertEqual(late.descriptors, early.descriptors)
        with self.subTest('dials'):
            self.assertLessEqual(late.dials, early.dials + 1)  # a periodic dial may fall just inside the interval
        with self.subTest('memory'):
            self.assertLessEqual(late.memory_kib, early.memory_kib + MEMORY_TOLERANCE_KIB)


if __name__ == '__main__':
    main()
