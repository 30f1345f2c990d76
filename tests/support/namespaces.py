"""Lets a script change networks and mounts without any effect on its host."""
import os
import shutil
import subprocess
import sys

_SKIPPED = 77


def enter() -> None:
    """Runs this script again, as root in namespaces of its own. Returns only there."""
    if 'TENURE_IN_NAMESPACE' in os.environ:
        return
    unshare = ['unshare', '--map-root-user', '--net', '--mount']
    if not shutil.which('ip') or subprocess.run([*unshare, 'true']).returncode:
        print('skipped: this needs iproute2, and namespaces for the network and for mounts')
        sys.exit(1 if 'CI' in os.environ else _SKIPPED)
    os.execvpe('unshare', [*unshare, sys.executable, '-B', *sys.argv], {**os.environ, 'TENURE_IN_NAMESPACE': '1'})
