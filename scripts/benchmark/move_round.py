# SPDX-License-Identifier: BSD-3-Clause
"""One round of the benchmark of moves, the same for Godwit and for the servers beside it: moves without requests, and beside them."""
import dataclasses
import math
import statistics
import time
from collections.abc import Mapping, Sequence
from typing import Any, Protocol

from benchmark.machine import stolen_ms
from benchmark.pair import Moved, Pair
from benchmark.steps import Load, Step

WARMUP_S, WARMUP_RATE = 0.2, 1000
PEAK_S = 0.5
CALM_S = 1.1  # a node may hold moves back for a second after the last request
BEFORE_SHARE = 0.5  # of the time of the moves
SLICE_SECONDS = "godwit_move_slice_seconds_sum"
ATTEMPTS = "godwit_migrations_out_started_total"

Figures = dict[str, Any]


@dataclasses.dataclass(frozen=True)
class Data:
    value_size: int
    keys: int
    ops: int = 1  # in a datagram

    def smaller(self, divisor: int) -> "Data":
        return dataclasses.replace(self, keys=self.keys // divisor)


@dataclasses.dataclass(frozen=True)
class Speed:
    keys_per_s: float
    slice_share: float | None  # of one CPU, in all workers together
    moved: Moved


class Cluster(Protocol):
    def move_all(self) -> Moved: ...

    def move_for(self, seconds: float) -> Moved: ...

    def settle(self) -> None: ...

    def metrics(self) -> Mapping[str, float]: ...


def quantile_us(name: str, share: float, before: Mapping[str, float], after: Mapping[str, float]) -> float | None:
    """Of what a histogram of /metrics counted in between: the upper limit of the bucket, or the last limit for what is beyond all.

    None when there is no such histogram, or it counted nothing.
    """
    buckets = sorted((float(key.split('le="')[1].split('"')[0]), count - before.get(key, 0))
                     for key, count in after.items() if key.startswith(f"{name}_bucket{{"))
    if not buckets or buckets[-1][1] == 0:
        return None
    limits = [limit for limit, count in buckets if count >= share * buckets[-1][1] and math.isfinite(limit)]
    return round(1e6 * (limits[0] if limits else buckets[-2][0]), 3)


def medians(rounds: Sequence[Figures]) -> Figures:
    """Of each figure, over the rounds that have it."""
    values = {name: [each[name] for each in rounds if each[name] is not None] for name in rounds[0]}
    return {name: statistics.median(found) if found else None for name, found in values.items()} | {"rounds": list(rounds)}


@dataclasses.dataclass
class Rounds:
    cluster: Cluster
    load: Load
    data: Data
    seconds: float  # of moving, in each phase
    first_moves: list[Moved] = dataclasses.field(default_factory=list)  # of warm_up()
    last_steps: dict[str, Step] = dataclasses.field(default_factory=dict)  # before and during the moves of the last beside()

    def move(self) -> Speed:
        """Ends when the sources have dropped what they gave away. The speed counts only until the last change of owner."""
        before = self.cluster.metrics().get(SLICE_SECONDS)
        moved = self.cluster.move_for(self.seconds)
        share = None if before is None else (self.cluster.metrics()[SLICE_SECONDS] - before) / moved.seconds
        self.cluster.settle()
        return Speed(moved.share * self.data.keys / moved.seconds, share, moved)

    def mb(self, keys: float) -> float:
        return keys * self.data.value_size / 1e6

    def begin(self, command: str) -> None:
        self.load.tell(command)
        time.sleep(WARMUP_S)
        self.load.tell("mark")

    def warm_up(self) -> None:
        """There and back: the first time, memory is new to the kernel, and the generator has no sessions with the second node."""
        for _ in range(2):
            self.first_moves.append(self.cluster.move_all())
            self.begin(f"rate {WARMUP_RATE}")
            self.load.tell("pause")
        self.cluster.settle()

    def idle(self) -> Speed:
        return self.move()

    def beside(self, rate: float, before_s: float | None = None) -> Figures:
        """Moves beside 'rate' operations a second. 'before_s' is how long these run alone first."""
        metrics = self.cluster.metrics()
        self.begin(f"rate {max(1, round(rate))}")
        time.sleep(self.seconds * BEFORE_SHARE if before_s is None else before_s)
        before = self.load.tell("mark")
        stolen_before_ms = stolen_ms()
        speed = self.move()
        during = self.load.tell("pause")
        stolen_during_ms = stolen_ms() - stolen_before_ms
        after = self.cluster.metrics()
        self.last_steps = {"before": before, "during": during}
        latencies = {f"{name}_{when}_us": step["latency_us"][name] for name in ("p50", "p99", "p99_9")
                     for when, step in self.last_steps.items()}
        return {"offered_per_s": rate, "requests_per_s": during["served"] / during["seconds"], "mb_per_s": self.mb(speed.keys_per_s),
                "keys_per_s": speed.keys_per_s, "slice_share": speed.slice_share, **latencies, "stolen_ms": stolen_during_ms,
                "moves": speed.moved.share, "seconds": speed.moved.seconds, "max_during_us": during["latency_us"]["max"],
                "slice_p99_9_us": quantile_us("godwit_move_slice_seconds", 0.999, metrics, after),
                "slice_p99_us": quantile_us("godwit_move_slice_seconds", 0.99, metrics, after),
                "slice_median_us": quantile_us("godwit_move_slice_seconds", 0.5, metrics, after),
                "parked_median_us": quantile_us("godwit_parked_duration_seconds", 0.5, metrics, after),
                **{name: during[name] for name in ("not_owner_ops", "retry_ops", "retried", "overdue")}}

    def compare(self, rate: float, before_s: float | None = None) -> Figures:
        """The same, right after moves without requests."""
        idle = self.idle()
        return self.set_against(idle, self.beside(rate, before_s))

    def set_against(self, idle: Speed, found: Figures) -> Figures:
        return {**found, "idle_mb_per_s": self.mb(idle.keys_per_s), "idle_keys_per_s": idle.keys_per_s,
                "idle_slice_share": idle.slice_share, "speed_ratio": found["keys_per_s"] / idle.keys_per_s}


@dataclasses.dataclass
class GodwitRounds(Rounds):
    cluster: Pair

    def idle(self) -> Speed:
        time.sleep(CALM_S)
        return super().idle()

    def closed_loop(self) -> float:
        self.begin("peak")
        time.sleep(PEAK_S)
        step = self.load.tell("pause")
        return float(step["served"] / step["seconds"])

    def peak(self) -> float:
        """The lower of two, for a move passes through both: with all partitions on one node, and with half on each."""
        together = self.closed_loop()
        self.cluster.move(self.cluster.target, range(self.cluster.partitions // 2))
        self.cluster.settle()
        return min(together, self.closed_loop())

    def at_half_peak(self) -> Figures:
        peak = self.peak()
        return {"peak_per_s": peak, **self.compare(peak / 2)}

    def with_attempts(self) -> Figures:
        """The same, and the attempts of a move beside the requests, on average."""
        peak = self.peak()
        idle = self.idle()
        moved, begun = self.cluster.moved, self.cluster.metrics()[ATTEMPTS]
        found = self.set_against(idle, self.beside(peak / 2))
        return {"peak_per_s": peak, **found, "attempts": (self.cluster.metrics()[ATTEMPTS] - begun) / (self.cluster.moved - moved)}

    def near_peak(self) -> Figures:
        """At 80 % of the peak, with the requests that failed meanwhile."""
        peak = self.peak()
        failed = self.load.failed
        return {"peak_per_s": peak, **self.beside(0.8 * peak), "failed": self.load.failed - failed}
