"""Made the archives in this folder, each with the programs of its release. Never replace one.

Usage: make.py COMMIT PROGRAMS. The directory PROGRAMS has that release's `tenure`, and its example `replica`.
../released_data_test.py opens all of the archives.

An archive has the data directories of three voters under dns://, which were killed together while a lock was held. They
had received the earlier part of their state from their predecessors in a rolling update.
"""
import itertools
import json
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
TESTS = HERE.parents[2]
sys.path[1:1] = [str(TESTS / 'network'), str(TESTS / 'support')]
import namespaces  # noqa: E402
import pods  # noqa: E402

FIRST_POD_NUMBER = 1000  # leaves the lower addresses to the pods that a test adds


def store(platform, commands):
    platform.run('bash', '-ec', f'tenure=tenure; . "$0"; {commands}', TESTS / 'process/releases/store.sh')


def write_archive(platform, commit):
    platform.variables['TENURE_DATA'] = 'data'
    platform.first_start(3)
    store(platform, 'store_outcome paid "paid 42" 0; store_values; store_reservations')
    platform.roll()
    voters = platform.settle()
    store(platform, 'store_outcome declined declined 3')
    holder = platform.spawn(['tenure', 'lock', 'held', '--ttl=3s', '--',
                             'sh', '-c', 'echo $TENURE_FENCING_TOKEN; exec sleep infinity'], stdout=subprocess.PIPE)
    facts = {'token': int(holder.stdout.readline()), 'cluster': platform.status()['cluster'],
             'voters': {pod.name: pod.number for pod in voters}}
    platform.delete(voters)
    (platform.folder / 'facts.json').write_text(json.dumps(facts))
    subprocess.run(['tar', '--owner=0', '--group=0', '-cJf', HERE / f'{commit}.tar.xz', 'facts.json',
                    *(f'{pod.name}.data' for pod in voters)], cwd=platform.folder, check=True)


namespaces.enter()
network = pods.Network()
network.numbers = itertools.count(FIRST_POD_NUMBER)
with pods.Platform(network, Path(sys.argv[2])) as platform:
    write_archive(platform, sys.argv[1])
