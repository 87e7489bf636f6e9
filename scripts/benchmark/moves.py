# SPDX-License-Identifier: BSD-3-Clause
"""How fast partitions move between two nodes that serve, and what requests notice: without the kernel, and through it."""
import shlex
from collections.abc import Callable
from functools import partial

from benchmark.layout import choose_layout
from benchmark.move_rig import ONLY_GETS, WITH_WRITES, Rig
from benchmark.move_round import Data, Figures, Rounds, medians
from benchmark.run import Run

DATA = {"v1000": Data(1000, 400_000), "v100": Data(100, 1_000_000), "v32x16": Data(32, 1_000_000, ops=16)}
KERNEL_RATE, FEW_RATE = 30_000, 200
JOBS = 1, 4, 16
SECONDS, SECONDS_QUICK = 2.0, 1.0

# Figure -> heading and format.
COLUMNS = {"peak_per_s": ("peak/s", ",.0f"), "requests_per_s": ("requests/s", ",.0f"), "idle_mb_per_s": ("idle MB/s", ",.0f"),
           "mb_per_s": ("MB/s", ",.0f"), "keys_per_s": ("keys/s", ",.0f"), "speed_ratio": ("/ idle", ".2f"),
           "p99_before_us": ("p99 before", ",.0f"), "p99_during_us": ("during", ",.0f"), "p99_9_before_us": ("p99.9 bef.", ",.0f"),
           "p99_9_during_us": ("during", ",.0f"), "slice_p99_9_us": ("slice p99.9", ",.1f"), "parked_median_us": ("parked p50", ",.0f"),
           "not_owner_ops": ("NOT_OWNER", ",.0f"), "retry_ops": ("RETRY", ",.0f")}
WIDTH_MIN = 9


def print_heading(title: str) -> None:
    print(f"\n{title}\n{'':24s}" + " ".join(f"{heading:>{max(WIDTH_MIN, len(heading))}s}" for heading, _ in COLUMNS.values()))


def print_row(name: str, row: Figures) -> None:
    cells = [f"{'-' if row.get(figure) is None else format(row[figure], form):>{max(WIDTH_MIN, len(heading))}s}"
             for figure, (heading, form) in COLUMNS.items()]
    notes = [f"   {row[name]:,.0f} {name}" for name in ("failed", "overdue") if row.get(name)]
    print(f"{name:24s}{' '.join(cells)}{''.join(notes)}", flush=True)


class Moves:
    def __init__(self, run: Run) -> None:
        self.run = run
        self.rig = Rig(run.build, run.node_build, choose_layout(run.cpus), run.seconds_given or (SECONDS_QUICK if run.quick else SECONDS),
                       run.node_options, shlex.split(run.generator_options))
        self.data = {name: data.smaller(2 if run.quick else 1) for name, data in DATA.items()}
        self.found: Figures = {}
        self.table: dict[str, Figures] = {}

    def repeat(self, name: str, measure: Callable[[], Figures], rounds: int = 0) -> Figures:
        found = []
        for number in range(rounds or self.run.rounds):
            found.append(measure())
            print_row(f"  {name} #{number + 1}", found[-1])
        self.table[name] = medians(found)
        return self.table[name]

    def near_peak(self, name: str, rounds: Rounds) -> Figures:
        self.table[name] = rounds.near_peak()
        print_row(f"  {name}", self.table[name])
        return self.table[name]

    def bypass(self, name: str) -> None:
        data = self.data[name]
        with self.rig.memif(data) as rounds:
            row = self.repeat(name, rounds.at_half_peak)
            self.found[name] = {"value_size": data.value_size, "keys": data.keys, "ops_per_datagram": data.ops, **row,
                                "at_80": self.near_peak(f"{name} at 80 %", rounds)}

    def kernel(self, name: str) -> None:
        with self.rig.sockets(self.data[name], ONLY_GETS) as rounds:
            row = self.repeat(f"kernel {name}", partial(rounds.compare, KERNEL_RATE))
        self.found.setdefault("kernel", {}).setdefault(name, {})["godwit"] = row

    def kernel_near_peak(self) -> None:
        for name in ("v1000", "v100"):
            with self.rig.sockets(self.data[name], WITH_WRITES) as rounds:
                row = self.near_peak(f"kernel {name} at 80 %", rounds)
            self.found.setdefault("kernel", {}).setdefault(name, {})["godwit_at_80"] = row

    def jobs(self, count: int) -> None:
        with self.rig.sockets(self.data["v100"], ONLY_GETS, {"migration.jobs": count}) as rounds:
            rounds.seconds /= 2
            row = self.repeat(f"kernel, {count} jobs", partial(rounds.compare, FEW_RATE, 0))
        self.found.setdefault("few_requests", {})[f"jobs{count}"] = row


ROWS: dict[str, Callable[[Moves], None]] = {
    **{name: partial(Moves.bypass, name=name) for name in DATA},
    **{f"kernel-{name}": partial(Moves.kernel, name=name) for name in ("v1000", "v100")},
    "kernel-80": Moves.kernel_near_peak,
    **{f"jobs-{count}": partial(Moves.jobs, count=count) for count in JOBS}}


def measure_moves(run: Run) -> None:
    run.need_network()
    moves = Moves(run)
    print_heading(f"moves: {moves.rig.layout}; times in microseconds")
    for name in run.rows or ROWS:
        ROWS[name](moves)
    print_heading("moves, medians")
    for name, row in moves.table.items():
        print_row(name, row)
    print(f"failed requests {moves.rig.failed}, wrong values {moves.rig.wrong}")
    run.others["moves"] = {"failed": moves.rig.failed, "wrong": moves.rig.wrong, "layout": str(moves.rig.layout), **moves.found}
    if moves.rig.failed or moves.rig.wrong:
        run.invalid.append({"options": ["moves"], "reasons": [f"{moves.rig.failed} requests failed, {moves.rig.wrong} values were wrong"]})
