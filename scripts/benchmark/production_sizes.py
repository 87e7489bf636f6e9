# SPDX-License-Identifier: BSD-3-Clause
"""What values of each size cost at each port of three nodes. docs/reference/performance.md has the method."""
import statistics

from benchmark.plots import VALKEY_ALIAS, draw
from benchmark.process import program_of
from benchmark.production import MANY, SECONDS, show, take_turns
from benchmark.production_rig import System, delay, godwit, has_valkey, network, valkey
from benchmark.run import Run

SIZES = (100, 1000, 2000, 4096, 10_000, 32_768, 100_000, 500_000, 1_000_000)
WAYS = {"Redis' port": "plain", "memcached's port": "memcached", "libgodwit": "library"}
WRITES = {"get": 0, "set": 100}
ROUND_TRIP_US = 10_000
DELAYED = [*[(command, size, 1) for command in ("get", "set") for size in (1000, 4096, 32_768, 500_000)],
           *[("get", size, MANY) for size in (1000, 2000, 4096, 32_768)]]


def measure_sizes(run: Run, ways: dict[str, tuple[System, str]], command: str) -> dict[str, dict[int, float]]:
    found: dict[str, dict[int, float]] = {name: {} for name in ways}
    show(f"CPU microseconds for a {command.upper()}", *ways)
    for size in SIZES:
        loads = {name: system.clients(way, size, writes=WRITES[command], wait=int(name == "Valkey"))
                 for name, (system, way) in ways.items()}
        for name, costs in take_turns(run, loads).items():
            found[name][size] = statistics.median(costs)
        show(f"  {size:,} bytes", *[by_size[size] for by_size in found.values()])
    return found | {VALKEY_ALIAS: found["Valkey"]}


def round_trips(ours: System, way: str, command: str, size: int, batch: int) -> float:
    with ours.clients(way, size, server=ours.way(way)["server"][0], clients=1, batch=batch, writes=WRITES[command]) as turn:
        return 1e6 / turn(SECONDS)["requests_per_s"] / ROUND_TRIP_US


def measure_round_trips(run: Run, ours: System) -> dict[str, dict[str, float]]:
    found = {}
    show(f"time in round trips of {ROUND_TRIP_US // 1000} ms", *WAYS)
    with delay(run, ROUND_TRIP_US):
        for command, size, batch in DELAYED:
            name = f"{command.upper()} of {batch} x {size:,} bytes"
            found[name] = {title: round_trips(ours, way, command, size, batch) for title, way in WAYS.items()}
            show(f"  {name}", *found[name].values())
    return found


def measure_production_sizes(run: Run) -> None:
    run.need_network()
    if not has_valkey("sizes"):
        return
    for name in "tcp_load", "delay_line":
        program_of(run.build, name)
    with network(), godwit(run, 3, {}) as ours, valkey(run, 3) as theirs:
        ways = {"Redis' port, owner": (ours, "cluster"), **{name: (ours, way) for name, way in WAYS.items()}, "Valkey": (theirs, "cluster")}
        for size in SIZES:
            for system, way in (ours, "cluster"), (ours, "plain"), (theirs, "cluster"):
                system.fill(way, size)
        sizes = {command.upper(): measure_sizes(run, ways, command) for command in ("get", "set")}
        run.others |= {"cost_by_size": sizes, "round_trips": measure_round_trips(run, ours)}
    draw({"cost_by_size": sizes}, run.plots)
