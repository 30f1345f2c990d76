"""Two scripts count under a lock while the leader of three members is killed, with TLS. It writes into /root.

    count_in_python.py BIN     BIN has the program `tenure`
"""
import pathlib
import subprocess
import sys

import processes
from cluster import Cluster

cluster, counter = Cluster(sys.argv[1], '/root/certificates'), pathlib.Path('/root/counter')
counter.write_text('0')
script = f'''
import pathlib, select, sys, tenure
c, counter, own = tenure.open({cluster.uri!r}), pathlib.Path('/root/counter'), 0
while not select.select([sys.stdin], [], [], 0)[0]:
    with c.lock('counter'):
        counter.write_text(str(int(counter.read_text()) + 1))
    own += 1
print(own)'''
scripts = [processes.start([sys.executable, '-c', script], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
           for _ in range(2)]


def count(more):
    goal = int(processes.until(counter.read_text, str)) + more
    processes.until(lambda: int(counter.read_text() or 0) >= goal, lambda: goal)


count(2000)
assert b'tenure_' in cluster.get('metrics').read()
processes.kill(cluster.members[cluster.leader()])
count(2000)
shares = [int(each.communicate()[0]) for each in scripts]
assert all(shares) and sum(shares) == int(counter.read_text()), shares
print('The count is exact:', shares)
