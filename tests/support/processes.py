"""Starts processes that cannot outlive the test, and waits for conditions."""
import contextlib
import ctypes
import os
import signal
import socket
import subprocess
import time

PATIENCE = 60  # seconds, for every wait that must succeed; as kPatience in patience.h
_PR_SET_PDEATHSIG = 1  # prctl(2)
_prctl = ctypes.CDLL(None).prctl


def start(arguments, **options):
    return subprocess.Popen(arguments, start_new_session=True,
                            preexec_fn=lambda: _prctl(_PR_SET_PDEATHSIG, signal.SIGKILL), **options)


def kill(process):
    """Kills a process from start(), with its group."""
    if process.poll() is None:
        os.killpg(process.pid, signal.SIGKILL)
    process.wait()
    if process.stdout:
        process.stdout.close()


def free_ports(count):
    with contextlib.ExitStack() as stack:
        return [stack.enter_context(socket.create_server(('127.0.0.1', 0))).getsockname()[1] for _ in range(count)]


def until(condition, describe, patience=PATIENCE):
    """Returns the first true result of condition(). describe() says what did not happen in time."""
    deadline = time.monotonic() + patience
    while not (result := condition()):
        if time.monotonic() > deadline:
            raise AssertionError(f'waited in vain for {describe()}')
        time.sleep(0.03)  # sleep: between two looks at the condition
    return result
