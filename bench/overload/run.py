"""Offers three members up to four times the calls that they can serve, and draws the successes.

bench/run.sh calls it.
"""
import argparse
import contextlib
import html
import statistics
import subprocess

import members

MULTIPLES = [0.25, 0.5, 0.75, 1, 1.5, 2, 3, 4]
COLOURS = ["#3a9d7c", "#999"]
WIDTH, HEIGHT, LEFT, TOP, BOTTOM = 640, 300, 70, 30, 250


def successes(programs: str, per_second: int, seconds: float) -> int:
    """Each run gets new members, so that it inherits no queue."""
    with contextlib.ExitStack() as stack:
        uri, _ = members.start_cluster(stack, programs, "grpc")
        command = [f"{programs}/tenure_offer", uri, str(per_second), str(seconds)]
        served = subprocess.check_output(command, stderr=subprocess.DEVNULL)
    return int(served)


def capacity(programs: str, seconds: float) -> int:
    """The most successes at any fixed rate. Full speed gives more, because its calls need no thread of their own."""
    full_speed = successes(programs, 0, seconds)
    return max(successes(programs, full_speed * tenths // 10, seconds) for tenths in range(3, 9))


def chart(rates: list[int], lines: dict[str, list[float]]) -> str:
    highest = max(max(line) for line in lines.values())
    step: int = 10 ** (len(str(int(highest))) - 1)
    step //= 2 if highest < 3 * step else 1
    top = (int(highest) // step + 1) * step

    def x(rate: float) -> float:
        return LEFT + (WIDTH - LEFT - 90) * rate / rates[-1]

    def y(rate: float) -> float:
        return BOTTOM - (BOTTOM - TOP) * rate / top

    def text(left: float, down: float, anchor: str, words: str, colour: str = "#000") -> str:
        return f"<text x='{left:.0f}' y='{down:.0f}' text-anchor='{anchor}' fill='{colour}'>{html.escape(words)}</text>"

    parts = [text(8, 16, "start", "Successes in a second"),
             text(x(rates[-1] / 2), HEIGHT - 10, "middle", "Calls offered in a second")]
    for rate in range(0, top + 1, step):
        parts += [f"<path d='M{LEFT} {y(rate):.0f} H{x(rates[-1]):.0f}' stroke='#ddd'/>",
                  text(LEFT - 8, y(rate) + 4, "end", f"{rate:,}")]
    parts += [text(x(rate), BOTTOM + 18, "middle", f"{rate:,}")
              for multiple, rate in zip(MULTIPLES, rates) if multiple == int(multiple)]
    for (name, line), colour in zip(lines.items(), COLOURS):
        points = " ".join(f"{x(rate):.0f},{y(served):.0f}" for rate, served in zip([0, *rates], [0, *line]))
        parts += [f"<polyline points='{points}' fill='none' stroke='{colour}' stroke-width='2.5'/>",
                  text(x(rates[-1]) + 8, y(line[-1]) + 4, "start", name, colour)]
    return (f"<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 {WIDTH} {HEIGHT}' font-family='sans-serif' "
            "font-size='12'>\n<rect width='100%' height='100%' fill='#fff'/>\n" + "\n".join(parts) + "\n</svg>\n")


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("--bin", required=True)
    parser.add_argument("--svg", required=True)
    parser.add_argument("--against")
    parser.add_argument("--against-name")
    parser.add_argument("--seconds", type=float, default=8)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    builds = {"this build": options.bin} | ({options.against_name: options.against} if options.against else {})
    most = int(round(capacity(options.bin, options.seconds / 2), -3))
    rates = [int(multiple * most) for multiple in MULTIPLES]
    lines: dict[str, list[float]] = {name: [] for name in builds}
    print("Successes in a second: the median of the rounds, and their range")
    for rate in rates:
        rounds = [{name: successes(programs, rate, options.seconds) for name, programs in builds.items()}
                  for _ in range(options.rounds)]
        for name, line in lines.items():
            own = [each[name] for each in rounds]
            line.append(statistics.median(own))
            print(f"  {rate:8} offered  {name:12} {line[-1]:8.0f} ({min(own)} to {max(own)})", flush=True)
    with open(options.svg, "w") as file:
        file.write(chart(rates, lines))


if __name__ == "__main__":
    main()
