# SPDX-License-Identifier: BSD-3-Clause
"""The part 'migration': rounds of the benchmark of moves, idle over memif and beside requests over af_packet, compared with aims."""
import pathlib
import statistics
import time

from benchmark.machine import Pace
from benchmark.move_rig import Rig
from benchmark.move_round import BEFORE_SHARE, CALM_S, Data, Figures, GodwitRounds
from benchmark.moves import judge, print_heading, print_row, rig_of
from benchmark.pair import PARTITIONS, Pair
from benchmark.run import Run
from benchmark.steps import Step

# Rates should be at least as high as their aims, the other figures at most.
AIMS = {"mb_per_s_1k_idle": 500, "keys_per_s_100b_idle": 1_000_000, "p99_ratio_loaded": 3, "p99_9_ms_loaded": 20, "failed_requests": 0}
IDLE = {"1k": Data(1000, 300_000), "100b": Data(100, 1_000_000)}
LOADED = {"1k": Data(1000, 50_000), "100b": Data(100, 200_000)}
LOADS = {"loaded": 0.5, "loaded_80": 0.8}  # parts of the peak


def cpu_s(nodes: Pair) -> dict[str, float]:
    """The processor time of the control threads, of the workers and of the other threads, in both nodes together."""
    times = {"control": 0.0, "workers": 0.0, "others": 0.0}
    for pid in (node.server.process.pid for node in nodes.nodes.values()):
        for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
            kind = "control" if int(task.name) == pid else "workers" if "rte-worker" in (task / "comm").read_text() else "others"
            times[kind] += int((task / "schedstat").read_text().split()[0]) / 1e9
    return times


def phase(step: Step) -> Figures:
    return {"failed": sum(step[name] for name in ("lost", "unsent", "errors", "missing")), "ops_per_s": step["served"] / step["seconds"],
            "retried": step["retried"], "put_off_ops": step["retry_ops"] + step["not_owner_ops"],
            "late_share": step["late"] / max(1, step["planned"]), "get": step["get_latency_us"], "set": step["set_latency_us"]}


def in_phases(rounds: GodwitRounds, rate: float) -> Figures:
    """Moves beside the requests, and what these notice before, during and after the moves."""
    row = rounds.beside(rate)
    rounds.begin(f"rate {max(1, round(rate))}")
    time.sleep(rounds.seconds * BEFORE_SHARE)
    steps = {**rounds.last_steps, "after": rounds.load.tell("pause")}
    return row | {name: phase(step) for name, step in steps.items()}


def idle(run: Run, rig: Rig, size: str) -> Figures:
    data = IDLE[size].smaller(run.key_divisor)
    with rig.memif(data) as rounds:
        time.sleep(CALM_S)
        before = cpu_s(rounds.cluster)
        speeds = [rounds.move() for _ in range(run.rounds)]
        moves = sum(speed.moved.share for speed in speeds)
        cpu_s_per_move = {kind: (seconds - before[kind]) / moves for kind, seconds in cpu_s(rounds.cluster).items()}
    keys_per_s = [speed.keys_per_s for speed in speeds]
    median = statistics.median(keys_per_s)
    print_row(f"idle_{size}", {"idle_mb_per_s": rounds.mb(median), "keys_per_s": median})
    return {"keys": data.keys, "value_size": data.value_size, "keys_per_s": keys_per_s, "keys_per_s_median": median,
            "mb_per_s": [rounds.mb(rate) for rate in keys_per_s], "mb_per_s_median": rounds.mb(median),
            "cpu_s_per_move": cpu_s_per_move, "mb_per_s_cold": [rounds.mb(data.keys / moved.seconds) for moved in rounds.first_moves]}


def loaded(run: Run, rig: Rig, size: str) -> dict[str, Figures]:
    data = LOADED[size].smaller(run.key_divisor)
    pace = Pace(run.build, tuple(run.cpus))
    with rig.on_bridge(data, "get=9,set=1", "af_packet") as rounds:
        if not rig.follows_map:  # the peak is lowest while the first node forwards everything
            rounds.cluster.move_all()
            rounds.cluster.settle()
        peak = rounds.peak()
        rows = {f"{name}_{size}": in_phases(rounds, share * peak) for name, share in LOADS.items()}
    other_cpus = pace.lost_shares()["others_share"] * len(pace.cpus)
    for name, row in rows.items():
        print_row(name, {"peak_per_s": peak, **row})
        row |= {"keys": data.keys, "value_size": data.value_size, "peak_ops_per_s": peak, "rate_ops_per_s": round(row["offered_per_s"]),
                "p99_ratio": row["p99_during_us"] / row["p99_before_us"], "p99_9_ms": row["p99_9_during_us"] / 1000,
                "other_cpus": other_cpus}
    return rows


def summarize(rows: dict[str, Figures], failed: int) -> Figures:
    """Latencies are those of the worse size of values, at half of the peak."""
    half = [rows[f"loaded_{size}"] for size in LOADED]
    found = {"mb_per_s_1k_idle": rows["idle_1k"]["mb_per_s_median"], "keys_per_s_100b_idle": rows["idle_100b"]["keys_per_s_median"],
             "mb_per_s_1k_loaded": rows["loaded_1k"]["mb_per_s"], "p99_ratio_loaded": max(row["p99_ratio"] for row in half),
             "p99_9_ms_loaded": max(row["p99_9_ms"] for row in half), "failed_requests": failed}
    met = {name: found[name] >= aim if "_per_s_" in name else found[name] <= aim for name, aim in AIMS.items()}
    for name, value in found.items():
        aim = f"   aim {AIMS[name]:,}{'' if met[name] else ', missed'}" if name in AIMS else ""
        print(f"  migration.{name:22s} {value:14,.1f}{aim}")
    return {**found, "aims": AIMS, "aims_met": met}


def measure_migration(run: Run) -> None:
    run.need_network()
    rig = rig_of(run)
    print_heading("migration: idle over memif, loaded over af_packet; times in microseconds")
    rows = {f"idle_{size}": idle(run, rig, size) for size in IDLE}
    for size in LOADED:
        rows |= loaded(run, rig, size)
    run.others["migration"] = {**summarize(rows, rig.failed + rig.wrong), "follow_map": rig.follows_map,
                               "partitions": PARTITIONS, **rows}
    judge(run, "migration", rig)
