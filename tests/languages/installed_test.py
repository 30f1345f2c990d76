"""Installs a build, and uses only the installed files from C, C++17, Python and Go.

    installed_test.py BUILD_DIR
"""
import collections
import glob
import itertools
import os
import pathlib
import selectors
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest

import processes
from cluster import Cluster
from manual import block
from processes import PATIENCE

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD = sys.argv.pop(1)
OWN_ABSEIL = ROOT / 'build/tools/abseil'
STRICT = '-Wall -Wextra -Wpedantic -Wconversion -Wshadow -Werror'
# The manual's programs, by the ending of their source file.
PROGRAMS = {
    'c': ['c_take_lock', 'c_poll_signals'],
    'cc': ['cxx17_elect_leader'],
    'py': ['python_take_lock', 'python_elect_leader', 'python_take_share', 'python_run_once',
           'python_typed_outcome', 'python_asyncio_lock', 'python_asyncio_timeout', 'python_test_lost_lock',
           'python_shared_value'],
}


def run(command, **options):
    done = subprocess.run(command, shell=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, **options)
    assert done.returncode == 0, f'{command}\n{done.stdout}'
    return done.stdout


def setUpModule():
    global scratch, python
    scratch = unittest.enterModuleContext(tempfile.TemporaryDirectory())
    os.chdir(scratch)
    for component in 'program', 'c_library', 'c_development':
        run(f'cmake --install "{BUILD}" --prefix prefix --component {component}')
    libraries = os.path.dirname(glob.glob(f'{scratch}/prefix/**/libtenure_c.so', recursive=True)[0])
    del os.environ['PYTHONPATH']
    os.environ.update(LD_LIBRARY_PATH=libraries, PKG_CONFIG_PATH=f'{libraries}/pkgconfig', PYTHONDONTWRITEBYTECODE='1',
                      PATH=f'{scratch}/prefix/bin:{os.environ["PATH"]}')
    # Debian's Python has pip, setuptools and pytest, so no index is needed.
    python = f'{scratch}/venv/bin/python'
    shutil.copytree(ROOT / 'src/python', 'src/python')
    run(f'/usr/bin/python3 -m venv --system-site-packages --without-pip venv && '
        f'{python} -m {block("pip_install_from_tree").strip()} --no-index --no-build-isolation')


class Counter:
    """A store that refuses stale tokens. Each of its clients is a process, which talks on its standard streams."""

    def __init__(self):
        self.count, self.fence = 0, 0
        self.writes, self.refusals = collections.Counter(), collections.Counter()
        self._tokens, self._pending, self._refused = {}, collections.defaultdict(bytes), set()
        self._selector = selectors.DefaultSelector()
        self.on_read = lambda name: None
        self.ending = False

    def add(self, name, process):
        self._selector.register(process.stdout, selectors.EVENT_READ, (name, process))

    def serve_until(self, condition):
        while not condition():
            ready = self._selector.select(PATIENCE)
            assert ready, f'no counter makes progress: {self.writes}'
            for key, _ in ready:
                name, process = key.data
                if not (more := os.read(key.fd, 4096)):
                    assert self.ending and process.wait() == 0, f'{name} has ended with {process.wait()}'
                    self._selector.unregister(process.stdout)
                *lines, self._pending[name] = (self._pending[name] + more).split(b'\n')
                for line in lines:
                    verb, number = line.decode().split()
                    if (answer := getattr(self, f'_{verb}')(name, int(number))) is not None:
                        process.stdin.write(f'{answer}\n'.encode())

    def has_clients(self):
        return bool(self._selector.get_map())

    def _read(self, name, token):
        self._tokens[name], self.fence = token, max(self.fence, token)
        self.on_read(name)
        return 'end' if self.ending else self.count

    def _write(self, name, count):
        if self._tokens[name] < self.fence:
            self.refusals[name] += 1
            self._refused.add(name)
        else:
            self.count = count
            self.writes[name] += 1
        return 0

    def _valid(self, name, valid):
        assert not (valid and name in self._refused), f'{name} is valid beside a later holder'
        self._refused.discard(name)


class Installed(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(f'{scratch}/prefix/bin', self.enterContext(tempfile.TemporaryDirectory()))
        self.addCleanup(self.cluster.close)

    def start(self, command, **options):
        process = processes.start(command, **options)
        self.addCleanup(processes.kill, process)
        return process

    def test_all_languages_count_exactly(self):
        own_libraries = 'CI' in os.environ or (OWN_ABSEIL.exists() and os.path.exists('/usr/include/android/openssl'))
        if not own_libraries:
            print('skipped: C++17 beside its own Abseil and BoringSSL, which `tests/setup.sh ci tools` installs')
        run(f'cmake -S "{ROOT}/tests/languages/counters" -B counters -G Ninja -DOWN_LIBRARIES={own_libraries} '
            f'"-DCMAKE_PREFIX_PATH={scratch}/prefix;{OWN_ABSEIL}" && cmake --build counters')
        counters = ROOT / 'tests/languages/counters'
        commands = {'c': ['counters/count_c'], 'c++17': ['counters/count_cxx17'],
                    'python': [python, counters / 'count.py'], 'shell': [counters / 'count.sh']}
        store, clients = Counter(), {}
        for name, command in commands.items():
            clients[name] = self.start([*command, self.cluster.uri], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                       bufsize=0, env=self.cluster.environment)
            self.addCleanup(clients[name].stdin.close)
            store.add(name, clients[name])

        def let_count(*names):
            before = store.writes.copy()
            store.serve_until(lambda: all(store.writes[name] >= before[name] + 5 for name in names))

        let_count(*clients)
        processes.kill(self.cluster.members[self.cluster.leader()])
        let_count(*clients)
        for paused in 'c', 'c++17', 'python':
            stopped = []

            def pause(name):
                if name == paused and not stopped:
                    clients[name].send_signal(signal.SIGSTOP)
                    stopped.append(os.waitpid(clients[name].pid, os.WUNTRACED))

            store.on_read = pause
            store.serve_until(lambda: stopped)
            let_count(*(name for name in clients if name != paused))
            clients[paused].send_signal(signal.SIGCONT)
            let_count(*clients)
            self.assertGreater(store.refusals[paused], 0)
        store.ending = True
        store.serve_until(lambda: not store.has_clients())
        self.assertEqual(store.count, store.writes.total())

    def test_programs_of_the_manual(self):
        in_c, in_cxx = block('compile_c_and_cxx17').splitlines()
        compilers = {'c': [in_c], 'cc': [in_cxx], 'py': [None]}
        if 'CI' in os.environ or os.path.exists('/usr/include/c++/v1/string'):
            compilers['cc'].append(in_cxx.replace('c++', 'clang++ -stdlib=libc++ -fno-exceptions', 1))
        else:
            print('skipped: libc++ is not installed')
        for ending, names in PROGRAMS.items():
            for name, compiler in itertools.product(names, compilers[ending]):
                with self.subTest(name, compiler=compiler):
                    self.run_program(block(name), pathlib.Path(f'app.{ending}'), compiler)

    def run_program(self, code, source, compiler):
        source.write_text(code.replace('tenure://127.0.0.1:7400', self.cluster.uri))
        if compiler:
            run(f'{compiler} {STRICT} -o page')
        runner = [python, '-m', 'pytest'] if 'pytest' in code else [python]
        program = self.start(['./page'] if compiler else [*runner, source], stdout=subprocess.PIPE,
                             text=True, env={**os.environ, 'TENURE_CLUSTER': self.cluster.uri})
        if 'SIGTERM' in code:
            self.assertIn('a round of', program.stdout.readline())
            program.terminate()
        output = program.communicate(timeout=PATIENCE)[0]
        self.assertEqual(program.returncode, 0)
        if 'printing' in code or 'held to the end' in code:
            self.assertRegex(output, r'printing with token \d+|held to the end')

    @unittest.skipUnless('CI' in os.environ or shutil.which('go'), 'Go is not installed')
    def test_go(self):
        self.assertRegex(run(f'go run "{ROOT}/examples/go/main.go" "{self.cluster.uri}"',
                             env={**os.environ, 'GOCACHE': f'{scratch}/go'}), r'^printing with token \d+\n$')


if not all(os.path.isdir(f'/usr/lib/python3/dist-packages/{name}') for name in ('pip', 'setuptools', 'wheel')):
    print('skipped: python3-pip, python3-setuptools or python3-wheel is not installed')
    sys.exit(77)
unittest.main()
