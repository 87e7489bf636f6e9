# SPDX-License-Identifier: BSD-3-Clause
"""One run of scripts/bench: its options, its CPUs, and what it has found so far."""
import argparse
import contextlib
import os
import pathlib
import re
import shutil
import tempfile
from collections.abc import Callable, Iterator
from typing import Any, TypeVar

from benchmark.figures import Figures
from benchmark.machine import Pace, is_steady, machine
from benchmark.process import Failed, generator_result

T = TypeVar("T")
KEYS, BIG_KEYS = 1_000_000, 8_000_000
KEY_SIZE, VALUE_SIZE = 16, 32
REPEATS_MAX = 3
BATCHES = (1, 2, 4, 8, 16, 28)  # as many answers as fit a datagram
# With these options godwit-bench sends from 64 ports in turn. Without them it uses one, and a node on sockets then gives a whole burst
# of replies to the kernel as one message, which real clients do not allow.
MANY_CLIENTS = "--sessions", "64", "--spread"
# Figure -> options of the generator; each is one kind of operation on keys chosen evenly.
FIGURES: dict[str, list[str]] = {"get1_ops": [], "get16_ops": ["--ops", "16"], "set1_ops": ["--mix", "set=1"],
                                 "set16_ops": ["--mix", "set=1", "--ops", "16"]}


class Run:
    def __init__(self, args: argparse.Namespace) -> None:
        self.build = pathlib.Path(args.build)
        self.results = self.build / "bench" / "results.json"
        self.quick: bool = args.quick
        self.rounds: int = args.rounds or (2 if args.quick else 5)
        self.rounds_given: int | None = args.rounds
        self.seconds: float = args.seconds or (1 if args.quick else 3)
        self.seconds_given: float | None = args.seconds
        self.rows: list[str] = args.rows
        self.fewer_keys: int = args.fewer_keys
        self.key_divisor: int = (2 if args.quick else 1) * args.fewer_keys  # of the benchmarks of moves
        self.has_control_cpu: bool = args.control_cpu
        self.follows_map: bool = not args.one_node
        self.protocols: list[str] = args.protocols
        self.node_build = pathlib.Path(args.node_build or args.build)
        self.release_build = self.build / "releases" / "optimized"
        self.node_options: dict[str, str] = dict(args.set)
        self.generator_options: str = args.generator
        self.repeats_max = 1 if args.quick else REPEATS_MAX
        self.keys: int = args.keys
        self.items: int = args.items
        self.value_size: int = args.value_size
        self.workers: list[int] = args.workers
        self.nodes: list[int] = args.nodes
        self.requests: re.Pattern[str] = args.requests
        self.cpus = sorted(os.sched_getaffinity(0))
        if len(self.cpus) < 2:
            raise Failed("needs two CPUs, one for the server and one for the generator")
        self.server_cpu, self.generator_cpu = self.cpus[:2]
        self.has_network: bool = args.inside
        self.plots = pathlib.Path(args.plots or self.build / "bench")
        self.machine = machine(self.build)
        self.pace = Pace(self.build, (self.server_cpu, self.generator_cpu))
        self.figures = Figures()
        self.efficiency: dict[str, float] = {}  # figures.EFFICIENCY has their targets; what they come from goes to 'others'
        self.others: dict[str, Any] = {}
        self.invalid: list[dict[str, Any]] = []

    def need_network(self) -> None:
        if not self.has_network:
            raise Failed("what passes through the kernel is measured in a network namespace: run as root, with iproute2 installed")

    @contextlib.contextmanager
    def folder(self) -> Iterator[pathlib.Path]:
        path = pathlib.Path(tempfile.mkdtemp(prefix="godwit-bench."))
        try:
            yield path
        finally:
            shutil.rmtree(path, ignore_errors=True)

    def generate(self, argv: list[str], folder: pathlib.Path, *options: object) -> dict[str, Any]:
        """A run of godwit-bench. An invalid one (on a shared machine somebody took a CPU) is tried once more, then kept as such."""
        argv = [*argv, "--warmup", "0.5", *map(str, options)]
        result = generator_result(argv, folder / "result.json")
        if not result["valid"]:
            result = generator_result(argv, folder / "result.json")
        if not result["valid"]:
            self.invalid.append({"options": [*map(str, options)], "reasons": result["invalid_reasons"]})
        return result

    def at_one_pace(self, name: str, measure: Callable[[], T]) -> T:
        """What measure() returns, once the machine is as fast after it as before."""
        for repeated in range(1 + self.repeats_max):
            before = self.pace.ask()
            value = measure()
            after = self.pace.ask()
            if is_steady(before, after) or repeated == self.repeats_max:
                break
            print(f"  {name:28s} again: a cache line to the other CPU and back took {before:.0f} ns before, {after:.0f} after", flush=True)
        return value

    def best_by_batch(self, measure: Callable[[int], float]) -> dict[int, float]:
        """For each number of operations in a request the best of several passes: what others took only ever slows a run down."""
        passes = [{ops: measure(ops) for ops in BATCHES} for _ in range(1 if self.quick else 3)]
        return {ops: max(rates[ops] for rates in passes) for ops in BATCHES}

    def summary(self) -> dict[str, Any]:
        return {"machine": self.machine, **self.figures.summary(), **self.others, "efficiency": self.efficiency,
                "invalid_runs": self.invalid, "pace": self.pace.summary(self.figures.values("echo_pps"))}


def ops_per_s(result: dict[str, Any]) -> float:
    return float(result["throughput"]["ops_per_s"])
