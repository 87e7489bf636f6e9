# SPDX-License-Identifier: BSD-3-Clause
"""memcached's protocols over TCP: a node and memcached take turns under the same load, each with one thread on the same CPU.

The load comes from libmemcached's memcaslap. That cannot pipeline, so pipelines come from tests/bench/tcp_load. Operations are
counted by the server's own `stats`, over the same time as the CPU time of all its threads.
"""
import contextlib
import dataclasses
import shutil
import socket
import statistics
import time
from collections.abc import Iterator

from benchmark.kernel import TCP, Kernel, kernel
from benchmark.process import Failed, Server, cpu_ns
from benchmark.run import KEY_SIZE, VALUE_SIZE, Run
from benchmark.servers import MEMCACHED_PORT, godwitd, is_listening, memcached

CONNECTIONS = 50
KEYS = CONNECTIONS * 1024  # memcaslap's least window for each connection
WARMUP_S = 0.2
START_S_MAX = 30
PROTOCOLS = ("text", "binary", "resp")


@dataclasses.dataclass(frozen=True)
class Load:
    command: str
    keys: int = 1  # of one get
    depth: int = 1  # of the pipeline
    protocol: str = "text"


LOADS = {"get1": Load("get"), "set1": Load("set"), "get16": Load("get", depth=16), "set16": Load("set", depth=16),
         "multiget50": Load("get", keys=50)}


def operations_done(load: Load) -> int:
    """Only hits count: a miss is cheaper."""
    question, names = b"stats", {"get": "STAT get_hits ", "set": "STAT cmd_set "}
    if load.protocol == "resp":
        question, names = b"info stats", {"get": "keyspace_hits:", "set": "total_commands_processed:"}
    with socket.create_connection(("127.0.0.1", MEMCACHED_PORT), timeout=10) as connection, connection.makefile() as lines:
        connection.sendall(question + b"\r\nquit\r\n")
        return int(lines.read().split(names[load.command])[1].split()[0])


def memcaslap(bench: Kernel, load: Load, seconds: int) -> list[str]:
    """Before it reads, it stores its keys."""
    sets = int(load.command == "set")
    path = bench.folder / "memcaslap.cnf"
    path.write_text(f"key\n{KEY_SIZE} {KEY_SIZE} 1\nvalue\n{VALUE_SIZE} {VALUE_SIZE} 1\ncmd\n0 {sets}\n1 {1 - sets}\n")
    return ["memcaslap", f"--servers=127.0.0.1:{MEMCACHED_PORT}", "--threads=1", f"--concurrency={CONNECTIONS}", "--win_size=1k",
            f"--division={load.keys}", f"--cfg_cmd={path}", f"--time={seconds}s", *(["--binary"] if load.protocol == "binary" else [])]


@contextlib.contextmanager
def generator(bench: Kernel, load: Load) -> Iterator[None]:
    """The block begins when the load has."""
    seconds = int(START_S_MAX + bench.run.seconds) + 2
    if load.depth == 1 and load.protocol != "resp":
        argv = [*bench.on_generator, *memcaslap(bench, load, seconds)]
    else:
        bench.fill(protocol=load.protocol, keys=KEYS)
        writes = 100 if load.command == "set" else 0
        argv = [*bench.tcp_load(protocol=load.protocol, keys=KEYS, clients=CONNECTIONS, depth=load.depth, writes=writes), str(seconds)]
    before = operations_done(load)
    with Server(bench.folder / "generator.log", argv, lambda _: operations_done(load) > before + KEYS // 10) as asker:
        yield
        if asker.process.poll() is not None:
            raise Failed(f"{' '.join(argv)} ended early:\n{asker.log.read_text(errors='replace')}")


def measure(bench: Kernel, server: Server, name: str, load: Load) -> float:
    """Notes the figure; returns operations per CPU second."""
    def read() -> tuple[int, float, float]:
        return operations_done(load), cpu_ns(server.process.pid) / 1e9, time.monotonic()
    with generator(bench, load):
        time.sleep(WARMUP_S)
        before = read()
        time.sleep(bench.run.seconds)
        operations, cpu_s, seconds = (end - begin for begin, end in zip(before, read()))
    bench.run.figures.note(name, operations / seconds, TCP, cpu_share=cpu_s / seconds)
    return operations / cpu_s


def node(bench: Kernel, section: str = "memcached") -> Server:
    options = {"data.port.kind": "socket", "data.address": "127.0.0.1/8", "storage.memory": "1G", "tcp.threads": 0,
               f"{section}.listen": f"127.0.0.1:{MEMCACHED_PORT}"}
    server = godwitd(bench.folder, bench.run.node_build, options, bench.on_server)
    server.ready = lambda _: is_listening(MEMCACHED_PORT)
    return server


def compare(bench: Kernel, protocol: str) -> None:
    loads = {name: dataclasses.replace(load, protocol=protocol) for name, load in LOADS.items()}
    ratios: dict[str, list[float]] = {name: [] for name in loads}
    for number in range(bench.run.rounds):
        print(f"memcached's {protocol} protocol, round {number + 1}, {CONNECTIONS} connections")
        for name, load in loads.items():
            with node(bench) as server:
                ours = measure(bench, server, f"{protocol}_{name}_godwit", load)
            with memcached(bench.folder, bench.on_server) as server:
                ratios[name].append(ours / measure(bench, server, f"{protocol}_{name}_memcached", load))
    bench.run.others[f"{protocol}_ratios"] = ratios
    print(f"{protocol}: operations per CPU second, times memcached's: " +
          ", ".join(f"{name} {statistics.median(values):.2f}" for name, values in ratios.items()))


def measure_clients(run: Run) -> None:
    if not (shutil.which("memcached") and shutil.which("memcaslap")):
        print("memcached's protocol: skipped, memcached or memcaslap is not installed (scripts/install-deps bench)")
        return
    with kernel(run) as bench:
        for protocol in run.protocols:
            if protocol != "resp":
                compare(bench, protocol)
