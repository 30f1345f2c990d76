"""Reads the manual's blocks of code."""
import subprocess
from pathlib import Path

_SCRIPT = Path(__file__).resolve().parents[1] / 'manual/block.sh'


def block(name):
    """The text of the block with that name. Raises unless the manual has exactly one."""
    return subprocess.check_output([_SCRIPT, name], text=True)
