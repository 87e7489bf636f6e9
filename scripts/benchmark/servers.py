# SPDX-License-Identifier: BSD-3-Clause
"""The servers that are compared, each on one CPU."""
import os
import pathlib
import signal
import socket
from collections.abc import Mapping, Sequence

from benchmark.machine import eal_memory
from benchmark.process import Server

NODE = "10.77.0.2"
MEMCACHED_PORT, REDIS_PORT = 11311, 6390
REFLECTOR_MEMORY_MB = 256


def reflector(path: pathlib.Path, cpu: int) -> Server:
    """Sends each frame back, over the memif socket 'path': what the machine can do at most."""
    memory = eal_memory(REFLECTOR_MEMORY_MB, programs=2)  # the generator takes as much
    argv = ["stdbuf", "-oL", "dpdk-testpmd", f"--lcores=0@0-{(os.cpu_count() or 1) - 1},1@{cpu}", *memory, "--no-pci",
            "--no-telemetry", f"--file-prefix=godwit-bench-{os.getpid()}",
            f"--vdev=net_memif0,role=server,socket={path},socket-abstract=no", "--",
            "--forward-mode=5tswap", "--auto-start", "--total-num-mbufs=8192"]
    return Server(path.with_suffix(".log"), argv, lambda log: "packets/burst" in log, signal.SIGINT)


def godwitd(folder: pathlib.Path, build: pathlib.Path, options: Mapping[str, object], inside: Sequence[str] = ()) -> Server:
    """'inside' is the command that runs it elsewhere. The node saves nothing and keeps one copy, unless 'options' say otherwise."""
    argv = [*inside, str(build / "godwitd")]
    for name, value in {"admin.listen": "off", "storage.snapshot": "none", "cluster.copies": 1, **options}.items():
        argv += ["--set", f"{name}={value}"]
    return Server(folder / "godwitd.log", argv, lambda log: " ready " in log)


def is_listening(port: int, host: str = "127.0.0.1") -> bool:
    """For a server that says nothing."""
    with socket.socket() as client:
        return client.connect_ex((host, port)) == 0


def memcached(folder: pathlib.Path, inside: Sequence[str]) -> Server:
    argv = [*inside, "memcached", "-u", "root", "-t", "1", "-m", "1024", "-c", "1024", "-l", "127.0.0.1", "-p", str(MEMCACHED_PORT),
            "-U", str(MEMCACHED_PORT)]
    return Server(folder / "memcached.log", argv, lambda _: is_listening(MEMCACHED_PORT))


def redis(folder: pathlib.Path, inside: Sequence[str], program: str = "redis-server", port: int = REDIS_PORT,
          more: Sequence[str] = ()) -> Server:
    argv = [*inside, program, "--port", str(port), "--bind", "127.0.0.1", "--save", "", "--appendonly", "no", "--dir", str(folder), *more]
    return Server(folder / "redis.log", argv, lambda log: "eady to accept" in log)
