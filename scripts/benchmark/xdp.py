# SPDX-License-Identifier: BSD-3-Clause
"""What a request costs the hosts of `godwitctl init` on sockets and on af_xdp: the nodes' CPU time, and their kernel's receiving.

The clusters run side by side, and take turns. In a busy row all programs share one CPU and do not preempt each other, so a worker
finds full bursts, as on a saturated server. In the other rows the nodes have one CPU, and the clients the other.
"""
import contextlib
import dataclasses
import os
import pathlib
import statistics
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from benchmark import veth_hosts
from benchmark.move_rig import on_cpu
from benchmark.pair import from_init, init
from benchmark.process import Failed, cpu_ns
from benchmark.production import WARM_S, ratio_text, show_markdown
from benchmark.production_rig import CLIENTS, System, wait_until_well
from benchmark.run import MANY_CLIENTS, Run
from benchmark.steps import stepped_load

NODES, SECONDS = 3, 0.4
SOCKETS = "sockets"
PORTS: dict[str, dict[str, object]] = {SOCKETS: {"data.port.kind": "socket"}, "af_xdp": {"data.port.kind": "af_xdp"},
                                       "af_xdp, tcp.threads: 0": {"data.port.kind": "af_xdp", "tcp.threads": 0}}
PEAK = "peak"
# Each of these rows has a step of godwit-bench, and its options.
DATAGRAM_ROWS: dict[str, tuple[str, list[object]]] = {
    "busy: GET": (PEAK, [*MANY_CLIENTS]),
    "busy: GET of 1,000 bytes": (PEAK, [*MANY_CLIENTS, "--value-size", 1000]),
    "busy: SET": (PEAK, [*MANY_CLIENTS, "--mix", "set=1"]),
    "busy: SET of 1,000 bytes": (PEAK, [*MANY_CLIENTS, "--mix", "set=1", "--value-size", 1000]),
    "busy: GET, all from one client": (PEAK, []),
    "10,000 GETs a second": ("rate 10000", [*MANY_CLIENTS]),
}
# Each of these has a kind of client, and options of tcp_load.
CLIENT_ROWS: dict[str, tuple[str, dict[str, Any]]] = {
    "libgodwit: GET of 32 KB": ("library", {"size": 32_768}),
    "Redis cluster clients: GET": ("cluster", {}),
    "Redis cluster clients: SET": ("cluster", {"writes": 100}),
    "standalone Redis clients: GET": ("plain", {}),
}

# This runs a load for so many seconds, and returns the number of answered requests.
Work = Callable[[float], float]


@dataclasses.dataclass
class Cluster:
    system: System
    hosts: list[veth_hosts.Host]
    login: list[object]

    def nodes(self) -> list[int]:
        return [server.process.pid for server in self.system.servers]

    def receivers(self) -> list[int]:
        return [thread for host in self.hosts for thread in veth_hosts.threads_of(host.card)]

    def cost_us(self, work: Work, seconds: float) -> dict[str, float]:
        parts = {"nodes_us": self.nodes(), "receiving_us": self.receivers()}
        before = {name: sum(map(cpu_ns, pids)) for name, pids in parts.items()}
        if not (requests := work(seconds)):
            raise Failed("no request was answered")
        costs = {name: (sum(map(cpu_ns, pids)) - before[name]) / 1000 / requests for name, pids in parts.items()}
        return costs | {"cost_us": sum(costs.values())}


def place(pids: Sequence[int], cpu: int, policy: int) -> None:
    """Moves all threads of these processes. A thread that has chosen a special policy keeps it."""
    for thread in (int(task.name) for pid in pids for task in pathlib.Path(f"/proc/{pid}/task").iterdir()):
        with contextlib.suppress(ProcessLookupError):
            os.sched_setaffinity(thread, [cpu])
            if os.sched_getscheduler(thread) in (os.SCHED_OTHER, os.SCHED_BATCH):
                os.sched_setscheduler(thread, policy, os.sched_param(0))


@contextlib.contextmanager
def cluster_on(run: Run, port: dict[str, object], first_host: int) -> Iterator[Cluster]:
    with run.folder() as files, contextlib.ExitStack() as stack:
        hosts = [stack.enter_context(veth_hosts.host(files, first_host + at)) for at in range(NODES)]
        addresses = [host.address for host in hosts]
        login = init(run.node_build, files, NODES, addresses)
        members = stack.enter_context(from_init(run.node_build, files, [{"data.workers": 1, **port}] * NODES, run.node_options,
                                                [host.inside for host in hosts], hosts=addresses))
        servers = [node.server for node in members.nodes.values()]
        if port["data.port.kind"] == "af_xdp" and not all("driver=xdp_native" in server.log.read_text() for server in servers):
            raise Failed("XDP does not run in the driver of the veths")
        yield Cluster(System(run.build, files, servers, addresses), hosts, login)


@contextlib.contextmanager
def datagram_load(run: Run, cluster: Cluster, step: str, options: list[object]) -> Iterator[Work]:
    def work(seconds: float) -> float:
        load.tell(step)
        time.sleep(seconds)
        return float(load.tell("pause")["served"])

    argv = [run.build / "godwit-bench", "--server", cluster.system.hosts[0], *cluster.login, "--follow-map", "--steps", "--quiet",
            "--take-turns", "--repeat-after", "200ms", "--timeout", "10s", "--late-limit", "10s", "--outstanding", 240,
            "--load", "10k", "--value-size", 100, *options]
    with run.folder() as folder, stepped_load(argv, folder, 0) as load:
        place([load.pid], run.generator_cpu, os.SCHED_BATCH if step == PEAK else os.SCHED_OTHER)
        yield work
        if load.failed:
            run.invalid.append({"options": [*map(str, options)], "reasons": [f"{load.failed} requests failed"]})


@contextlib.contextmanager
def client_load(run: Run, cluster: Cluster, way: str, options: dict[str, Any]) -> Iterator[Work]:
    servers: dict[str, Any] = {"server": cluster.system.hosts * CLIENTS} if way == "library" else {}
    with contextlib.ExitStack() as stack:
        with on_cpu(run.generator_cpu):  # The generator inherits this.
            turn = stack.enter_context(cluster.system.clients(way, keys=CLIENTS * NODES * 10, **options, **servers))
        turn("fill")
        yield lambda seconds: turn(seconds)["requests"]


def measure_row(run: Run, clusters: dict[str, Cluster], name: str) -> dict[str, list[dict[str, float]]]:
    """Returns each cluster's costs in each round. Every other round has the opposite order."""
    is_busy = name in DATAGRAM_ROWS and DATAGRAM_ROWS[name][0] == PEAK
    policy = os.SCHED_BATCH if is_busy else os.SCHED_OTHER
    with contextlib.ExitStack() as stack:
        works = {}
        for port, cluster in clusters.items():
            place(cluster.nodes() + cluster.receivers(), run.generator_cpu if is_busy else run.server_cpu, policy)
            place([thread for host in cluster.hosts for thread in veth_hosts.threads_of(host.cable)], run.generator_cpu, policy)
            works[port] = stack.enter_context(datagram_load(run, cluster, *DATAGRAM_ROWS[name]) if name in DATAGRAM_ROWS else
                                              client_load(run, cluster, *CLIENT_ROWS[name]))
            works[port](WARM_S)
        rounds = [{port: clusters[port].cost_us(works[port], run.seconds_given or SECONDS) for port in list(works)[::(-1) ** at]}
                  for at in range(run.rounds)]
    return {port: [each[port] for each in rounds] for port in clusters}


def measure_xdp(run: Run) -> None:
    run.need_network()
    found = run.others["xdp"] = {}
    with veth_hosts.bridge(), contextlib.ExitStack() as stack:
        clusters = {name: stack.enter_context(cluster_on(run, port, 1 + at * NODES)) for at, (name, port) in enumerate(PORTS.items())}
        for cluster in clusters.values():
            wait_until_well(run, cluster.system.files, cluster.system.hosts)
        print("The hosts' CPU time for a request is divided by that on sockets. The lowest and the highest round are in brackets.")
        print("A remark at the end may count the kernel's receiving threads as other programs.\n")
        show_markdown("request", "sockets, µs", "of that receiving", *list(PORTS)[1:])
        show_markdown(*["---"] * (2 + len(PORTS)))
        for name in filter(run.requests.search, [*DATAGRAM_ROWS, *CLIENT_ROWS]):
            rounds = found[name] = measure_row(run, clusters, name)
            costs = {port: [each["cost_us"] for each in rounds[port]] for port in PORTS}
            on_sockets = [statistics.median(each[part] for each in rounds[SOCKETS]) for part in ("cost_us", "receiving_us")]
            show_markdown(name, *[f"{us:.1f}" for us in on_sockets],
                          *[ratio_text(costs[port], costs[SOCKETS]) for port in PORTS if port != SOCKETS])
