"""The benchmark's clients of Redlock and WAIT follow their protocols, and fail if a server does not.

    python3 tests/bench/redis_clients_test.py build/release/bin/tenure_load

The servers are scripts, so a test decides when each one answers, and what.
"""
import socket
import subprocess
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / 'support'))
from processes import PATIENCE  # noqa: E402

SCRIPT_HASH = '$4\r\nhash'
HAS_DELEX, LACKS_DELEX = '*1\r\n$5\r\ndelex', '*0'


class Server:
    """The server's end of one connection."""

    def __init__(self, stream):
        self.stream = stream

    def read(self):
        """Returns the words of the next command."""
        words = []
        for _ in range(int(self.stream.readline()[1:])):
            length = int(self.stream.readline()[1:])
            words.append(self.stream.read(length + 2)[:length].decode())
        return words

    def answer(self, reply):
        self.stream.write(reply.encode() + b'\r\n')
        self.stream.flush()


class ClientTest(unittest.TestCase):
    def start(self, system, count, *flags):
        listeners = [self.enterContext(socket.create_server(('127.0.0.1', 0))) for _ in range(count)]
        addresses = ','.join(f'127.0.0.1:{listener.getsockname()[1]}' for listener in listeners)
        self.load = self.enterContext(subprocess.Popen(
            [PROGRAM, f'--system={system}', f'--address={addresses}', *flags],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True))
        self.addCleanup(self.load.kill)
        connections = [self.enterContext(listener.accept()[0]) for listener in listeners]
        self.servers = [Server(self.enterContext(connection.makefile('rwb'))) for connection in connections]

    def begin_measurement(self):
        self.assertEqual(self.load.stdout.readline(), 'ready\n')
        print('0 0', file=self.load.stdin, flush=True)

    def expect_failure(self, message):
        self.assertIn(message, self.load.communicate(timeout=PATIENCE)[1])
        self.assertEqual(self.load.returncode, 1)


class RedlockTest(ClientTest):
    def connect(self, commands, *flags):
        self.start('redlock', 3, *flags)
        for reply in commands, SCRIPT_HASH, SCRIPT_HASH:
            self.serve([reply] * 3)

    def serve(self, replies):
        """Answers only after all servers have the same command, and returns that command."""
        commands = [server.read() for server in self.servers]
        self.assertEqual(commands, [commands[0]] * 3)
        for server, reply in zip(self.servers, replies):
            server.answer(reply)
        return commands[0]


class Redlock(RedlockTest):
    def setUp(self):
        self.connect(LACKS_DELEX)

    def test_each_lock_has_a_new_value_on_all_servers(self):
        verb, key, value, *options = self.serve(['+OK'] * 3)
        self.assertEqual([verb, *options], ['SET', 'NX', 'PX', '10000'])
        self.assertEqual(self.serve([':1'] * 3), ['EVALSHA', 'hash', '1', key, value])
        self.begin_measurement()
        self.assertNotEqual(self.serve(['+OK'] * 3)[2], value)

    def test_one_refused_lock_ends_the_run(self):
        self.serve(['$-1', '+OK'])
        self.expect_failure('disagree')

    def test_error_ends_the_run(self):
        self.serve(['+OK', '+OK', '-OOM'])
        self.expect_failure('Redis: -OOM')

    def test_one_refused_release_ends_the_run(self):
        self.serve(['+OK'] * 3)
        self.serve([':1', ':1', ':0'])
        self.expect_failure('disagree')


class RedlockWithManyInFlight(RedlockTest):
    def setUp(self):
        self.connect(HAS_DELEX, '--work=callbacks', '--workers=2')
        self.serve(['+OK'] * 3)
        self.serve([':1'] * 3)
        self.begin_measurement()

    def test_each_lock_is_released_by_delex_with_its_own_value(self):
        claims = [self.serve(['+OK'] * 3) for _ in range(2)]
        self.assertNotEqual(claims[0][1], claims[1][1])
        for _, key, value, *_ in claims:
            self.assertEqual(self.serve([':1'] * 3), ['DELEX', key, 'IFEQ', value])

    def test_one_refused_lock_ends_the_run(self):
        self.serve(['+OK'] * 3)
        self.serve(['+OK', '+OK', '$-1'])
        self.expect_failure('refused')


class Wait(ClientTest):
    def setUp(self):
        self.start('wait', 1)
        for reply in LACKS_DELEX, SCRIPT_HASH, SCRIPT_HASH:
            self.serve(reply, replicas=2)

    def serve(self, reply, replicas):
        """Answers only after WAIT has arrived too. Returns the command before it."""
        primary = self.servers[0]
        command = primary.read()
        self.assertEqual(primary.read(), ['WAIT', '1', '5000'])
        primary.answer(f'{reply}\r\n:{replicas}')
        return command

    def test_lock_and_release_each_await_a_replica(self):
        self.assertEqual(self.serve('+OK', replicas=1)[0], 'SET')
        self.assertEqual(self.serve(':1', replicas=1)[0], 'EVALSHA')
        self.begin_measurement()

    def test_lock_without_a_copy_ends_the_run(self):
        self.serve('+OK', replicas=0)
        self.expect_failure('no replica')

    def test_refused_lock_ends_the_run(self):
        self.serve('$-1', replicas=2)
        self.expect_failure('already had')


if __name__ == '__main__':
    PROGRAM = sys.argv.pop(1)
    socket.setdefaulttimeout(PATIENCE)
    unittest.main()
