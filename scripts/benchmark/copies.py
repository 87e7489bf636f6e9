# SPDX-License-Identifier: BSD-3-Clause
"""What a second copy costs: the time to make it, the cycles of a SET, and requests with one copy and with two in turn."""
import contextlib
import json
import os
import pathlib
import socket
import statistics
import time
from collections.abc import Callable, Iterator, Mapping, Sequence

from benchmark import instructions
from benchmark.machine import eal_memory
from benchmark.move_round import CALM_S, Figures, GodwitRounds, medians
from benchmark.moves import data_of, judge, rig_of
from benchmark.process import Failed, output_of, program_of
from benchmark.run import FIGURES, MANY_CLIENTS, Run, ops_per_s
from benchmark.servers import MEMCACHED_PORT, godwitd, is_listening

ADDRESSES = "127.0.0.11", "127.0.0.12"
KEYS = 100_000
LOW_RATE = 2000
WARMUP_SETS = 2048  # each buffer of a memif ring costs a page fault when it is first used
SETTLE_S_MAX = 60
ROUND_TRIPS_US = 0, 500, 2000
BUSY_ROUND_TRIP_US, BUSY_RATE = 500, 200_000
CYCLES_MEMORY_MB = 1024
CYCLES_ROUNDS = 20  # for each round of the run


def ctl(run: Run, *words: str) -> str:
    return output_of([str(run.build / "godwitctl"), "--admin", f"{ADDRESSES[0]}:7780", "-o", "json", *words])


def wait_until_settled(run: Run, copies: int, owners: int) -> None:
    """The first node owns its share of the partitions, and each partition has its copies."""
    deadline = time.monotonic() + SETTLE_S_MAX
    while time.monotonic() < deadline:
        partitions = json.loads(ctl(run, "partitions"))["partitions"]
        owned = sum(partition["owner"] == "n0" for partition in partitions)
        if partitions and owners * owned == len(partitions) and all(len(partition["backups"]) == copies - 1 for partition in partitions):
            return
        time.sleep(0.1)
    raise Failed(f"the two nodes do not share their partitions with {copies} copies")


@contextlib.contextmanager
def cluster(run: Run, folder: pathlib.Path, copies: int, ports: Sequence[Mapping[str, object]], owners: int) -> Iterator[None]:
    with contextlib.ExitStack() as nodes:
        for number, address in enumerate(ADDRESSES):
            home = folder / f"n{number}"
            home.mkdir()
            nodes.enter_context(godwitd(home, run.build, {
                "node.name": home.name, "data.cores": run.cpus[number], "cluster.auto_rebalance": "on" if owners > 1 else "off",
                "storage.memory": "128M", "admin.listen": f"{address}:7780", "cluster.listen": f"{address}:7800",
                "cluster.insecure_bus": "on", "cluster.handover_ms": 0, "cluster.copies": copies,
                "cluster.join": f"{ADDRESSES[0]}:7800" if number else "none", **ports[number]}))
            if number == 0:
                ctl(run, "cluster", "create")
        wait_until_settled(run, copies, owners)
        yield


def measure_sockets(run: Run, copies: int) -> dict[str, float]:
    generator = [str(run.build / "godwit-bench"), "--server", ADDRESSES[0], "--follow-map", "--retries", "5", "--timeout", "200",
                 "--late-share", "100", "--outstanding", "128"]
    asks = "--keys", KEYS, "--duration", run.seconds, *MANY_CLIENTS
    ports = [{"data.port.kind": "socket", "data.address": f"{address}/8", "data.idle": "adaptive"} for address in ADDRESSES]
    with run.folder() as folder, cluster(run, folder, copies, ports, owners=2):
        run.generate(generator, folder, "--load", KEYS, "--duration", 0)
        found = {name: ops_per_s(run.generate(generator, folder, *asks, *options)) for name, options in FIGURES.items()}
        calm = run.generate(generator, folder, *asks, "--mix", "set=1", "--rate", LOW_RATE)
    return found | {"set_p50_us": calm["operations"]["set"]["latency_us"]["p50"]}


@contextlib.contextmanager
def ahead_of_worker(cpu: int) -> Iterator[None]:
    """This thread runs on the CPU whenever it is awake, although a worker spins there."""
    cpus = os.sched_getaffinity(0)
    try:
        os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
    except PermissionError as error:
        raise Failed("the latency of copies over memif needs a real-time priority: run as root, with CAP_SYS_NICE") from error
    os.sched_setaffinity(0, {cpu})
    try:
        yield
    finally:
        os.sched_setaffinity(0, cpus)
        os.sched_setscheduler(0, os.SCHED_OTHER, os.sched_param(0))


def time_set_us(client: socket.socket, number: int) -> float:
    command = b"set %016d 0 0 32\r\n%032d\r\n" % (number, number)
    time.sleep(1 / LOW_RATE)
    start_ns = time.perf_counter_ns()
    client.sendall(command)
    if (answer := client.recv(256)) != b"STORED\r\n":
        raise Failed(f"a set is answered {answer!r}")
    return (time.perf_counter_ns() - start_ns) / 1000


def measure_memif(run: Run, copies: int) -> dict[str, float]:
    """A memif link has two ends, which the nodes take. So the first node owns all partitions, and its memcached port gets the SETs."""
    with run.folder() as folder:
        ports = [{"data.port.kind": "memif", "data.port.device": folder / "memif.sock", "data.port.role": role, "data.idle": "spin",
                  "data.address": f"10.77.0.{2 + number}/24"} for number, role in enumerate(("server", "client"))]
        ports[0] |= {"memcached.listen": f"127.0.0.1:{MEMCACHED_PORT}", "tcp.threads": 0}
        with cluster(run, folder, copies, ports, owners=1):
            deadline = time.monotonic() + SETTLE_S_MAX
            while not is_listening(MEMCACHED_PORT) and time.monotonic() < deadline:
                time.sleep(0.1)
            with socket.create_connection(("127.0.0.1", MEMCACHED_PORT), 10) as client, ahead_of_worker(run.cpus[0]):
                times_us = [time_set_us(client, number) for number in range(WARMUP_SETS + int(LOW_RATE * run.seconds))]
    return {"memif_set_p50_us": statistics.median(times_us[WARMUP_SETS:])}


def through_kernel(run: Run) -> Figures:
    rounds = [{copies: measure_sockets(run, copies) | measure_memif(run, copies) for copies in (1, 2)} for _ in range(run.rounds)]
    found = {name: {copies: statistics.median(each[copies][name] for each in rounds) for copies in (1, 2)} for name in rounds[0][1]}
    for name, by_copies in found.items():
        print(f"  {name:16s} one copy {by_copies[1]:12,.0f}   two {by_copies[2]:12,.0f}   x {by_copies[2] / by_copies[1]:.2f}", flush=True)
    return found


def copy_mb_per_s(rounds: GodwitRounds, rate: int = 0) -> float:
    """From the order until the last partition has its backup, beside 'rate' SETs a second."""
    time.sleep(CALM_S)
    if rate:
        rounds.begin(f"rate {rate}")
    start = time.monotonic()
    rounds.cluster.set_copies(2)
    seconds = time.monotonic() - start
    rounds.load.tell("pause")
    rounds.cluster.set_copies(1)
    rounds.cluster.settle()
    return rounds.mb(rounds.data.keys) / seconds


def copy_round(rounds: GodwitRounds, is_busy: bool) -> Figures:
    idle = copy_mb_per_s(rounds)
    if not is_busy:
        return {"idle_mb_per_s": idle}
    busy = copy_mb_per_s(rounds, BUSY_RATE)
    return {"idle_mb_per_s": idle, "mb_per_s": busy, "speed_ratio": busy / idle}


def new_copy(run: Run) -> Figures:
    rig = rig_of(run, has_disks=False)
    found: Figures = {}
    for us in ROUND_TRIPS_US:
        with rig.memif(data_of(run, "v100"), "set=1", round_trip_us=us) as rounds:
            row = found[f"{us}us"] = medians([copy_round(rounds, us == BUSY_ROUND_TRIP_US) for _ in range(run.rounds)])
        row["ratio_to_no_delay"] = row["idle_mb_per_s"] / found["0us"]["idle_mb_per_s"]
        print(f"  a new copy at a round trip of {us:5,} us: {row['idle_mb_per_s']:5,.0f} MB/s, "
              f"x {row['ratio_to_no_delay']:.2f} of that without delay", flush=True)
        if "speed_ratio" in row:
            print(f"    beside {BUSY_RATE:,} SETs a second:     {row['mb_per_s']:5,.0f} MB/s, x {row['speed_ratio']:.2f} of idle",
                  flush=True)
    judge(run, "copies", rig)
    return {"new_copy": {**found, "failed": rig.failed, "wrong": rig.wrong}}


def set_cycles(run: Run) -> Figures:
    program = program_of(run.build, "bench_copies")
    found = {}
    for ops in 1, 16:
        row = found[f"set{ops}"] = json.loads(output_of([
            program, "--lcores", f"0@{run.server_cpu}", *eal_memory(CYCLES_MEMORY_MB), "--no-pci", "--no-telemetry",
            "--log-level", "3", "--", str(data_of(run, "v32x16").keys), str(ops), str(min(1000, CYCLES_ROUNDS * run.rounds))]))
        print(f"  cycles of a SET, {ops:2} a datagram: {row['alone']:,} without a replica; the owner {row['owner']:,}, "
              f"x {row['owner_ratio']:.2f}; the replica {row['backup']:,}, both x {row['both_ratio']:.2f}; "
              f"{row['copied_bytes']} bytes to the replica; sealed x {row['sealed_ratio']:.2f} of both", flush=True)
        if "ratio_to_release" in row:
            run.efficiency[f"copy_set{ops}_cycles_ratio"] = row["ratio_to_release"]
            print(f"    the last release: the owner {row['release_owner']:,}, the replica {row['release_backup']:,}; "
                  f"this build x {row['ratio_to_release']:.3f}", flush=True)
        else:
            print("bench: this clone lacks the last release, so there is no ratio to it: `git fetch --unshallow` gets it")
    counts = instructions.count_in(program, "--lcores", f"0@{run.server_cpu}", "--no-huge", "-m", CYCLES_MEMORY_MB, "--no-shconf",
                                   "--no-pci", "--no-telemetry", "--log-level", 3, "--", instructions.KEYS, 16, 1)
    print("  owner and replica, for each of 16 SETs: " + ", ".join(f"{name} {count:,.0f}" for name, count in sorted(counts.items())))
    found["set16"] |= counts
    run.efficiency["copy_set16_instructions"] = counts["instructions"]
    return {"set_cycles": found}


COPY_ROWS: dict[str, Callable[[Run], Figures]] = {"new-copy": new_copy, "set-cycles": set_cycles, "kernel-copies": through_kernel}


def measure_copies(run: Run) -> None:
    for name, measure in COPY_ROWS.items():
        if name in run.rows or not run.rows:
            run.need_network()
            run.others.setdefault("copies", {}).update(measure(run))
