# SPDX-License-Identifier: BSD-3-Clause
"""Redis' protocol: a node beside Valkey and Redis under the load of clients.py, and one connection to several workers or nodes.

All servers listen at the port that the generator knows, whatever their protocol.
"""
import collections
import contextlib
import dataclasses
import shutil
import statistics
import time
from collections.abc import Iterator

from benchmark.clients import KEYS, LOADS, START_S_MAX, measure, node
from benchmark.kernel import TCP, Kernel, kernel
from benchmark.peers import PROGRAMS
from benchmark.process import Failed, output_of
from benchmark.run import Run
from benchmark.servers import MEMCACHED_PORT, godwitd, is_listening, redis

IN_FLIGHT = 64
PARTITIONS = 64
SHAPES = {"one_connection_2_workers": (1, 2), "one_connection_3_nodes": (3, 1)}  # nodes, and the workers of each
Ratios = dict[str, list[float]]


def compare(bench: Kernel, peers: list[str], ratios: Ratios) -> None:
    """Notes commands per CPU second, times Valkey's; those against Redis end with _to_redis."""
    for name in ("get1", "set1", "get16", "set16"):
        load = dataclasses.replace(LOADS[name], protocol="resp")
        with node(bench, "resp") as server:
            ours = measure(bench, server, f"resp_{name}_godwit", load)
        for peer in peers:
            with redis(bench.folder, bench.on_server, PROGRAMS[peer], MEMCACHED_PORT) as server:
                theirs = measure(bench, server, f"resp_{name}_{peer}", load)
            ratios[f"resp_{name}" + ("" if peer == "valkey" else f"_to_{peer}")].append(ours / theirs)


def is_shared(bench: Kernel, nodes: int) -> bool:
    table = output_of([str(bench.run.build / "godwitctl"), "--admin", "127.0.0.1:7780", "partitions"])
    owners = collections.Counter(line.split()[1] for line in table.splitlines() if " owned " in line)
    return len(owners) == nodes and min(owners.values()) >= PARTITIONS // nodes and owners.total() == PARTITIONS


@contextlib.contextmanager
def cluster(bench: Kernel, nodes: int, workers: int) -> Iterator[None]:
    """Its workers sleep when they are idle, because they share the CPUs with each other and with the generator."""
    with contextlib.ExitStack() as stack:
        for number in range(1, nodes + 1):
            host = f"127.0.0.{number}"
            options = {"node.name": f"n{number}", "data.port.kind": "socket", "data.address": f"{host}/8", "data.workers": workers,
                       "data.idle": "adaptive", "tcp.threads": 0, "resp.listen": f"{host}:{MEMCACHED_PORT}",
                       "admin.listen": f"{host}:7780", "cluster.listen": f"{host}:7800", "cluster.insecure_bus": "on",
                       **({"cluster.bootstrap": "on"} if number == 1 else {"cluster.join": "127.0.0.1:7800"})}
            stack.enter_context(godwitd(stack.enter_context(bench.run.folder()), bench.run.node_build, options))
        deadline = time.monotonic() + START_S_MAX
        while not (is_listening(MEMCACHED_PORT) and is_shared(bench, nodes)):
            if time.monotonic() > deadline:
                raise Failed(f"{nodes} nodes have not shared their partitions within {START_S_MAX} s")
            time.sleep(0.2)
        yield


def one_connection(bench: Kernel, name: str, ratios: Ratios) -> None:
    """Notes sets a second, times gets a second."""
    bench.fill(keys=KEYS)
    for _ in range(bench.run.rounds):
        gets, sets = (bench.requests_per_s(keys=KEYS, depth=IN_FLIGHT, writes=percent) for percent in (0, 100))
        bench.run.figures.note(f"{name}_get", gets, TCP)
        bench.run.figures.note(f"{name}_set", sets, TCP)
        ratios[name].append(sets / gets)


def measure_fronts(run: Run) -> None:
    peers = [peer for peer in ("valkey", "redis") if shutil.which(PROGRAMS[peer])]
    ratios: Ratios = collections.defaultdict(list)
    if "valkey" not in peers:
        print("Redis' protocol: no ratios to Valkey, because valkey-server is not on the PATH")
    with kernel(run) as bench:
        for number in range(run.rounds):
            print(f"Redis' protocol, round {number + 1}")
            compare(bench, peers, ratios)
        for name, (nodes, workers) in SHAPES.items():
            with cluster(bench, nodes, workers):
                one_connection(bench, name, ratios)
    run.others["fronts"] = {name: statistics.median(values) for name, values in ratios.items()}
    run.others["fronts_rounds"] = ratios
    print("fronts: " + ", ".join(f"{name} {ratio:.2f}" for name, ratio in run.others["fronts"].items()))
