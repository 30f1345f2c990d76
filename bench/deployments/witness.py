"""An outside client that takes and releases a lock until it is killed. It prints the monotonic time of each grant.

    witness.py URI
"""
import sys
import time

import tenure

PAUSE_SECONDS = 0.005


def main() -> None:
    with tenure.open(sys.argv[1]) as coordinator:
        while True:
            with coordinator.lock("witness"):
                print(time.monotonic(), flush=True)
            time.sleep(PAUSE_SECONDS)


if __name__ == "__main__":
    main()
