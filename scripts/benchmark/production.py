# SPDX-License-Identifier: BSD-3-Clause
"""What a request costs in a cluster with two copies, beside a Valkey cluster. docs/reference/performance.md has the method."""
import binascii
import concurrent.futures
import dataclasses
import hashlib
import itertools
import pathlib
import statistics
from collections.abc import Callable, Mapping
from typing import Any

from benchmark.process import output_of, program_of
from benchmark.production_rig import CLUSTER_PORT, RESP_PORT, SLOTS, System, ask, godwit, has_valkey, network, owners_of_slots, valkey
from benchmark.run import Run

SECONDS, WARM_S = 0.5, 0.1
CLIENTS = 48
KEYS_MAX, BYTES_MAX = 20_000, 24_000_000  # of each size
MANY = 50  # keys of an MGET
NODES, WORKERS = (1, 3, 6), (1, 2)
SCRIPTS = ("if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0",
           "local count = redis.call('incr', KEYS[1]) if count == 1 then redis.call('expire', KEYS[1], 600) end return count")
UNLOCK, LIMIT = (f"EVALSHA {hashlib.sha1(script.encode()).hexdigest()} 1 KEY" for script in SCRIPTS)


@dataclasses.dataclass(frozen=True)
class Row:
    commands: str  # of one request, as tests/bench/resp_load.c takes them
    size: int = 100
    depth: int = 1  # of the pipeline
    rate: int = 0  # requests a second, from one client for each node; 0: as many as are answered


GET, SET, MGET = "GET KEY", "SET KEY VALUE", "MGET" + "".join(f" KEY:{at:02}" for at in range(MANY))
ROWS_OF_ONE = {"GET of 100 bytes": Row(GET), "GET of 32 KB": Row(GET, 32_768)}
ROWS = {
    "GET of 100 bytes": Row(GET),
    "the same, 16 pipelined": Row(GET, depth=16),
    "the same, 3,000 a second": Row(GET, rate=3000),
    "MGET of 50 times 100 bytes": Row(MGET),
    "SET of 100 bytes": Row(SET),
    "lock and unlock": Row(f"SET KEY token NX PX 30000 THEN {UNLOCK} token"),
    "a limiter's script": Row(LIMIT),
    "GET of 4 KB": Row(GET, 4096),
    "MGET of 50 times 4 KB": Row(MGET, 4096),
    "SET of 32 KB": Row(SET, 32_768),
    "GET of 500 KB": Row(GET, 500_000),
    "SET of 500 KB": Row(SET, 500_000),
}
HEADINGS = "nodes", "workers", "request", "Valkey, µs", "cluster clients", "plain clients"


class Clients:
    """Runs one generator for each host. Cluster clients use only keys that their host owns."""

    def __init__(self, run: Run, folder: pathlib.Path, system: System, port: int, follows_slots: bool) -> None:
        self.program, self.folder, self.system, self.port = program_of(run.build, "resp_load"), folder, system, port
        self.owners = owners_of_slots(system, port) if follows_slots else []
        for host, script in itertools.product(system.hosts, SCRIPTS):
            ask(host, "script", "load", script)

    def key_file(self, host: str, row: Row) -> pathlib.Path:
        kind = {GET: "item", SET: "item", MGET: "many", LIMIT: "rate"}.get(row.commands, "lock")
        return self.folder / f"{host}-{self.port}-{row.size}.{kind}"

    def write_keys(self, row: Row) -> None:
        """Only the keys of a cluster client's MGET have a hash tag, because they must share a slot."""
        hosts, is_many = self.system.hosts, row.commands == MGET
        count = max(CLIENTS, min(KEYS_MAX, BYTES_MAX // row.size) // (MANY if is_many else 1)) // len(hosts)
        kind = self.key_file(hosts[0], row).suffix[1:]
        keys: dict[str, list[str]] = {host: [] for host in hosts}
        for number in itertools.takewhile(lambda _: min(map(len, keys.values())) < count, itertools.count()):
            key = f"{kind}:{row.size}:{number:07}"
            host = self.owners[binascii.crc_hqx(key.encode(), 0) % SLOTS] if self.owners else hosts[number % len(hosts)]
            keys[host].append(f"{{{key}}}" if is_many and self.owners else key)
        for host in hosts:
            self.key_file(host, row).write_text("\n".join(keys[host][:count]), encoding="ascii")

    def generate(self, row: Row, commands: str, seconds: float) -> int:
        """Returns how often the commands were sent. With 0 seconds, they are sent for each key."""
        hosts, rate = self.system.hosts, row.rate if seconds else 0
        rest = [1 if rate or not seconds else CLIENTS // len(hosts), row.size, rate // len(hosts), seconds, *commands.split()]
        lines = [[self.program, host, *map(str, [self.port, self.key_file(host, row), *rest])] for host in hosts]
        with concurrent.futures.ThreadPoolExecutor(len(hosts)) as pool:
            return sum(map(int, pool.map(output_of, lines)))

    def prepare(self, row: Row, wait: str = "") -> Callable[[float], float]:
        """Stores the row's items, and returns a function that measures a request's CPU microseconds for some seconds."""
        commands = " NEXT ".join([row.commands.replace(" THEN", f"{wait} THEN") + wait] * row.depth)
        if not self.key_file(self.system.hosts[0], row).exists():
            self.write_keys(row)
            if row.commands == MGET:
                self.generate(row, " ; ".join(f"SET {key} VALUE" for key in MGET.split()[1:]), 0)
            elif row.commands in (GET, SET):
                self.generate(row, " NEXT ".join([SET] * min(MANY, 1 + 100_000 // row.size)), 0)
        self.generate(row, commands, WARM_S)

        def cost_us(seconds: float) -> float:
            before = self.system.cpu_us()
            requests = self.generate(row, commands, seconds) * row.depth
            return (self.system.cpu_us() - before) / requests

        return cost_us


def take_turns(run: Run, loads: Mapping[str, Callable[[float], float]]) -> dict[str, list[float]]:
    """Every other round has the opposite order."""
    rounds = [{name: loads[name](run.seconds_given or SECONDS) for name in list(loads)[::(-1) ** at]} for at in range(run.rounds)]
    return {name: [costs[name] for costs in rounds] for name in loads}


def show(name: str, *cells: float | str) -> None:
    print(f"{name:36}" + "".join(f"{cell:>20}" if isinstance(cell, str) else f"{cell:20.1f}" for cell in cells), flush=True)


def show_markdown(*cells: object) -> None:
    print("| " + " | ".join(map(str, cells)) + " |", flush=True)


def ratio_text(ours: list[float], theirs: list[float]) -> str:
    ratios = [our / their for our, their in zip(ours, theirs)]
    return f"{statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})"


def titles_by_peer(name: str, row: Row) -> dict[str, str]:
    if row.commands in (GET, MGET):
        return {"valkey_us": name}
    return {"valkey_wait_us": name, "valkey_tls_us": "the same, Valkey with encrypted replication",
            "valkey_us": "the same, Valkey without `WAIT`"}


def measure_rows(run: Run, theirs: Clients, encrypting: Clients, workers: int) -> dict[str, Any]:
    nodes, found = len(theirs.system.hosts), {}
    options = {"storage.memory": "1G", "data.workers": workers, "resp.cluster_listen": f"{{host}}:{CLUSTER_PORT}"}
    with godwit(run, nodes, options) as system, run.folder() as folder:
        ours = {"cluster_us": Clients(run, folder, system, CLUSTER_PORT, True), "plain_us": Clients(run, folder, system, RESP_PORT, False)}
        for name, row in (ROWS if nodes > 1 else ROWS_OF_ONE).items():
            loads = {column: clients.prepare(row) for column, clients in (ours | {"valkey_us": theirs}).items()}
            titles = titles_by_peer(name, row)
            if "valkey_wait_us" in titles:
                loads["valkey_wait_us"] = theirs.prepare(row, " ; WAIT 1 0")
                loads["valkey_tls_us"] = encrypting.prepare(row, " ; WAIT 1 0")
            costs = found[name] = take_turns(run, loads)
            for peer, title in titles.items():
                show_markdown(nodes, workers, title, f"{statistics.median(costs[peer]):.1f}",
                              *[ratio_text(costs[column], costs[peer]) for column in ours])
    return found


def show_summary(shapes: Mapping[str, Any]) -> None:
    """Prints the clusters side by side, for the manual."""
    print("\nEach cell has the ratio with cluster clients, and then with plain ones.\n")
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
        with network(), valkey(run, nodes) as clear, valkey(run, nodes, encrypts=True) as sealed, run.folder() as folder:
            theirs, encrypting = (Clients(run, folder, system, RESP_PORT, nodes > 1) for system in (clear, sealed))
            for workers in (run.workers or WORKERS) if nodes > 1 else [1]:
                shape = f"{nodes} node{'s' * (nodes > 1)}, {workers} worker{'s' * (workers > 1)}"
                shapes[shape] = measure_rows(run, theirs, encrypting, workers)
    show_summary({shape: rows for shape, rows in shapes.items() if rows.keys() == ROWS.keys()})
