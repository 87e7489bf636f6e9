# SPDX-License-Identifier: BSD-3-Clause
"""Small items arrive at a node that has never held so many, so its index has to grow. Nothing is warmed up, and nodes are on sockets."""
import contextlib
import dataclasses
import pathlib
import statistics
import time
from collections.abc import Callable, Iterator

from benchmark.machine import use_free_pages
from benchmark.move_rig import LIKE_LIBGODWIT, WITH_WRITES, scratch
from benchmark.move_round import CALM_S, Figures, medians
from benchmark.pair import MOVE_S_MAX, Node, Pair, pair
from benchmark.process import Failed, cpu_ns, wait_until
from benchmark.run import VALUE_SIZE, Run
from benchmark.steps import Load, stepped_load

KEYS, PARTITIONS = 4_000_000, 64
JOIN_RATE = 30_000
POLL_S = 0.05
NEW_BYTES_PER_KEY = 256  # more than an arrival takes


def order(node: Node, path: str) -> None:
    status, body = node.request(path, {})
    if status >= 300:
        raise Failed(f"node {node.name} answers {path} with {status}: {body.decode()}")


def wait_for(what: str, is_so: Callable[[], bool]) -> None:
    wait_until(what, is_so, MOVE_S_MAX, POLL_S)


def first_move(nodes: Pair) -> float:
    """An empty node takes all that a node of weight 0 has."""
    order(nodes.nodes["b"], "/v1/rebalance")
    wait_for("all partitions to move", lambda: len(nodes.nodes["b"].owned()) == PARTITIONS)
    return 1


def by_hand(nodes: Pair) -> float:
    """Each partition is ordered alone, so the target cannot know how many will follow."""
    return nodes.move("b").share


def join(nodes: Pair) -> float:
    """An empty node takes its half."""
    order(nodes.nodes["b"], "/v1/rebalance")
    wait_for("half of the partitions to move", lambda: len(nodes.nodes["b"].owned()) == PARTITIONS // 2)
    return 0.5


def failover(nodes: Pair) -> float:
    """One of three nodes is killed, and the others make its copies again."""
    def holders() -> list[set[str]]:
        return [{each["owner"], *each["backups"]} for each in nodes.nodes["a"].partitions()]

    share = sum("c" in each for each in holders()) / PARTITIONS
    nodes.nodes.pop("c").server.process.kill()
    wait_for("the copies to be restored", lambda: all(each == {"a", "b"} for each in holders()))
    return share


@dataclasses.dataclass(frozen=True)
class Arrival:
    cause: Callable[[Pair], float]  # returns the share of the keys that have arrived
    weights: tuple[int, ...] = (100, 100)  # by node; three nodes keep two copies
    rate: int = 0  # of requests meanwhile


ARRIVAL_ROWS = {"first-move": Arrival(first_move, (0, 100)), "by-hand": Arrival(by_hand), "join": Arrival(join, rate=JOIN_RATE),
                "failover": Arrival(failover, (100, 100, 100))}


@contextlib.contextmanager
def loaded(run: Run, build: pathlib.Path, arrival: Arrival, keys: int) -> Iterator[tuple[Pair, Load]]:
    """Every key is read and compared when the block has ended. The generator would go on asking a dead node, so it ends before a failover,
    and the items are counted instead."""
    options = [{"data.port.kind": "socket", "data.address": f"127.0.0.{11 + number}/8", "cluster.weight": weight, **run.node_options}
               for number, weight in enumerate(arrival.weights)]
    generator = [run.build / "godwit-bench", "--steps", "--quiet", "--verify", "--load", keys, "--value-size", VALUE_SIZE, "--server",
                 "127.0.0.11", "--mix", WITH_WRITES, "--take-turns", "--follow-map", *LIKE_LIBGODWIT]
    with scratch() as folder, pair(build, folder, options, [()] * len(options), PARTITIONS) as nodes, contextlib.ExitStack() as stack:
        if arrival.cause is failover:
            nodes.share_out(2)
        load = stack.enter_context(stepped_load(generator, folder, keys))
        if arrival.cause is failover:
            stack.close()
        yield nodes, load
        stored = sum(count for name, count in nodes.metrics().items() if name.partition("{")[0] == "godwit_items")
        load.wrong += abs(round(stored) - keys * (len(options) - 1))


def settled_cpu_ns(nodes: Pair) -> int:
    """Of the first two nodes, once they have dropped what they gave away and their indexes have grown."""
    Pair.settle(nodes)
    wait_for("the indexes to grow", lambda: not any('"is_growing":true' in node.get("/v1/status").replace(" ", "")
                                                    for node in nodes.nodes.values()))
    time.sleep(CALM_S)
    return sum(cpu_ns(nodes.nodes[name].server.process.pid) for name in "ab")


def one_round(run: Run, build: pathlib.Path, arrival: Arrival) -> Figures:
    keys = KEYS // run.fewer_keys
    with loaded(run, build, arrival, keys) as (nodes, load):
        before_ns = settled_cpu_ns(nodes)
        use_free_pages(keys * NEW_BYTES_PER_KEY)
        start = time.monotonic()
        if arrival.rate:
            load.tell(f"rate {arrival.rate}")
        share = arrival.cause(nodes)
        seconds = time.monotonic() - start
        p99_us = load.tell("pause")["latency_us"]["p99"] if arrival.rate else None
        key_ns = (settled_cpu_ns(nodes) - before_ns) / (share * keys)
    return {"key_ns": key_ns, "seconds": seconds, "p99_us": p99_us, "failed": load.failed, "wrong": load.wrong}


def measure_row(run: Run, name: str) -> Figures:
    """Each round starts new nodes of this build and of the last release, and the two take turns in going first."""
    builds = {"now": run.node_build} | ({"release": run.release_build} if (run.release_build / "godwitd").exists() else {})
    rounds: dict[str, list[Figures]] = {which: [] for which in builds}
    for number in range(run.rounds):
        for which in sorted(builds, reverse=number % 2 == 1):
            found = one_round(run, builds[which], ARRIVAL_ROWS[name])
            rounds[which].append(found)
            p99 = "" if found["p99_us"] is None else f", p99 {found['p99_us']:,.0f} us"
            print(f"  {name:12s}{which:8s}{found['key_ns']:6,.0f} ns of CPU for a key, {found['seconds']:5.1f} s{p99}", flush=True)
            if which == "now" and (found["failed"] or found["wrong"]):
                run.invalid.append({"options": [name], "reasons": [f"{found['failed']} requests failed, {found['wrong']} were wrong"]})
    row: Figures = {which: medians(each) for which, each in rounds.items()}
    if "release" in rounds:
        row["ratio"] = statistics.median(now["key_ns"] / old["key_ns"] for now, old in zip(rounds["now"], rounds["release"]))
        run.efficiency[f"{name.replace('-', '_')}_cpu_ratio"] = row["ratio"]
    return row


def measure_arrivals(run: Run) -> None:
    run.need_network()
    run.others["arrivals"] = {name: measure_row(run, name) for name in ARRIVAL_ROWS if name in run.rows or not run.rows}
