# SPDX-License-Identifier: BSD-3-Clause
"""Godwit without the kernel: over memif, beside an echo of the same frames."""
import contextlib
import pathlib
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

from benchmark.figures import BYPASS
from benchmark.machine import is_steady
from benchmark.process import Failed, Server
from benchmark.run import BIG_KEYS, FIGURES, KEY_SIZE, VALUE_SIZE, Run, ops_per_s
from benchmark.servers import NODE, godwitd, reflector

OURS = "10.77.0.1/24"
BIG_FIGURES = {"get1_8m_ops": FIGURES["get1_ops"], "get16_8m_ops": FIGURES["get16_ops"]}
LOAD_SHARES = (0.1, 0.3, 0.5, 0.6, 0.7, 0.8, 0.85, 0.9, 0.95, 1.0)
LOAD_SHARES_QUICK = (0.2, 0.5, 0.8, 0.95)
# Datagrams that an open loop sent late. An idle virtual machine stops its threads for about the first share of the time. That decides p99,
# for latency counts from planned times, and so it does for the echo. A generator that is too slow falls behind, and most are late.
LATE_SHARE_OF_P99, LATE_SHARE_MAX = 0.01, 0.1


class Memif:
    """A node and a reflector that take turns on the server's CPU: each stands still while the other one is measured."""

    def __init__(self, run: Run, folder: pathlib.Path, servers: contextlib.ExitStack) -> None:
        self.run, self.folder, self.servers = run, folder, servers
        self.reflectors: list[Server] = []
        self.echo_latest: float | None = None
        self.node: Server
        self.empty_bytes = 0  # of the node, before it had items

    def ask(self, socket: str, *options: object, cpus: str = "") -> dict[str, Any]:
        argv = [str(self.run.build / "godwit-bench"), "--port", f"memif:{self.folder}/{socket}", "--server", NODE, "--ip", OURS, "--cpus",
                cpus or str(self.run.generator_cpu)]
        return self.run.generate(argv, self.folder, *options)

    def ask_reflector(self, *options: object) -> dict[str, Any]:
        """DPDK's may crash when a client leaves: its driver unmaps memory that is being polled. Then there is a new one."""
        if not self.reflectors or self.reflectors[-1].process.poll() is not None:
            path = self.folder / f"echo{len(self.reflectors)}.sock"
            self.reflectors.append(self.servers.enter_context(reflector(path, self.run.server_cpu)))
        with self.reflectors[-1].running():
            return self.ask(f"echo{len(self.reflectors) - 1}.sock", "--echo", "--duration", self.run.seconds, *options)

    def echo(self) -> float:
        value = ops_per_s(self.ask_reflector())
        self.run.figures.note("echo_pps", value, BYPASS)
        return value

    def measure(self, keys: int, *options: object) -> dict[str, Any]:
        with self.node.running():
            return self.ask("node.sock", "--keys", keys, "--duration", self.run.seconds, *options)

    def throughput(self, keys: int, *options: object) -> float:
        return ops_per_s(self.measure(keys, *options))

    @contextlib.contextmanager
    def loaded_node(self, keys: int, memory: str) -> Iterator[Server]:
        """It stands still but for measure()."""
        options = {"data.address": f"{NODE}/24", "data.idle": "spin", "data.cores": self.run.server_cpu, "storage.memory": memory,
                   "data.port.kind": "memif", "data.port.device": f"{self.folder}/node.sock"}
        with godwitd(self.folder, self.run.build, options) as self.node:
            self.empty_bytes = self.node.resident_bytes()
            self.ask("node.sock", "--load", keys, "--duration", 0)
            with self.node.paused():
                yield self.node

    def between_echoes(self, name: str, measure: Callable[[], float]) -> None:
        """Notes what measure() returns, once the echoes before and after it agree. The second one is the next figure's first."""
        for repeated in range(1 + self.run.repeats_max):
            before = self.echo_latest or self.echo()
            value = measure()
            self.echo_latest = after = self.echo()
            if is_steady(before, after) or repeated == self.run.repeats_max:
                break
            print(f"  {name:28s} {value:>14,.0f}   again: the echo went from {before:,.0f} to {after:,.0f}", flush=True)
        self.run.figures.note(name, value, BYPASS, (before, after), repeated)


@contextlib.contextmanager
def memif(run: Run) -> Iterator[Memif]:
    with run.folder() as folder, contextlib.ExitStack() as servers:
        yield Memif(run, folder, servers)


def measure_peak(run: Run) -> None:
    """Throughput, one by one and in batches; each round has a node of its own."""
    with memif(run) as bench:
        for number in range(run.rounds):
            print(f"round {number + 1} of {run.rounds}, {run.keys:,} keys")
            with bench.loaded_node(run.keys, "512M"):
                for name, options in FIGURES.items():
                    bench.between_echoes(name, partial(bench.throughput, run.keys, *options))


def at_rate(rate: float) -> list[object]:
    return ["--rate", int(rate), "--late-share", f"{100 * LATE_SHARE_MAX:g}"]


def half_load(run: Run, bench: Memif) -> dict[str, Any]:
    """At half the peak, which is taken right before, beside an echo at the same rate."""
    peak = bench.throughput(run.keys)
    half = point(bench.measure(run.keys, *at_rate(peak / 2)), peak)
    echo = point(bench.ask_reflector(*at_rate(peak / 2)), peak)
    print("  latency at half load, us:    " + "  ".join(f"{name} {half[name]:.1f}" for name in ("p50", "p99", "p99_9", "max")) +
          f"   p99 {half['p99'] / echo['p99']:.1f} x that of an echo" +
          ("" if half["valid"] and echo["valid"] else
           f"   not valid; {half['late_share']:.1%} were sent late, to the echo {echo['late_share']:.1%}"))
    return {**half, "echo": echo, "p99_ratio_to_echo": half["p99"] / echo["p99"]}


def measure_latency(run: Run) -> None:
    """Latency of GETs, one per datagram, from planned send times: at half the peak, and at more and less."""
    with memif(run) as bench, bench.loaded_node(run.keys, "512M"):
        rounds = sorted((half_load(run, bench) for _ in range(run.rounds)), key=lambda found: float(found["p99_ratio_to_echo"]))
        valid = [found for found in rounds if found["valid"] and found["echo"]["valid"]]
        median = (valid or rounds)[len(valid or rounds) // 2]
        run.others["latency_half_load"] = {**median, "valid": bool(valid), "rounds": rounds}
        print(f"  latency at half load, median of {len(valid)} valid rounds: p99 {median['p99_ratio_to_echo']:.1f} x that of an echo"
              if valid else "  latency at half load: no round was valid, so p99 says nothing about the node")
        peak = bench.throughput(run.keys)
        invalid = list(run.invalid)
        shares = LOAD_SHARES_QUICK if run.quick else LOAD_SHARES
        curve = [point(bench.measure(run.keys, *at_rate(peak * share)), peak) for share in shares]
        # beyond the knee a run cannot be valid, which is no fault of the others
        run.invalid = invalid
    run.others["latency_by_load"] = {"peak_ops": peak, "points": curve}


def point(result: dict[str, Any], peak: float) -> dict[str, Any]:
    """Of an open loop."""
    rate = result["config"]["rate_ops_per_s"]
    answered = list(result["operations"].values())
    if not answered:
        raise Failed(f"nothing was answered at {rate:,.0f} operations a second")
    late_share = result["lateness"]["late_share"]
    return {"rate_ops_per_s": int(rate), "share_of_peak": rate / peak, "valid": result["valid"] and late_share <= LATE_SHARE_OF_P99,
            "late_share": late_share, **answered[0]["latency_us"]}


def measure_big(run: Run) -> None:
    """Eight million keys: memory per item, and GETs that miss every cache."""
    with memif(run) as bench, bench.loaded_node(BIG_KEYS, "2G") as server:
        with server.running():
            loaded = server.settled_resident_bytes()
        run.others["memory"] = {"items": BIG_KEYS, "resident_empty_bytes": bench.empty_bytes, "resident_bytes": loaded}
        run.figures.note("memory_bytes_per_item_8m", loaded / BIG_KEYS - (KEY_SIZE + VALUE_SIZE))
        for _ in range(1 if run.quick else run.rounds):
            for name, options in BIG_FIGURES.items():
                bench.between_echoes(name, partial(bench.throughput, BIG_KEYS, *options))


def measure_batches(run: Run) -> dict[int, float]:
    """GETs a second by operations per datagram."""
    with memif(run) as bench, bench.loaded_node(run.keys, "512M"):
        return run.best_by_batch(lambda ops: bench.throughput(run.keys, "--ops", ops))


def measure_workers(run: Run) -> None:
    """Several workers, each with a CPU of its own and one for its generator; beside one worker right before."""
    counts = run.workers or [count for count in (2, 4, 8) if 2 * count <= len(run.cpus)]
    if not counts:
        print(f"several workers: skipped, needs 4 CPUs and there are {len(run.cpus)}")
        return
    for count in (1, *counts):
        with memif(run) as bench:
            measure_workers_with(run, bench, count)


def measure_workers_with(run: Run, bench: Memif, count: int) -> None:
    """With fewer CPUs than threads these share them, which tries the program but measures nothing."""
    cpus = [run.cpus[i % len(run.cpus)] for i in range(2 * count)]
    options = {"data.address": f"{NODE}/24", "data.workers": count, "data.cores": ",".join(map(str, sorted(set(cpus[:count])))),
               "storage.memory": "1G", "data.port.kind": "memif", "data.port.device": f"{bench.folder}/node.sock",
               "data.idle": "spin" if 2 * count <= len(run.cpus) else "adaptive"}
    asks: list[object] = ["--workers", count, "--queues", count]
    clients = ",".join(map(str, cpus[count:]))
    with godwitd(bench.folder, run.build, options):
        bench.ask("node.sock", *asks, "--load", run.keys, "--duration", 0, cpus=clients)
        for name, more in FIGURES.items():
            result = bench.ask("node.sock", *asks, "--keys", run.keys, "--duration", run.seconds, *more, cpus=clients)
            run.figures.note(f"workers{count}_{name}", ops_per_s(result), BYPASS)
