# SPDX-License-Identifier: BSD-3-Clause
"""The time of a repair beside clients that saturate a surviving node, against the time beside a light load.

Of three nodes of `godwitctl init --store`, c is killed. The time ends when all partitions have two copies again. All threads of node a
share one CPU, and the other nodes and the generator have the rest. The clients run a short Lua loop at a, because a generator of GETs
needs nearly as much CPU time as the worker, and would take it from node b. Each pair of repairs runs with a whole CPU
for a, and with a quota of a quarter.
"""
import contextlib
import os
import pathlib
import re
import statistics
import time
from concurrent.futures import ThreadPoolExecutor

from benchmark.control_group import command_in, control_group, limit_cpu
from benchmark.pair import CLUSTER_PORT, HOSTS, MOVE_S_MAX, Node
from benchmark.process import Failed, wait_until
from benchmark.production import show_markdown
from benchmark.production_rig import System, godwit, network
from benchmark.run import Run

KEYS, SIZE = 1_000_000, 100
QUOTA_US, PERIOD_US = 10_000, 40_000
LOADS: dict[str, dict[str, object]] = {"light": {"clients": 1, "rate": 200}, "saturated": {"clients": 32, "depth": 4}}
# The generator splits a command at its spaces.
COMMAND = "EVAL for\ti=1,2000\tdo\tend\treturn\t1 0"
RATE = "requests_per_s"
WARM_S, TURN_S, ASK_S = 1, 0.5, 0.1
Figures = dict[str, float]


def metric(node: Node, name: str) -> float:
    return sum(map(float, re.findall(rf"^godwit_{name}(?:{{.*}})? (\S+)", node.get("/metrics"), re.MULTILINE)))


def pin(pid: int, cpus: set[int]) -> None:
    for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
        os.sched_setaffinity(int(task.name), cpus)


def time_repair(system: System, watcher: Node) -> float:
    began = time.monotonic()
    system.servers[2].process.kill()
    wait_until("all partitions to have two copies", lambda: watcher.sees_copies_on("ab"), MOVE_S_MAX, ASK_S)
    return time.monotonic() - began


def measure(run: Run, group: pathlib.Path, has_quota: bool, load: str) -> Figures:
    own, *rest = cpus = sorted(os.sched_getaffinity(0))
    with godwit(run, 3, {"data.workers": 1}, [command_in(group), (), ()]) as system, contextlib.ExitStack() as stack:
        a, b = (stack.enter_context(contextlib.closing(Node(name, server, system.files))) for name, server in zip("ab", system.servers))
        with system.clients("cluster", SIZE, keys=KEYS // run.key_divisor, clients=1, depth=256) as turn:
            turn("fill")
        stack.callback(pin, os.getpid(), set(cpus))
        pin(os.getpid(), set(rest))
        for server in system.servers:
            pin(server.process.pid, {own} if server is a.server else set(rest))
        server_a = f"{HOSTS[0]}:{CLUSTER_PORT}"
        turn = stack.enter_context(system.clients("cluster", SIZE, server=server_a, keys=100, command=COMMAND, **LOADS[load]))
        stack.callback(limit_cpu, group, None, PERIOD_US)
        limit_cpu(group, QUOTA_US if has_quota else None, PERIOD_US)
        busy_s, began = metric(a, "worker_busy_seconds_total"), time.monotonic()
        before = turn(WARM_S)[RATE]
        busy = (metric(a, "worker_busy_seconds_total") - busy_s) / (time.monotonic() - began)
        with ThreadPoolExecutor() as threads:
            repair = threads.submit(time_repair, system, b)
            rates = [turn(TURN_S)[RATE]]
            while not repair.done():
                rates.append(turn(TURN_S)[RATE])
    return {"seconds": repair.result(), "busy_before": busy, "rate_kept": statistics.mean(rates) / before}


def measure_repairs(run: Run) -> None:
    run.need_network()
    if len(os.sched_getaffinity(0)) < 2:
        raise Failed("the part repairs needs two CPUs; leave it out with --only")
    found = run.others["repairs"] = {}
    show_markdown("node a has", "light load, s", "saturated, s", "ratio", "worker busy before, %", "clients' rate during the repair, %")
    show_markdown(*["---"] * 6)
    with network(), control_group("repairs", "cpu", 0) as group:
        for name, has_quota in ("a CPU", False), ("a quarter of a CPU", True):
            rounds = found[name] = [{load: measure(run, group, has_quota, load) for load in LOADS} for _ in range(run.rounds)]
            light, saturated = ({key: statistics.median(each[load][key] for each in rounds) for key in rounds[0][load]} for load in LOADS)
            show_markdown(name, f"{light['seconds']:.1f}", f"{saturated['seconds']:.1f}", f"{saturated['seconds'] / light['seconds']:.2f}",
                          f"{100 * saturated['busy_before']:.0f}", f"{100 * saturated['rate_kept']:.0f}")
