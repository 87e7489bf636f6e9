# SPDX-License-Identifier: BSD-3-Clause
"""What a request costs in the cluster of `godwitctl init`, beside a Valkey cluster. docs/reference/performance.md has the method."""
import contextlib
import hashlib
import itertools
import statistics
from collections.abc import Mapping
from typing import Any

from benchmark.production_rig import System, godwit, has_valkey, network, valkey
from benchmark.run import Run
from benchmark.tcp_load import Turn

SECONDS, WARM_S = 0.5, 0.1
MANY = 50  # keys of an MGET
NODES, WORKERS = (1, 3, 6), (1, 2)
SCRIPTS = ("if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0",
           "local count = redis.call('incr', KEYS[1]) if count == 1 then redis.call('expire', KEYS[1], 600) end return count")
UNLOCK, LIMIT = (f"EVALSHA {hashlib.sha1(script.encode()).hexdigest()} 1 KEY" for script in SCRIPTS)

# A row has options of tcp_load.
Row = dict[str, Any]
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
    "GET of 4 KB": {"size": 4096},
    "MGET of 50 times 4 KB": {"size": 4096, "batch": MANY},
    "SET of 32 KB": {"size": 32_768, "writes": 100},
    "GET of 500 KB": {"size": 500_000},
    "SET of 500 KB": {"size": 500_000, "writes": 100},
}
HEADINGS = "nodes", "workers", "request", "Valkey, µs", "cluster clients", "standalone clients"


def take_turns(run: Run, loads: Mapping[str, contextlib.AbstractContextManager[Turn]]) -> dict[str, list[float]]:
    """Returns the CPU microseconds for a request in each round. Every other round has the opposite order."""
    with contextlib.ExitStack() as stack:
        turns = {name: stack.enter_context(load) for name, load in loads.items()}
        for turn in turns.values():
            turn(WARM_S)
        rounds = [{name: turns[name](run.seconds_given or SECONDS) for name in list(turns)[::(-1) ** at]} for at in range(run.rounds)]
    return {name: [each[name]["cost_us"] for each in rounds] for name in loads}


def show(name: str, *cells: float | str) -> None:
    print(f"{name:36}" + "".join(f"{cell:>20}" if isinstance(cell, str) else f"{cell:20.1f}" for cell in cells), flush=True)


def show_markdown(*cells: object) -> None:
    print("| " + " | ".join(map(str, cells)) + " |", flush=True)


def ratio_text(ours: list[float], theirs: list[float]) -> str:
    ratios = [our / their for our, their in zip(ours, theirs)]
    return f"{statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})"


def titles_by_peer(name: str, row: Row) -> dict[str, str]:
    if "writes" in row or "command" in row:
        return {"valkey_wait_us": name, "valkey_us": "the same, Valkey without `WAIT`"}
    return {"valkey_us": name}


def measure_rows(run: Run, ours: System, theirs: System) -> dict[str, Any]:
    nodes, found = len(ours.servers), {}
    rows = ROWS if nodes > 1 else ROWS_OF_ONE
    ways = {"cluster_us": (ours, "cluster"), "plain_us": (ours, "plain"), "valkey_us": (theirs, "cluster")}
    for system, way in ways.values():
        for host, script in itertools.product(set(system.hosts), SCRIPTS):
            system.ask(host, "script", "load", script)
        for size, batch in {(row.get("size", 100), row.get("batch", 1)) for row in rows.values()}:
            system.fill(way, size, batch)
    for name, row in rows.items():
        loads = {column: system.clients(way, **row) for column, (system, way) in ways.items()}
        titles = titles_by_peer(name, row)
        if "valkey_wait_us" in titles:
            loads["valkey_wait_us"] = theirs.clients("cluster", wait=1, **row)
        costs = found[name] = take_turns(run, loads)
        if "valkey_wait_us" in titles:
            costs["valkey_tls_us"] = costs["valkey_wait_us"]  # Readers of results.json know both names.
        for peer, title in titles.items():
            show_markdown(nodes, len(ours.hosts) // nodes, title, f"{statistics.median(costs[peer]):.1f}",
                          *[ratio_text(costs[column], costs[peer]) for column in ("cluster_us", "plain_us")])
    return found


def show_summary(shapes: Mapping[str, Any]) -> None:
    """Prints the clusters side by side, for the manual."""
    print("\nEach cell has the ratio with cluster clients, and then with standalone ones.\n")
    show_markdown("request", *shapes)
    show_markdown(*["---"] * (1 + len(shapes)))
    for name, row in ROWS.items():
        for peer, title in titles_by_peer(name, row).items():
            show_markdown(title, *["; ".join(ratio_text(rows[name][ours], rows[name][peer]).split()[0]
                                             for ours in ("cluster_us", "plain_us")) for rows in shapes.values()])


def measure_production(run: Run) -> None:
    run.need_network()
    if not has_valkey("production"):
        return
    print("Godwit's CPU time for a request is divided by Valkey's. The lowest and the highest round are in brackets.\n")
    show_markdown(*HEADINGS)
    show_markdown(*["---"] * len(HEADINGS))
    shapes = run.others["production"] = {}
    for nodes in NODES:
        for workers in (run.workers or WORKERS) if nodes > 1 else [1]:
            with network(), godwit(run, nodes, {"data.workers": workers}) as ours, valkey(run, nodes * workers) as theirs:
                shapes[f"{nodes} node{'s' * (nodes > 1)}, {workers} worker{'s' * (workers > 1)}"] = measure_rows(run, ours, theirs)
    show_summary({shape: rows for shape, rows in shapes.items() if rows.keys() == ROWS.keys()})
