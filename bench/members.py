"""Three members in memory, for the benchmarks in Python."""
import contextlib
import socket
import subprocess


def free_ports(count: int) -> list[int]:
    with contextlib.ExitStack() as stack:
        ports = [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(count)]
    return ports


def start(stack: contextlib.ExitStack, *command: str) -> int:
    """Returns the id of a process that ends with `stack`."""
    process = stack.enter_context(subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
    stack.callback(process.kill)
    return process.pid


def start_cluster(stack: contextlib.ExitStack, programs: str, transport: str) -> tuple[str, list[int]]:
    """Returns the URI and the ids of the processes, when the cluster grants."""
    members = {f"n{i}": f"127.0.0.1:{port}" for i, port in enumerate(free_ports(3))}
    cluster, endpoints = ",".join(map("=".join, members.items())), ",".join(members.values())
    pids = [start(stack, f"{programs}/tenure", "serve", "--new", f"--id={name}", f"--cluster={cluster}",
                  f"--transport={transport}") for name in members]
    subprocess.check_call([f"{programs}/tenure", "lock", "x", "--wait=30s", f"--endpoints={endpoints}", "--", "true"])
    return f"tenure://{endpoints}", pids
