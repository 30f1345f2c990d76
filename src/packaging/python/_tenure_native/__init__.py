"""Starts the program in this folder. It is no part of the package `tenure`, whose import would delay each start."""
import os
import signal
import sys


def main() -> None:
    for number in signal.SIGPIPE, signal.SIGXFSZ:  # Python ignores them, which a COMMAND would inherit
        signal.signal(number, signal.SIG_DFL)
    os.execv(os.path.join(os.path.dirname(__file__), "tenure"), sys.argv)
