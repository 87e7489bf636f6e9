# SPDX-License-Identifier: BSD-3-Clause
"""What a second copy costs: two nodes on UDP sockets, one on each CPU, with one copy and with two in turn."""
import contextlib
import json
import pathlib
import statistics
import time
from collections.abc import Iterator

from benchmark.process import Failed, output_of
from benchmark.run import FIGURES, Run, ops_per_s
from benchmark.servers import godwitd

ADDRESSES = "127.0.0.11", "127.0.0.12"
KEYS = 100_000
LOW_RATE = 2000
SETTLE_S_MAX = 60


def ctl(run: Run, *words: str) -> str:
    return output_of([str(run.build / "godwitctl"), "--admin", f"{ADDRESSES[0]}:7780", "-o", "json", *words])


def wait_until_settled(run: Run, copies: int) -> None:
    """Each node owns half of the partitions, and each partition has its copies."""
    deadline = time.monotonic() + SETTLE_S_MAX
    while time.monotonic() < deadline:
        partitions = json.loads(ctl(run, "partitions"))["partitions"]
        owned = sum(partition["owner"] == "n0" for partition in partitions)
        if partitions and 2 * owned == len(partitions) and all(len(partition["backups"]) == copies - 1 for partition in partitions):
            return
        time.sleep(0.1)
    raise Failed(f"the two nodes do not share their partitions with {copies} copies")


@contextlib.contextmanager
def cluster(run: Run, folder: pathlib.Path, copies: int) -> Iterator[None]:
    with contextlib.ExitStack() as nodes:
        for number, address in enumerate(ADDRESSES):
            home = folder / f"n{number}"
            home.mkdir()
            nodes.enter_context(godwitd(home, run.build, {
                "node.name": home.name, "data.port.kind": "socket", "data.address": f"{address}/8", "data.cores": run.cpus[number],
                "data.idle": "adaptive", "storage.memory": "128M", "admin.listen": f"{address}:7780", "cluster.listen": f"{address}:7800",
                "cluster.insecure_bus": "on", "cluster.handover_ms": 0, "cluster.copies": copies,
                "cluster.join": f"{ADDRESSES[0]}:7800" if number else "none"}))
            if number == 0:
                ctl(run, "cluster", "create")
        wait_until_settled(run, copies)
        yield


def measure_once(run: Run, copies: int) -> dict[str, float]:
    generator = [str(run.build / "godwit-bench"), "--server", ADDRESSES[0], "--follow-map", "--retries", "5", "--timeout", "200",
                 "--late-share", "100", "--outstanding", "128"]
    asks = "--keys", KEYS, "--duration", run.seconds
    with run.folder() as folder, cluster(run, folder, copies):
        run.generate(generator, folder, "--load", KEYS, "--duration", 0)
        found = {name: ops_per_s(run.generate(generator, folder, *asks, *options)) for name, options in FIGURES.items()}
        calm = run.generate(generator, folder, *asks, "--mix", "set=1", "--rate", LOW_RATE)
    return found | {"set_p50_us": calm["operations"]["set"]["latency_us"]["p50"]}


def measure_copies(run: Run) -> None:
    run.need_network()
    rounds = [{copies: measure_once(run, copies) for copies in (1, 2)} for _ in range(run.rounds)]
    found = {name: {copies: statistics.median(each[copies][name] for each in rounds) for copies in (1, 2)} for name in rounds[0][1]}
    run.others["copies"] = found
    for name, by_copies in found.items():
        print(f"  {name:12s} one copy {by_copies[1]:12,.0f}   two {by_copies[2]:12,.0f}   x {by_copies[2] / by_copies[1]:.2f}", flush=True)
