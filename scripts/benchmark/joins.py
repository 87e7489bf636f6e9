# SPDX-License-Identifier: BSD-3-Clause
"""The latency of a cluster client while a fourth node takes its share. docs/reference/performance.md has the method."""
import contextlib
import os
import pathlib
import statistics
import time
from collections.abc import Callable, Iterator

from benchmark.pair import CLUSTER_PORT, HOSTS, MOVE_S_MAX, POLL_S, from_init
from benchmark.process import Failed, wait_until
from benchmark.production import show_markdown
from benchmark.production_rig import DATA_HOSTS, SLOTS, System, godwit, has_valkey, network, valkey
from benchmark.resharding import Peer
from benchmark.run import Run
from benchmark.steps import Load, stepped_load
from benchmark.tcp_load import tcp_load

KEYS, SIZE, RATE, WRITES_PERCENT = 300_000, 100, 5000, 5
WARM_S, BEFORE_S, ASK_S = 0.1, 0.7, 0.05
Figures = dict[str, float]


def stolen_ms() -> float:
    """Returns the time for which a hypervisor has run something else on this machine's CPUs."""
    return int(pathlib.Path("/proc/stat").read_text(encoding="ascii").split()[8]) * 1000 / os.sysconf("SC_CLK_TCK")


@contextlib.contextmanager
def filled(run: Run, system: System, hosts: list[str]) -> Iterator[Load]:
    """The generator has real-time priority, because its own wait for a CPU would count as latency."""
    options = {"server": [f"{host}:{CLUSTER_PORT}" for host in hosts], "ca_file": system.files / "ca.pem", "size": SIZE,
               "secret_file": system.files / "app.secret", "keys": KEYS // run.key_divisor, "writes": WRITES_PERCENT}
    with stepped_load(["chrt", "1", *tcp_load(run.build, options), "steps"], system.files, KEYS // run.key_divisor) as load:
        yield load
    if load.failed or load.wrong:
        raise Failed(f"{load.failed} requests have failed, and {load.wrong} values were wrong")


def measure(load: Load, begin: Callable[[], object], is_done: Callable[[], bool]) -> Figures:
    load.tell(f"rate {RATE}")
    time.sleep(WARM_S)
    load.tell("mark")
    time.sleep(BEFORE_S)
    before = load.tell("mark")["latency_us"]
    begin()
    start, stolen = time.monotonic(), stolen_ms()
    wait_until("the new node to have its share", is_done, MOVE_S_MAX, ASK_S)
    during = load.tell("pause")["latency_us"]
    return {"p99 before": before["p99"] / 1000, "p99": during["p99"] / 1000, "p99.9": during["p99_9"] / 1000,
            "the move": (time.monotonic() - start) * 1000, "stolen": stolen_ms() - stolen}


def join_godwit(run: Run) -> Figures:
    """The cluster plans the moves 1.5 s after the node has come. That wait would thin out the slow requests, so it is not measured."""
    def begin() -> None:
        wait_until("the first move", lambda: "migration:" in (system.files / node.name / "godwitd.log").read_text(), poll_s=POLL_S)
        load.tell("mark")

    def is_done() -> bool:
        places = [(each["owner"] == node.name, node.name in each["backups"]) for each in node.partitions()]
        return all(sum(role) >= len(places) // 4 for role in zip(*places))

    sizes = {"data.workers": run.workers[0] if run.workers else 1}
    options: dict[str, object] = {"data.port.kind": "socket", "data.address": f"{DATA_HOSTS[3]}/24", **sizes}
    with godwit(run, 3, sizes) as system, contextlib.ExitStack() as stack, filled(run, system, HOSTS[:4]) as load:
        (node,) = stack.enter_context(from_init(run.node_build, system.files, [options], run.node_options, first=3)).nodes.values()
        figures = measure(load, begin, is_done)
    return figures


def join_valkey(run: Run) -> Figures:
    """Each primary gives a quarter of its slots away, by atomic slot migration."""
    def begin() -> None:
        load.tell("mark")
        for at, peer in enumerate(peers[:3]):
            peer.ask(f"cluster migrateslots slotsrange {SLOTS * at // 3} {SLOTS * at // 3 + SLOTS // 12} node {peers[3].id}")

    with valkey(run, 4, without_slots=1) as system, contextlib.ExitStack() as stack, filled(run, system, system.hosts) as load:
        peers = [stack.enter_context(contextlib.closing(Peer(CLUSTER_PORT, host, system.files))) for host in system.hosts]
        figures = measure(load, begin, lambda: len([each for each in peers[3].slots()[peers[3].id] if each[0].isdigit()]) == 3)
    return figures


def measure_joins(run: Run) -> None:
    run.need_network()
    ways = {"Godwit": join_godwit, **({"Valkey": join_valkey} if has_valkey("joins of Valkey") else {})}
    with network():
        rounds = run.others["joins"] = [{name: join(run) for name, join in ways.items()} for _ in range(run.rounds)]
    print("All figures are milliseconds: the median round, and the highest one in brackets.\n")
    show_markdown("server", *rounds[0]["Godwit"])
    show_markdown(*["---"] * (1 + len(rounds[0]["Godwit"])))
    for name in ways:
        columns = zip(*(each[name].values() for each in rounds))
        show_markdown(name, *[f"{statistics.median(column):.1f} ({max(column):.1f})" for column in columns])
