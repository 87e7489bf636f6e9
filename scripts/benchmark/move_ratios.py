# SPDX-License-Identifier: BSD-3-Clause
"""Moves of small items beside those of the last release: what a key costs, and how fast keys move beside requests."""
import dataclasses
import statistics
import time
from collections.abc import Callable

from benchmark.move_rig import Rig
from benchmark.move_round import CALM_S, Data, Figures, GodwitRounds
from benchmark.moves import data_of, judge, rig_of
from benchmark.process import cpu_ns
from benchmark.run import Run

SMALL = "v32x16", "v100"


def key_ns(rounds: GodwitRounds) -> float:
    """CPU time of all threads of both nodes, without requests, until the source has dropped its items."""
    def used_ns() -> int:
        return sum(cpu_ns(node.server.process.pid) for node in rounds.cluster.nodes.values())

    time.sleep(CALM_S)
    before = used_ns()
    share = rounds.move().moved.share
    return (used_ns() - before) / (share * rounds.data.keys)


def loaded_mb_per_s(rounds: GodwitRounds) -> float:
    return float(rounds.beside(rounds.peak() / 2, before_s=0)["mb_per_s"])


def compare(run: Run, name: str, rig: Rig, data: Data, measure: Callable[[GodwitRounds], float]) -> Figures:
    """Each round starts new nodes of both builds, and the two take turns in going first."""
    rigs = {"now": rig, "release": dataclasses.replace(rig, node_build=run.release_build)}
    values: dict[str, list[float]] = {which: [] for which in rigs}
    for number in range(run.rounds):
        for which in sorted(rigs, reverse=number % 2 == 1):
            with rigs[which].memif(data) as rounds:
                values[which].append(measure(rounds))
        print(f"  {name:24s} {values['now'][-1]:8.1f}, release {values['release'][-1]:8.1f}", flush=True)
    judge(run, name, rig)
    return {**values, "ratio": statistics.median(now / release for now, release in zip(values["now"], values["release"]))}


def measure_move_ratios(run: Run) -> None:
    if not (run.release_build / "godwitd").exists():
        print(f"bench: there is no {run.release_build}/godwitd, so there are no ratios of moves: `make bench` builds it in a whole clone")
        return
    run.need_network()
    # A worker that waits for the next batch sleeps, so that its CPU time is work. Saves are not to count.
    sleeping = dataclasses.replace(rig_of(run, has_disks=False), node_options={"data.idle": "adaptive", **run.node_options})
    cost = compare(run, "ns of CPU for a key", sleeping, data_of(run, SMALL[0]), key_ns)
    speeds = {name: compare(run, f"{name}: MB/s under load", rig_of(run), data_of(run, name), loaded_mb_per_s) for name in SMALL}
    run.others["move_ratios"] = {"key_ns": cost, "mb_per_s": speeds}
    run.efficiency["move_key_cycles_ratio"] = cost["ratio"]
    run.efficiency["move_loaded_ratio"] = min(speed["ratio"] for speed in speeds.values())
