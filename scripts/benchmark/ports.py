# SPDX-License-Identifier: BSD-3-Clause
"""What a worker keeps of its speed in production: the cluster of `godwitctl init` on DPDK's virtio driver, with checksums.

The measured worker owns all partitions, and has a CPU of its own. The generator shares the other CPU with the two replicas, so it is the
slower side. A figure is therefore the operations for each busy second of that worker, and once more with the replicas' busy time added.
"""
import concurrent.futures
import contextlib
import json
import pathlib
import statistics
import time
from collections.abc import Iterator, Sequence

from benchmark.pair import ADMIN_PORT, BY_HAND, Node, Pair, from_init, init
from benchmark.process import wait_until
from benchmark.run import FIGURES, Run
from benchmark.secure import SESSIONS
from benchmark.servers import godwitd
from benchmark.steps import Load, stepped_load

WARMUP_S = 0.5
WARMUP_PASSES, WARMUP_S_MAX = 2, 600
SAMPLES = 20


def node_options(run: Run, folder: pathlib.Path, kind: str, at: int) -> dict[str, object]:
    return {"data.port.kind": kind, "data.port.device": folder / f"{at}.sock", "data.address": f"10.77.0.{11 + at}/24",
            "data.idle": "yield" if at else "spin", "data.cores": run.generator_cpu if at else run.server_cpu, "storage.memory": "512M"}


@contextlib.contextmanager
def generator(run: Run, folder: pathlib.Path, port: str, options: Sequence[object]) -> Iterator[Load]:
    argv = ["taskset", "-c", run.generator_cpu, run.build / "godwit-bench", "--port", port, "--server", "10.77.0.11", "--cpus",
            run.generator_cpu, "--steps", "--quiet", "--load", run.keys, *options]
    with stepped_load(argv, folder, run.keys if "--verify" in options else 0) as load:
        yield load
    if load.failed or load.wrong:
        run.invalid.append({"options": [*map(str, options)], "reasons": [f"{load.failed} requests failed, {load.wrong} values were wrong"]})


@contextlib.contextmanager
def cluster(run: Run, options: Sequence[str]) -> Iterator[tuple[Load, Pair]]:
    """A node on virtio waits for its host, which is the generator, so both start together."""
    with run.folder() as folder, contextlib.ExitStack() as stack, concurrent.futures.ThreadPoolExecutor() as threads:
        login = init(run.node_build, folder / "files", 3)
        nodes = [node_options(run, folder, "pci", at) for at in range(3)]
        starting = threads.submit(lambda: stack.enter_context(from_init(run.node_build, folder / "files", nodes, BY_HAND)))
        asks = ["--checksum", "--follow-map", "--take-turns", "--repeat-after", "20ms", "--late-limit", "1s", "--sessions",
                SESSIONS // len(nodes), "--spread", *login, *options]
        with generator(run, folder, "vhost:" + ",".join(str(node["data.port.device"]) for node in nodes), asks) as load:
            members = starting.result()
            members.move("a")
            members.settle()
            yield load, members


def read_worker(run: Run, node: Node) -> dict[str, int]:
    """Adds "stolen", the ticks for which the host of a virtual machine has withheld the worker's CPU."""
    worker = json.loads(node.get("/v1/status"))["workers"][0]
    with open("/proc/stat", encoding="ascii") as lines:
        return {**worker, "stolen": next(int(line.split()[8]) for line in lines if line.startswith(f"cpu{run.server_cpu} "))}


def per_busy_second(run: Run, load: Load, node: Node, replicas: Sequence[Node] = ()) -> tuple[float, float]:
    """Returns the operations for each busy second of the node, and of the node and its replicas together.

    It awaits the growth of the index, and drops the samples with most stolen time, because both count as busy.

    The first read of an item marks it as used. So the warm-up is counted in operations, or only the slower side would measure that.
    """
    wait_until("the index to have grown", lambda: not any(read_worker(run, each)["is_growing"] for each in (node, *replicas)))
    warm = read_worker(run, node)["operations"] + WARMUP_PASSES * run.keys
    load.tell("peak")
    wait_until("most keys to have been used", lambda: read_worker(run, node)["operations"] >= warm, WARMUP_S_MAX, 0.1)
    readings = []
    for seconds in 0, *[run.seconds / SAMPLES] * SAMPLES:
        time.sleep(seconds)
        readings.append({**read_worker(run, node), "replicas_us": sum(read_worker(run, each)["busy_us"] for each in replicas)})
    load.tell("pause")
    samples = [{name: after[name] - before[name] for name in ("operations", "busy_us", "replicas_us", "stolen")}
               for before, after in zip(readings, readings[1:])]
    least = sorted(each["stolen"] for each in samples)[SAMPLES // 4]
    samples = [each for each in samples if each["stolen"] <= least]
    return (statistics.median(1e6 * each["operations"] / max(1, each["busy_us"]) for each in samples),
            statistics.median(1e6 * each["operations"] / max(1, each["busy_us"] + each["replicas_us"]) for each in samples))


def in_clear(run: Run, options: Sequence[str]) -> float:
    with run.folder() as folder:
        settings: dict[str, object] = {**node_options(run, folder, "memif", 0), "admin.listen": f"127.0.0.1:{ADMIN_PORT}"}
        with (godwitd(folder, run.node_build, settings) as server, contextlib.closing(Node("a", server)) as node,
              generator(run, folder, f"memif:{settings['data.port.device']}", options) as load):
            return per_busy_second(run, load, node)[0]


def in_production(run: Run, options: Sequence[str]) -> dict[str, float]:
    with cluster(run, options) as (load, members):
        alone, together = per_busy_second(run, load, members.nodes["a"], [members.nodes["b"], members.nodes["c"]])
    return {"production": alone, "with_replicas": together}


def beside_a_move(run: Run) -> dict[str, float]:
    """Moves all partitions at a quarter of the peak. The sessions to the new owners open meanwhile, and every value is checked."""
    with cluster(run, ["--mix", "get=95,set=5", "--verify", "--sessions", str(SESSIONS)]) as (load, members):
        load.tell("peak")
        time.sleep(2 * WARMUP_S)
        peak = load.tell("pause")
        rate = peak["served"] / peak["seconds"] / 4
        load.tell(f"rate {rate:.0f}")
        time.sleep(2 * WARMUP_S)
        before = load.tell("mark")
        seconds = members.move_all().seconds
        members.settle()
        during = load.tell("pause")
    return {"ops_per_s": rate, "seconds": seconds, "p99_before_ms": before["latency_us"]["p99"] / 1e3,
            "p99_during_ms": during["latency_us"]["p99"] / 1e3, "failed": load.failed + load.wrong}


def measure_ports(run: Run) -> None:
    run.need_network()
    rounds = {}
    for figure, options in FIGURES.items():
        name = figure.removesuffix("_ops")
        rounds[name] = [{"memif": in_clear(run, options), **in_production(run, options)} for _ in range(run.rounds)]
        run.efficiency[f"production_{name}_share"] = statistics.median(each["production"] / each["memif"] for each in rounds[name])
        print(f"{name}, million operations for each busy second, in production (with the replicas' time) and over memif: " +
              ", ".join(f"{each['production'] / 1e6:.2f} ({each['with_replicas'] / 1e6:.2f}) of {each['memif'] / 1e6:.2f}"
                        for each in rounds[name]), flush=True)
    rounds["move"] = [beside_a_move(run) for _ in range(run.rounds)]
    for move in rounds["move"]:
        print("a move: " + ", ".join(f"{name} {value:,.1f}" for name, value in move.items()))
    run.others["ports"] = rounds
