# SPDX-License-Identifier: BSD-3-Clause
"""Times four changes of a cluster, from the operator's command until the operator may go on, and measures the clients' latency meanwhile.

godwit_operator.py and valkey_operator.py make the changes, and say when each is done. docs/reference/performance.md has the method.
"""
import contextlib
import statistics
import time
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Protocol

from benchmark.godwit_operator import godwit_operator
from benchmark.machine import use_free_pages
from benchmark.move_round import Data
from benchmark.pair import CLUSTER_PORT
from benchmark.plots import draw
from benchmark.process import Failed
from benchmark.production import show_markdown
from benchmark.production_rig import System, has_valkey, network
from benchmark.run import Run
from benchmark.steps import Load, stepped_load
from benchmark.tcp_load import tcp_load
from benchmark.valkey_operator import valkey_operator

CHANGES = {"join": "a join", "leave": "a leave", "repair": "a repair after a kill", "restart": "a rolling restart"}
# Each series gets a new cluster, because nodes keep former copies for a while, which would shorten the next repair or restart.
SERIES = ("join", "leave"), ("repair",), ("restart",)
ROUNDS = 3
RATE, WRITES_PERCENT, SLOW_MS = 5000, 5, 5
WARM_S, BEFORE_S = 0.3, 0.7
ITEM_OVERHEAD, NODE_BYTES, FREE_PAGES_BYTES_MAX = 100, 256 << 20, 1500 << 20

Figures = dict[str, float]
# This has the figures of each change, by server.
Rows = dict[str, dict[str, dict[str, Any]]]


class Operator(Protocol):
    """Runs a cluster of three hosts with two copies of each key. Each change returns as soon as the operator may go on."""
    system: System
    hosts: list[str]  # These are all addresses at which a client may meet a server, also after a change.

    def prepare(self, change: str) -> None:
        """Does what precedes the change and is not timed. The cluster has its items by now."""

    def join(self) -> None: ...

    def leave(self) -> None: ...

    def repair(self) -> None: ...

    def restart(self) -> None: ...


Start = Callable[[Run, Data], contextlib.AbstractContextManager[Operator]]


def measure_change(load: Load, data: Data, change: Callable[[], None]) -> Figures:
    """The latencies are of all requests from the command until the change is done."""
    failed = load.failed
    load.tell(f"rate {RATE}")
    time.sleep(WARM_S)
    load.tell("mark")
    time.sleep(BEFORE_S)
    before = load.tell("mark")
    use_free_pages(min(FREE_PAGES_BYTES_MAX, NODE_BYTES + 2 * data.keys * (data.value_size + ITEM_OVERHEAD)))
    time.sleep(WARM_S)
    load.tell("mark")
    start = time.monotonic()
    change()
    seconds = time.monotonic() - start
    during = load.tell("pause")
    return {"seconds": seconds, "p99_before_ms": before["latency_us"]["p99"] / 1000, "p99_ms": during["latency_us"]["p99"] / 1000,
            "slow": during["overdue"], "repeated": during["retried"], "failed": load.failed - failed}


def measure_series(run: Run, operator: Operator, data: Data, series: Sequence[str]) -> dict[str, Figures]:
    """Fills the cluster, makes the changes, and then reads every item."""
    files, found = operator.system.files, {}
    options = {"server": [f"{host}:{CLUSTER_PORT}" for host in operator.hosts], "ca_file": files / "ca.pem",
               "secret_file": files / "app.secret", "keys": data.keys, "size": data.value_size, "writes": WRITES_PERCENT,
               "overdue_ms": SLOW_MS}
    # The generator has real-time priority, because its own wait for a CPU would count as latency.
    with stepped_load(["chrt", "1", *tcp_load(run.build, options), "steps"], files, data.keys) as load:
        for change in series:
            operator.prepare(change)
            found[change] = measure_change(load, data, getattr(operator, change))
        failed = load.failed
    print(load.log.read_text(errors="replace"), end="")
    if load.wrong or load.failed > failed:
        raise Failed(f"in or after {CHANGES[series[-1]]}, {load.wrong} values were wrong or missing, and {load.failed - failed} unreadable")
    return found


def series_for(wanted: Sequence[str]) -> list[Sequence[str]]:
    """Returns each series up to its last wanted change, or all of them if 'wanted' names no change."""
    wanted = [change for change in wanted if change in CHANGES] or list(CHANGES)
    lengths = [max((at + 1 for at, change in enumerate(series) if change in wanted), default=0) for series in SERIES]
    return [series[:length] for series, length in zip(SERIES, lengths) if length]


def summary_of(rounds: Sequence[Figures]) -> dict[str, Any]:
    """Returns the medians, but the sum of the failed requests, because a median would hide one bad round."""
    medians = {name: statistics.median(each[name] for each in rounds) for name in rounds[0]}
    return {**medians, "failed": sum(each["failed"] for each in rounds), "rounds": list(rounds)}


def show_table(rows: Rows, servers: Sequence[str]) -> None:
    def cell(by_server: Mapping[str, Mapping[str, float]], figure: str, form: str) -> str:
        return "; ".join(format(by_server[server][figure], form) for server in servers)

    headings = "change", "seconds until done", "ratio", "p99, ms", f"requests over {SLOW_MS} ms", "repeated", "failed"
    print(f"\nEach cell has the figure of {', and then that of '.join(servers)}. Failed requests are summed, and the rest are medians.\n")
    show_markdown(*headings)
    show_markdown(*["---"] * len(headings))
    for change, row in rows.items():
        ratio = f"{row['Godwit']['seconds'] / row['Valkey']['seconds']:.2f}" if "Valkey" in row else ""
        show_markdown(CHANGES[change], cell(row, "seconds", ".2f"), ratio, cell(row, "p99_ms", ".1f"),
                      *[cell(row, figure, ",.0f") for figure in ("slow", "repeated", "failed")])


def measure_rounds(run: Run, data: Data, servers: Mapping[str, Start]) -> Rows:
    """The servers take turns, and every other round has the opposite order."""
    rounds: dict[str, dict[str, list[Figures]]] = {}
    for number in range(run.rounds_given or min(run.rounds, ROUNDS)):
        for series in series_for(run.rows):
            for server in list(servers)[::(-1) ** number]:
                with servers[server](run, data) as operator:
                    found = measure_series(run, operator, data, series)
                for change, figures in found.items():
                    rounds.setdefault(change, {}).setdefault(server, []).append(figures)
                    print(f"  round {number + 1}: {server} takes {figures['seconds']:.2f} s for {CHANGES[change]}, "
                          f"with a p99 of {figures['p99_ms']:.1f} ms", flush=True)
    return {change: {server: summary_of(found) for server, found in row.items()} for change, row in rounds.items()}


def measure_changes(run: Run) -> None:
    run.need_network()
    data = Data(run.value_size, run.items // run.key_divisor)
    servers: dict[str, Start] = {"Godwit": godwit_operator}
    if has_valkey("changes of Valkey"):
        servers["Valkey"] = valkey_operator
    print(f"The clusters have {data.keys:,} items of {data.value_size:,} bytes, and get {RATE:,} requests a second.", flush=True)
    with network():
        rows = measure_rounds(run, data, servers)
    show_table(rows, list(servers))
    run.invalid += [{"options": ["changes", change], "reasons": [f"{row['Godwit']['failed']} requests to Godwit have failed"]}
                    for change, row in rows.items() if row["Godwit"]["failed"]]
    run.others["changes"] = {"items": data.keys, "value_size": data.value_size, "rows": rows}
    draw({"changes": run.others["changes"]}, run.plots)
