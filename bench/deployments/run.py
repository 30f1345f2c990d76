"""Deploys and kills replicas under dns://, and measures what that costs.

bench/run.sh calls it. bench/README.md has the method.
"""
import argparse
import collections
import functools
import itertools
import os
import statistics
import sys
import time
from collections.abc import Callable
from pathlib import Path

import namespaces
from pods import OUTSIDE_URI, Network, Platform, Pod, Variables

REPLICAS = 10
QUIET_SECONDS = 2
WARM_UP_SECONDS = 3
ROUTE_53_ADDRESSES = 8
LEADER, FOLLOWER = 0, 1  # positions among the voters


class Witness:
    def __init__(self, platform: Platform) -> None:
        self._platform = platform
        self._output = platform.folder / "grants"
        script = Path(__file__).resolve().with_name("witness.py")
        with self._output.open("w") as output:
            self._process = platform.spawn([sys.executable, "-B", script, f"{OUTSIDE_URI}?secret_file=secret"],
                                           stdout=output)
        platform.until(self._grants, "the first grant")

    def _grants(self) -> list[float]:
        if self._process.poll() is not None:
            raise RuntimeError("the witness has failed")
        whole_lines = self._output.read_text().split("\n")[:-1]
        return [float(line) for line in whole_lines]

    def longest_gap(self, action: Callable[[], object]) -> float:
        """Counts each gap that overlaps the action, or the changes of voters that follow it."""
        begin = time.monotonic()
        action()
        self._platform.settle()
        end = time.monotonic()
        self._platform.until(lambda: self._grants()[-1] > end, "a further grant")
        return max(later - earlier for earlier, later in itertools.pairwise(self._grants())
                   if later > begin and earlier < end)


def scale_down(platform: Platform) -> None:
    """Only two replicas stay, and neither is a voter yet."""
    voters = platform.settle()
    volunteers = [pod for pod in platform.pods if pod not in voters]
    platform.stop(voters + volunteers[2:])


def replacement_seconds(platform: Platform, position: int) -> float:
    victim = platform.settle()[position]
    begin = time.monotonic()
    platform.delete([victim])
    platform.settle()
    seconds = time.monotonic() - begin
    platform.await_ready(platform.add(1))
    return seconds


def measure_round(platform: Platform) -> dict[str, float]:
    platform.first_start(REPLICAS)
    witness = Witness(platform)
    return {
        "longest gap without a deployment": witness.longest_gap(functools.partial(time.sleep, QUIET_SECONDS)),
        "longest gap in a rolling update": witness.longest_gap(platform.roll),
        "longest gap in blue-green": witness.longest_gap(platform.switch_over),
        "a killed follower is replaced": replacement_seconds(platform, FOLLOWER),
        "a killed leader is replaced": replacement_seconds(platform, LEADER),
        "longest gap in a scale-down": witness.longest_gap(functools.partial(scale_down, platform)),
    }


def cpu_seconds(pod: Pod) -> float:
    after_name = Path(f"/proc/{pod.process.pid}/stat").read_text().rpartition(")")[2].split()
    user_ticks, system_ticks = after_name[11:13]  # utime and stime of proc_pid_stat(5)
    return (int(user_ticks) + int(system_ticks)) / os.sysconf("SC_CLK_TCK")


def leader_cpu_percent(platform: Platform, seconds: float) -> float:
    leader = platform.settle()[LEADER]
    term = platform.status()["term"]
    time.sleep(WARM_UP_SECONDS)
    begin, used = time.monotonic(), cpu_seconds(leader)
    time.sleep(seconds)
    share = (cpu_seconds(leader) - used) / (time.monotonic() - begin)
    if platform.status()["term"] != term:
        raise RuntimeError("the leader has changed during the measurement")
    return 100 * share


def report_times(new_platform: Callable[[], Platform], rounds: int) -> None:
    times = collections.defaultdict(list)
    for _ in range(rounds):
        with new_platform() as platform:
            for name, seconds in measure_round(platform).items():
                times[name].append(seconds)
    print(f"Seconds with {REPLICAS} replicas: the median of the rounds, and their range")
    for name, own in times.items():
        print(f"  {name:34} {statistics.median(own):6.2f} ({min(own):.2f} to {max(own):.2f})", flush=True)


def grow(platform: Platform, replicas: int, variables: Variables = {}) -> None:
    while missing := replicas - len(platform.pods):
        platform.await_ready(platform.add(min(missing, REPLICAS), variables))


def report_cpu(platform: Platform, replicas: int, seconds: float) -> None:
    platform.addresses_in_an_answer = ROUTE_53_ADDRESSES
    platform.first_start(3)
    voters = platform.settle()
    with_three = leader_cpu_percent(platform, seconds)

    platform.shown = lambda: voters
    grow(platform, replicas, {"TENURE_CLUSTER": OUTSIDE_URI})
    with_clients = leader_cpu_percent(platform, seconds)
    platform.stop([pod for pod in platform.pods if pod not in voters])

    platform.shown = platform.all_pods
    grow(platform, replicas)
    with_volunteers = leader_cpu_percent(platform, seconds)

    print("The leader's CPU time, in % of a core")
    for name, percent in {"3 idle replicas": with_three,
                          f"{replicas} idle replicas": with_volunteers,
                          "the difference": with_volunteers - with_three,
                          "of that, for volunteering": with_volunteers - with_clients}.items():
        print(f"  {name:34} {percent:6.2f}")


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("--bin", type=Path, required=True)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=20)
    parser.add_argument("--replicas", type=int, default=100)
    options = parser.parse_args()
    if options.rounds < 1 or options.seconds <= 0 or options.replicas <= 3:
        parser.error("give at least one round, a positive time, and more than three replicas")
    namespaces.enter()
    new_platform = functools.partial(Platform, Network(), options.bin)
    report_times(new_platform, options.rounds)
    with new_platform() as platform:
        report_cpu(platform, options.replicas, options.seconds)


if __name__ == "__main__":
    main()
