"""Types ^C on a pseudo-terminal, at a script of bash that runs `tenure` in a loop.

    interrupt_test.py TENURE
"""
import contextlib
import os
import pty
import select
import signal
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / 'support'))
from processes import PATIENCE  # noqa: E402

TENURE = sys.argv.pop(1)
# Python, because a shell may print its line before it can take a signal.
SLEEPS = 'os.write(2, b"ready"); time.sleep(60)'
READS = 'open("/dev/tty").readline(); os.write(2, b"ready"); open("/dev/tty").readline()'
EXITS = 'signal.signal(signal.SIGINT, lambda *_: os._exit(130)); ' + SLEEPS


def python(code):
    return '--', sys.executable, '-c', 'import os, signal, time; signal.signal(signal.SIGINT, signal.SIG_DFL); ' + code


class InterruptTest(unittest.TestCase):
    def setUp(self):
        server = self.enterContext(subprocess.Popen(
            [TENURE, 'serve', '--id=a', '--cluster=a=127.0.0.1:1', '--listen=127.0.0.1:0', '--new', '--ttl-max=1h'],
            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True))
        self.addCleanup(server.kill)
        os.environ['TENURE_ENDPOINTS'] = server.stdout.readline().split()[-1]

    def interrupt(self, *arguments, after='ready'):
        """Returns how the script ended: with the status of `tenure` if it went on."""
        shell, terminal = pty.fork()
        if shell == 0:
            signal.signal(signal.SIGINT, signal.SIG_DFL)
            os.execvp('bash', ['bash', '-c', 'for job in 1 2; do "$@"; exit $?; done', 'bash', TENURE, *arguments])
        self.addCleanup(os.close, terminal)
        os.write(terminal, b'a line\n')
        shown = b''
        while after.encode() not in shown:
            self.assertTrue(select.select([terminal], [], [], PATIENCE)[0], shown)
            shown += os.read(terminal, 1000)
        os.write(terminal, b'\x03')
        with contextlib.suppress(OSError):
            while os.read(terminal, 1000):
                pass
        return os.waitstatus_to_exitcode(os.waitpid(shell, 0)[1])

    def test_loop_ends_and_the_name_is_free(self):
        for subcommand in 'lock', 'elect', 'once':
            for name, code in ('sleeps', SLEEPS), ('reads', READS):
                with self.subTest(f'{subcommand} {name}'):
                    self.assertEqual(self.interrupt(subcommand, name, '--ttl=1h', *python(code)), -signal.SIGINT)
                    subprocess.run([TENURE, subcommand, name, f'--wait={PATIENCE}s', '--', 'true'], check=True)

    def test_loop_ends_during_the_wait(self):
        with subprocess.Popen([TENURE, 'lock', 'a', '--', 'sh', '-c', 'echo; cat'],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
            holder.stdout.readline()
            self.assertEqual(self.interrupt('lock', 'a', '--', 'true', after='waits for'), -signal.SIGINT)

    def test_own_exit_status_130_stays(self):
        self.assertEqual(self.interrupt('lock', 'a', *python(EXITS)), 130)
        for script in 'exit 130', 'exec env --default-signal=INT sh -c "kill -INT $$"':
            self.assertEqual(subprocess.run([TENURE, 'lock', 'a', '--', 'sh', '-c', script]).returncode, 130)


unittest.main()
