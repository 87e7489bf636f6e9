# SPDX-License-Identifier: BSD-3-Clause
"""What nodes and their peers take while nobody asks, and how long the first request after a pause takes.

CPU time is the kernel's count for all threads of the process, so other load on the machine changes it little. It does change the latency.
"""
import contextlib
import dataclasses
import functools
import os
import socket
import statistics
import struct
import time
from collections.abc import Callable, Iterator, Mapping, Sequence

from benchmark.move_rig import bridge_ports, plug_in
from benchmark.pair import ALL_NAMES, pair
from benchmark.peers import GODWIT, SOCKET_PORT, cache, installed_peers
from benchmark.process import Server, cpu_ns
from benchmark.run import Run
from benchmark.servers import MEMCACHED_PORT, godwitd

MB = 1 << 20
MEMORY_MB = 64
PARTITIONS = 64
SETTLE_S = 1.5  # after the start, and after moves: their buffers are given back
PAUSE_S, PAUSES = 0.05, 21
UDP_PORT = 7700


@dataclasses.dataclass(frozen=True)
class Shape:
    kind: str = "socket"
    nodes: int = 1
    copies: int = 1
    options: Mapping[str, object] = dataclasses.field(default_factory=dict)


WORKERS = {"data.workers": 4}
SHAPES = {
    "alone": Shape(),
    "alone_4_workers": Shape(options=WORKERS),
    "alone_2_memcached_threads": Shape(options={"memcached.listen": f"127.0.0.1:{MEMCACHED_PORT}", "tcp.threads": 2}),
    "alone_snapshot": Shape(options={"storage.snapshot": "{folder}/snapshot"}),
    "alone_af_packet": Shape("af_packet"),
    "alone_tap": Shape("tap"),
    "cluster": Shape(nodes=3),
    "cluster_2_copies": Shape(nodes=3, copies=2),
    "cluster_2_copies_4_workers": Shape(nodes=3, copies=2, options=WORKERS),
    "cluster_2_copies_af_packet": Shape("af_packet", nodes=3, copies=2),
}


@contextlib.contextmanager
def nodes_of(run: Run, shape: Shape) -> Iterator[tuple[list[Server], str]]:
    """And the address of the first one. Members have equal shares of the partitions."""
    names = ALL_NAMES[:shape.nodes]
    with run.folder() as folder, contextlib.ExitStack() as stack:
        ports: Sequence[Mapping[str, object]] = [{**SOCKET_PORT, "data.address": f"127.0.0.{11 + at}/8"} for at in range(shape.nodes)]
        if shape.kind != "socket":
            ports = stack.enter_context(bridge_ports(shape.kind, names))
        more = {name: str(value).format(folder=folder) for name, value in shape.options.items()}
        options: list[dict[str, object]] = [{**port, "storage.memory": f"{MEMORY_MB}M", "storage.huge_pages": "off", **more,
                                             **run.node_options} for port in ports]
        if shape.nodes == 1:
            servers = [stack.enter_context(godwitd(folder, run.node_build, {**options[0], "admin.listen": "127.0.0.1:7780"}))]
        else:
            members = stack.enter_context(pair(run.node_build, folder, options, [()] * shape.nodes, PARTITIONS))
            servers = [node.server for node in members.nodes.values()]
        if shape.kind != "socket":
            plug_in(shape.kind, names)
        if shape.nodes > 1:
            members.share_out(shape.copies)
        yield servers, str(ports[0]["data.address"]).split("/", maxsplit=1)[0]


def watch(run: Run, servers: Sequence[Server]) -> dict[str, float]:
    """Of the one that takes most."""
    time.sleep(SETTLE_S)
    before, began = [cpu_ns(server.process.pid) for server in servers], time.monotonic_ns()
    time.sleep(2 * run.seconds)
    used = max(cpu_ns(server.process.pid) - ns for server, ns in zip(servers, before))
    return {"cpu_percent": 100 * used / (time.monotonic_ns() - began),
            "resident_mb": max(server.resident_bytes() for server in servers) / MB}


def time_requests(ask: Callable[[], object]) -> dict[str, float]:
    """Medians: of requests after a pause, and of those that follow each other."""
    def timed(pause_s: float) -> float:
        if pause_s:
            time.sleep(pause_s)
        began = time.perf_counter_ns()
        ask()
        return (time.perf_counter_ns() - began) / 1000
    return {"first_us": statistics.median(timed(PAUSE_S) for _ in range(PAUSES)),
            "next_us": statistics.median(timed(0) for _ in range(200))}


def time_hellos(address: str) -> dict[str, float]:
    """A worker answers the first step of a HELLO, which needs no session."""
    hello = struct.pack(">BBBB20x8s8xI44x", 0x47, 1, 1, 0, os.urandom(8), 2000)
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        client.settimeout(10)
        client.connect((address, UDP_PORT))
        return time_requests(lambda: client.send(hello) and client.recv(2048))


def show(name: str, found: Mapping[str, float]) -> None:
    print(f"  {name:28s} {found['cpu_percent']:6.3f} {found['resident_mb']:6.1f} {found['first_us']:7.0f} {found['next_us']:7.0f}")


def measure_idle(run: Run) -> None:
    run.need_network()
    found: dict[str, dict[str, float]] = {}
    print(f"{'idle':30s} {'% CPU':>6s} {'MB':>6s} {'first':>7s} {'next us':>7s}")
    for name, shape in SHAPES.items():
        with nodes_of(run, shape) as (servers, address):
            found[name] = {**watch(run, servers), **time_hellos(address)}
        show(name, found[name])
    for name in (GODWIT, *installed_peers()):
        with cache(run, name, MEMORY_MB) as peer:
            found[f"tcp_{name}"] = {**watch(run, [peer.server]), **time_requests(functools.partial(peer.missing, [0]))}
        show(f"tcp_{name}", found[f"tcp_{name}"])
    run.others["idle"] = found
    run.efficiency["idle_resident_mb"] = found["alone"]["resident_mb"]
    run.efficiency["idle_cpu_percent"] = found["alone"]["cpu_percent"]
