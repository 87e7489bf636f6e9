# SPDX-License-Identifier: BSD-3-Clause
"""What a request costs in a cluster with two copies, beside a Valkey cluster. docs/reference/performance.md has the method."""
import concurrent.futures
import dataclasses
import functools
import json
import shutil
import statistics
from collections.abc import Callable, Mapping
from typing import Any

from benchmark.plots import draw
from benchmark.process import output_of, program_of
from benchmark.production_rig import DATA_HOSTS, System, ask, delay, godwit, network, valkey
from benchmark.run import Run

SECONDS = 0.5
CLIENTS = 51
KEYS_MAX, BYTES_MAX = 20_000, 24_000_000  # of each size
MANY = 50  # keys of an MGET
SIZES = (100, 1000, 2000, 4096, 10_000, 32_768, 100_000, 500_000, 1_000_000)
WAYS = {"Redis' port": "resp", "memcached's port": "memcached", "libgodwit": "library"}
ROUND_TRIP_US = 10_000
DELAYED = [*[(command, size, 1) for command in ("get", "set") for size in (1000, 4096, 32_768, 500_000)],
           *[("get", size, MANY) for size in (1000, 2000, 4096, 32_768)]]
UNLOCK = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0"


@dataclasses.dataclass(frozen=True)
class Row:
    commands: str  # of one request, as valkey-benchmark takes them
    size: int = 100
    depth: int = 1  # of the pipeline
    clients: int = CLIENTS
    rate: int = 0  # requests a second; 0: as many as are answered


GET, SET = "GET {key}", "SET {key} __data__"
ROWS_OF_ONE = {"one node: GET of 100 bytes": Row(GET), "one node: GET of 32 KB": Row(GET, 32_768)}
ROWS = {
    "GET of 100 bytes": Row(GET),
    "the same, 16 pipelined": Row(GET, depth=16),
    "the same, 3,000 a second": Row(GET, clients=3, rate=3000),
    "SET of 100 bytes": Row(SET),
    "lock and unlock": Row("SET {lock} token NX PX 30000 ; EVALSHA {unlock} 1 {lock} token"),
    "GET of 4 KB": Row(GET, 4096),
    "MGET of 50 times 4 KB": Row("MGET" + " {key}" * MANY, 4096),
    "SET of 32 KB": Row(SET, 32_768),
    "GET of 500 KB": Row(GET, 500_000),
}


def keys_of_host(system: System, size: int) -> int:
    return max(CLIENTS, min(KEYS_MAX, BYTES_MAX // size)) // len(system.hosts)


@dataclasses.dataclass
class SizedLoad:
    """A load of tests/bench/sized_load.c."""
    run: Run
    system: System
    way: str
    command: str
    size: int
    batch: int = 1

    def generate(self, clients: int, seconds: float) -> dict[str, float]:
        hosts = (DATA_HOSTS if self.way == "library" else self.system.hosts)[:clients]
        numbers = self.size, self.batch, keys_of_host(self.system, self.size), clients // len(hosts), seconds
        targets = [word for host, tag in zip(hosts, self.system.tags) for word in (host, f"{tag}{self.size}:")]
        found: dict[str, float] = json.loads(
            output_of([program_of(self.run.build, "sized_load"), self.way, self.command, *map(str, numbers), *targets]))
        return found

    def cost_us(self, seconds: float) -> float:
        before = self.system.cpu_us()
        requests = self.generate(CLIENTS, seconds)["requests"]
        return (self.system.cpu_us() - before) / requests


def store(run: Run, system: System, size: int) -> None:
    SizedLoad(run, system, "resp", "set", size).generate(CLIENTS, 0)


class RowLoad:
    """One valkey-benchmark for each host. It takes a number of requests, which is chosen by their cost in the run before."""

    def __init__(self, run: Run, system: System, row: Row) -> None:
        self.system, self.row = system, row
        (self.unlock,) = {ask(host, "script", "load", UNLOCK) for host in system.hosts}
        self.rate = 0.0  # requests in a CPU second of the servers
        store(run, system, row.size)
        for _ in range(2):
            self.cost_us(SECONDS / 2)

    def argv(self, host: str, tag: str, pipelines: int) -> list[str]:
        row, hosts = self.row, len(self.system.hosts)
        request = row.commands.format(key=f"{tag}{row.size}:__rand_int__", lock=f"{tag}lock:__rand_1st__", unlock=self.unlock)
        waits = ["WAIT 1 0"] if self.system.is_valkey and request.startswith("SET") else []
        words = " ; ".join([request] * row.depth + waits).split()
        options = {"-h": host, "-c": row.clients // hosts, "-n": pipelines * (words.count(";") + 1), "-d": row.size,
                   "-r": keys_of_host(self.system, row.size), **({"--rps": row.rate // hosts} if row.rate else {})}
        return ["valkey-benchmark", "-q", *[str(word) for option in options.items() for word in option], "--", *words]

    def cost_us(self, seconds: float) -> float:
        system, row = self.system, self.row
        pipelines = max(round((row.rate or self.rate) * seconds / row.depth), 4 * row.clients) // len(system.hosts)
        requests = pipelines * row.depth * len(system.hosts)
        before = system.cpu_us()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(output_of, map(functools.partial(self.argv, pipelines=pipelines), system.hosts, system.tags)))
        cost_us = (system.cpu_us() - before) / requests
        self.rate = 1e6 / cost_us
        return cost_us


def take_turns(run: Run, loads: Mapping[str, Callable[[float], float]]) -> dict[str, list[float]]:
    rounds = [{name: cost_us(run.seconds_given or SECONDS) for name, cost_us in loads.items()} for _ in range(run.rounds)]
    return {name: [costs[name] for costs in rounds] for name in loads}


def show(name: str, *cells: float | str) -> None:
    print(f"{name:36}" + "".join(f"{cell:>18}" if isinstance(cell, str) else f"{cell:18.1f}" for cell in cells), flush=True)


def measure_rows(run: Run, ours: System, theirs: System, rows: Mapping[str, Row]) -> dict[str, Any]:
    found = {}
    for name, row in rows.items():
        costs = take_turns(run, {"godwit_us": RowLoad(run, ours, row).cost_us, "valkey_us": RowLoad(run, theirs, row).cost_us})
        ratios = [our / their for our, their in zip(*costs.values())]
        found[name] = {**costs, "ratios": ratios}
        show(f"  {name}", *[statistics.median(values) for values in costs.values()], f"{statistics.median(ratios):.2f}",
             f"{min(ratios):.2f} to {max(ratios):.2f}")
    return found


def measure_sizes(run: Run, ours: System, theirs: System, command: str) -> dict[str, dict[int, float]]:
    ways = {**{name: (ours, way) for name, way in WAYS.items()}, "Valkey": (theirs, "resp-wait")}
    found: dict[str, dict[int, float]] = {name: {} for name in ways}
    show(f"CPU microseconds for a {command.upper()}", *ways)
    for size in SIZES:
        loads = {name: SizedLoad(run, system, way, command, size).cost_us for name, (system, way) in ways.items()}
        for name, costs in take_turns(run, loads).items():
            found[name][size] = statistics.median(costs)
        show(f"  {size:,} bytes", *[by_size[size] for by_size in found.values()])
    return found


def measure_round_trips(run: Run, ours: System) -> dict[str, dict[str, float]]:
    found = {}
    show(f"time in round trips of {ROUND_TRIP_US // 1000} ms", *WAYS)
    with delay(run, ROUND_TRIP_US):
        for command, size, batch in DELAYED:
            name = f"{command.upper()} of {batch} x {size:,} bytes"
            found[name] = {title: SizedLoad(run, ours, way, command, size, batch).generate(1, SECONDS)["mean_us"] / ROUND_TRIP_US
                           for title, way in WAYS.items()}
            show(f"  {name}", *found[name].values())
    return found


def measure_production(run: Run) -> None:
    run.need_network()
    if missing := [name for name in ("valkey-server", "valkey-cli", "valkey-benchmark") if not shutil.which(name)]:
        print(f"production: skipped, {missing[0]} of Valkey 9 is not on the PATH")
        return
    for name in "sized_load", "delay_line":
        program_of(run.build, name)
    show("CPU microseconds for a request", "Godwit", "Valkey", "ratio", "its rounds")
    with network():
        with godwit(run, 1) as ours, valkey(run, 1) as theirs:
            rows = measure_rows(run, ours, theirs, ROWS_OF_ONE)
        with godwit(run, 3) as ours, valkey(run, 3) as theirs:
            rows |= measure_rows(run, ours, theirs, ROWS)
            for size in SIZES:
                store(run, ours, size)
                store(run, theirs, size)
            sizes = {command.upper(): measure_sizes(run, ours, theirs, command) for command in ("get", "set")}
            run.others |= {"production": rows, "cost_by_size": sizes, "round_trips": measure_round_trips(run, ours)}
    draw({"cost_by_size": sizes}, run.plots)
