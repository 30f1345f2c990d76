"""Compares the kit with a plain table of keys, and a large table with a small one. bench/run.sh calls it."""
import argparse
import contextlib
import os
import pathlib
import statistics
import subprocess

import members
from postgres import Postgres


def start_database(stack: contextlib.ExitStack, programs: str, keys: int, with_plain: bool) -> str:
    server = stack.enter_context(Postgres(os.path.abspath(programs), ["--shared_buffers=2GB", "--max_wal_size=16GB"]))
    server.query("CREATE TABLE transfers (id bigserial PRIMARY KEY, cents int);"
                 'CREATE TABLE plain_keys (key text COLLATE "C" PRIMARY KEY, fingerprint text, response bytea)')
    server.query("INSERT INTO tenure_kit.keys SELECT now(), 'bench', md5(n::text), repeat('f', 64), '1234567' "
                 "FROM generate_series(1, %s) n", keys)
    if with_plain:
        server.query("INSERT INTO plain_keys SELECT key, fingerprint, response FROM tenure_kit.keys")
    server.query("VACUUM ANALYZE tenure_kit.keys, plain_keys")
    return server.direct


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", required=True)
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--rows", type=int, default=1_000_000, help="keys in the small table")
    flags = parser.parse_args()
    with contextlib.ExitStack() as stack:
        large = start_database(stack, flags.bin, 10 * flags.rows, with_plain=False)
        small = start_database(stack, flags.bin, flags.rows, with_plain=True)
        os.sync()
        uri, pids = members.start_cluster(stack, flags.bin, "http2")
        runs = {"plain table": [small, "3"], "kit": [small, "3", uri], "kit, ten times the keys": [large, "3", uri]}
        rounds = [[float(subprocess.check_output([f"{flags.bin}/tenure_keys", *each])) for each in runs.values()]
                  for _ in range(flags.rounds)]
        print("median transfers in a second, and the ratio to the line above within a round (least to most)")
        for place, title in enumerate(runs):
            ratios = sorted(each[place] / each[max(place - 1, 0)] for each in rounds)
            print(f"  {title:24} {statistics.median(each[place] for each in rounds):7.0f}  "
                  f"{statistics.median(ratios):.2f} ({ratios[0]:.2f} to {ratios[-1]:.2f})")
        peaks_kib = [int(pathlib.Path(f"/proc/{pid}/status").read_text().split("VmHWM:")[1].split()[0]) for pid in pids]
        print(f"the largest member's peak: {max(peaks_kib) >> 10} MiB")


main()
