"""Times one client's lock cycle in each language, on `memory:` and on three members. bench/run.sh calls it."""
import argparse
import asyncio
import concurrent.futures
import contextlib
import importlib
import statistics
import subprocess
import time
from typing import Any

import members
import tenure

LANGUAGES = ["C++", "C", "C++17", "Python", "asyncio"]


async def python_cycle_us(uri: str, cycles: int, asynchronous: bool) -> float:
    async with tenure.open(uri) as coordinator:
        for i in range(-cycles // 10, cycles):
            if i == 0:
                start = time.perf_counter()
            if asynchronous:
                async with coordinator.lock("bench"):
                    pass
            else:
                with coordinator.lock("bench"):
                    pass
        return (time.perf_counter() - start) * 1e6 / cycles


def report(title: str, programs: str, uri: str, rounds: int, cycles: int) -> None:
    """The languages take turns, and each ratio is one within a round."""
    times_us: dict[str, list[float]] = {language: [] for language in LANGUAGES}
    for turn in range(rounds):
        for language in LANGUAGES if turn % 2 else reversed(LANGUAGES):
            times_us[language].append(
                float(subprocess.check_output([f"{programs}/tenure_cycles", language, uri, str(cycles)]))
                if language.startswith("C") else
                asyncio.run(python_cycle_us(uri, min(cycles, 3000), language == "asyncio")))
    print(f"{title}: median µs of a cycle, and its ratio to C++ (quartiles)")
    for language, own in times_us.items():
        low, middle, high = statistics.quantiles([each / base for each, base in zip(own, times_us["C++"])])
        print(f"  {language:8} {statistics.median(own):8.2f}  {middle:6.2f} ({low:.2f} to {high:.2f})")


def cpu_us(client: Any, cycles: int = 2000) -> float:
    start_s = time.process_time()
    for _ in range(cycles):
        with client.lock("bench"):
            pass
    return (time.process_time() - start_s) * 1e6 / cycles


def report_cpu(uri: str, redis_port: int, rounds: int) -> None:
    redis = importlib.import_module("redis").Redis("127.0.0.1", redis_port)
    with tenure.open(uri) as coordinator, concurrent.futures.ThreadPoolExecutor(1) as pool:
        times_us = [(cpu_us(redis), cpu_us(coordinator), pool.submit(cpu_us, coordinator).result())
                    for _ in range(rounds)]
    print("Python's CPU time: median µs of a cycle, and its ratio to redis-py's Lock")
    for place, title in enumerate(["redis-py", "main thread", "other thread"]):
        print(f"  {title:12} {statistics.median(each[place] for each in times_us):8.2f}  "
              f"{statistics.median(each[place] / each[0] for each in times_us):6.2f}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", required=True)
    parser.add_argument("--transport", required=True)
    parser.add_argument("--rounds", type=int, default=15)
    flags = parser.parse_args()
    report("within one process", flags.bin, "memory:", flags.rounds, 200_000)
    with contextlib.ExitStack() as stack:
        uri, _ = members.start_cluster(stack, flags.bin, flags.transport)
        redis_port, = members.free_ports(1)
        members.start(stack, "redis-server", "--bind", "127.0.0.1", "--port", str(redis_port), "--save", "")
        report(f"three members on {flags.transport}", flags.bin, uri, flags.rounds, 3000)
        report_cpu(uri, redis_port, flags.rounds)


main()
