# SPDX-License-Identifier: BSD-3-Clause
"""What requests notice while all partitions of a node move to another one: latency and moved partitions over time."""
import time

from benchmark.layout import choose_layout
from benchmark.move_rig import Rig
from benchmark.move_round import Data, Figures, GodwitRounds
from benchmark.pair import PARTITIONS
from benchmark.run import Run

DATA = Data(100, 200_000)
INTERVAL_S = 0.05
BESIDE_S = 0.6  # before the move, and after it
LOAD_SHARE = 0.1  # of the peak, which both nodes and the client reach on the same CPUs


def through_a_move(rounds: GodwitRounds, rate: float) -> Figures:
    """One move of all partitions, beside 'rate' operations a second."""
    nodes = rounds.cluster
    if nodes.nodes[nodes.target].owned():  # a move is half done
        nodes.move_all()
        nodes.settle()
    target = nodes.nodes[nodes.target]
    intervals: list[Figures] = []
    moved: list[tuple[float, int]] = []
    failed = rounds.load.failed
    rounds.begin(f"rate {max(1, round(rate))}")
    start = time.monotonic()

    def sample() -> bool:
        from_s = intervals[-1]["from_s"] + intervals[-1]["seconds"] if intervals else 0.0
        if time.monotonic() - start >= from_s + INTERVAL_S:
            step = rounds.load.tell("mark")
            intervals.append({"from_s": from_s, "seconds": step["seconds"], "ops_per_s": step["served"] / step["seconds"],
                              "latency_us": step["latency_us"]})
            moved.append((time.monotonic() - start, len(target.owned())))
        return True

    def watch(seconds: float) -> None:
        end = time.monotonic() + seconds
        while sample() and time.monotonic() < end:
            time.sleep(INTERVAL_S / 10)

    watch(BESIDE_S)
    began_s = time.monotonic() - start
    seconds = nodes.move_all(sample).seconds
    watch(BESIDE_S)
    rounds.load.tell("pause")
    nodes.settle()
    return {"rate_ops_per_s": round(rate), "keys": rounds.data.keys, "value_size": rounds.data.value_size, "partitions": PARTITIONS,
            "lost": rounds.load.failed - failed, "intervals": intervals, "moved": moved, "began_s": began_s, "seconds": seconds}


def measure_timeline(run: Run) -> None:
    """Through the kernel."""
    run.need_network()
    with Rig(run.build, run.build, choose_layout(run.cpus), run.seconds).sockets(DATA, "get=9,set=1") as rounds:
        found = run.others["migration_timeline"] = through_a_move(rounds, rounds.peak() * LOAD_SHARE)
    print(f"moving {PARTITIONS} partitions at {found['rate_ops_per_s']:,} requests a second took {found['seconds']:.1f} s; "
          f"{found['lost']} requests were lost")
