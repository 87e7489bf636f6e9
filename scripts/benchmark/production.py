# SPDX-License-Identifier: BSD-3-Clause
"""What a request costs in the cluster of `godwitctl init`, beside a Valkey cluster. docs/reference/performance.md has the method."""
import contextlib
import hashlib
import itertools
import statistics
from collections.abc import Mapping
from typing import Any, NamedTuple

from benchmark.production_rig import System, godwit, has_valkey, network, valkey
from benchmark.run import Run
from benchmark.tcp_load import Turn

SECONDS, WARM_S = 0.5, 0.1
MANY = 50  # keys of an MGET
WORKERS_BY_NODES = {1: [1], 3: [1, 2, 8], 6: [1, 2]}
PIPELINE = 1000  # commands
SCRIPTS = ("if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0",
           "local count = redis.call('incr', KEYS[1]) if count == 1 then redis.call('expire', KEYS[1], 600) end return count")
UNLOCK, LIMIT = (f"EVALSHA {hashlib.sha1(script.encode()).hexdigest()} 1 KEY" for script in SCRIPTS)

# A row has options of tcp_load.
Row = dict[str, Any]
LONG_PIPELINE: Row = {"depth": PIPELINE, "clients": 1, "keys": 48 * PIPELINE}  # No pipeline repeats a key, with up to 48 workers.
ROWS_OF_ONE: dict[str, Row] = {"GET of 100 bytes": {}, "GET of 32 KB": {"size": 32_768}}
ROWS: dict[str, Row] = {
    "GET of 100 bytes": {},
    "the same, 16 pipelined": {"depth": 16},
    "the same, 3,000 a second": {"rate": 3000, "clients": 1},
    "GET that misses": {"misses": 100},
    "MGET of 50 times 100 bytes": {"batch": MANY},
    "mixed: 10 % SETs, 20 % misses": {"writes": 10, "misses": 20},
    "SET of 100 bytes": {"writes": 100},
    "lock and unlock": {"prefix": "lock:", "command": ["SET KEY token NX PX 30000", f"{UNLOCK} token"]},
    "a limiter's script": {"prefix": "rate:", "command": LIMIT},
    "a limiter's script on one busy key": {"prefix": "busy:", "command": LIMIT, "one_key": 1},
    "SET, 1,000 pipelined": {**LONG_PIPELINE, "prefix": "bulk:", "command": "SET KEY VALUE"},
    "HMSET and EXPIRE, 500 pipelined": {**LONG_PIPELINE, "prefix": "hash:", "command": ["HMSET KEY field VALUE", "EXPIRE KEY 600"]},
    "GET of 4 KB": {"size": 4096},
    "MGET of 50 times 4 KB": {"size": 4096, "batch": MANY},
    "SET of 32 KB": {"size": 32_768, "writes": 100},
    "GET of 500 KB": {"size": 500_000},
    "SET of 500 KB": {"size": 500_000, "writes": 100},
}
ELAPSED = "elapsed_"  # This begins the names of the times between two answers.
HEADINGS = "nodes", "workers", "request", "Valkey, µs", "cluster clients", "standalone clients"


def rounds_of(run: Run, loads: Mapping[str, contextlib.AbstractContextManager[Turn]],
              seconds: float = SECONDS) -> list[dict[str, dict[str, float]]]:
    """Returns the figures of each load in each round. Every other round has the opposite order."""
    with contextlib.ExitStack() as stack:
        turns = {name: stack.enter_context(load) for name, load in loads.items()}
        for turn in turns.values():
            turn(WARM_S)
        rounds = [{name: turns[name](run.seconds_given or seconds) for name in list(turns)[::(-1) ** at]} for at in range(run.rounds)]
    return rounds


def take_turns(run: Run, loads: Mapping[str, contextlib.AbstractContextManager[Turn]]) -> dict[str, list[float]]:
    """Returns the CPU microseconds for a request in each round."""
    rounds = rounds_of(run, loads)
    return {name: [each[name]["cost_us"] for each in rounds] for name in loads}


def show(name: str, *cells: float | str) -> None:
    print(f"{name:36}" + "".join(f"{cell:>20}" if isinstance(cell, str) else f"{cell:20.1f}" for cell in cells), flush=True)


def show_markdown(*cells: object) -> None:
    print("| " + " | ".join(map(str, cells)) + " |", flush=True)


def ratio_text(ours: list[float], theirs: list[float]) -> str:
    ratios = [our / their for our, their in zip(ours, theirs)]
    return f"{statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})"


class Line(NamedTuple):
    """One line of the table compares Godwit with the figures that 'peer' names."""
    title: str
    peer: str
    measure: str = ""  # This is ELAPSED, or empty for CPU time.

    def ratios(self, costs: Mapping[str, list[float]]) -> list[str]:
        return [ratio_text(costs[self.measure + ours], costs[self.measure + self.peer]) for ours in ("cluster_us", "plain_us")]


def lines_of(name: str, row: Row) -> list[Line]:
    if "writes" not in row and "command" not in row:
        return [Line(name, "valkey_us")]
    lines = [Line(name, "valkey_wait_us"), Line("the same, Valkey without `WAIT`", "valkey_us")]
    # A request that waits for another one takes no CPU time meanwhile, so only the clock shows it.
    if "one_key" in row or row.get("depth") == PIPELINE:
        lines.insert(1, Line("the same, elapsed time", "valkey_wait_us", ELAPSED))
    return lines


def measure_rows(run: Run, ours: System, theirs: System) -> dict[str, Any]:
    nodes, found = len(ours.servers), {}
    rows = {name: row for name, row in (ROWS if nodes > 1 else ROWS_OF_ONE).items() if run.requests.search(name)}
    ways = {"cluster_us": (ours, "cluster"), "plain_us": (ours, "plain"), "valkey_us": (theirs, "cluster")}
    for system, way in ways.values():
        for host, script in itertools.product(set(system.hosts), SCRIPTS):
            system.ask(host, "script", "load", script)
        for size, batch in {(row.get("size", 100), row.get("batch", 1)) for row in rows.values()}:
            system.fill(way, size, batch)
    for name, row in rows.items():
        loads = {column: system.clients(way, **row) for column, (system, way) in ways.items()}
        lines = lines_of(name, row)
        if lines[0].peer == "valkey_wait_us":
            loads["valkey_wait_us"] = theirs.clients("cluster", wait=1, **row)
        rounds = rounds_of(run, loads)
        costs = found[name] = {column: [each[column]["cost_us"] for each in rounds] for column in loads}
        costs |= {ELAPSED + column: [1e6 / each[column]["requests_per_s"] for each in rounds] for column in loads}
        if "valkey_wait_us" in costs:
            costs["valkey_tls_us"] = costs["valkey_wait_us"]  # Readers of results.json know both names.
        for line in lines:
            show_markdown(nodes, len(ours.hosts) // nodes, line.title, f"{statistics.median(costs[line.measure + line.peer]):.1f}",
                          *line.ratios(costs))
    return found


def show_summary(shapes: Mapping[str, Any]) -> None:
    """Prints the clusters side by side, for the manual."""
    print("\nEach cell has the ratio with cluster clients, and then with standalone ones.\n")
    show_markdown("request", *shapes)
    show_markdown(*["---"] * (1 + len(shapes)))
    for name in next(iter(shapes.values()), ()):
        for line in lines_of(name, ROWS[name]):
            show_markdown(line.title, *["; ".join(text.split()[0] for text in line.ratios(rows[name])) for rows in shapes.values()])


def measure_production(run: Run) -> None:
    run.need_network()
    if not has_valkey("production"):
        return
    print("Godwit's CPU time for a request is divided by Valkey's. The lowest and the highest round are in brackets.\n")
    show_markdown(*HEADINGS)
    show_markdown(*["---"] * len(HEADINGS))
    shapes = run.others["production"] = {}
    for nodes in run.nodes or WORKERS_BY_NODES:
        for workers in (run.workers or WORKERS_BY_NODES.get(nodes, [1])) if nodes > 1 else [1]:
            with network(), godwit(run, nodes, {"data.workers": workers}) as ours, valkey(run, nodes * workers) as theirs:
                shapes[f"{nodes} node{'s' * (nodes > 1)}, {workers} worker{'s' * (workers > 1)}"] = measure_rows(run, ours, theirs)
    show_summary({shape: rows for shape, rows in shapes.items() if not shape.startswith("1 node,")})
