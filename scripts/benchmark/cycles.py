# SPDX-License-Identifier: BSD-3-Clause
"""Cycles and instructions of an operation, beside the last release and an echo that take turns with it in one process."""
import json
import statistics

from benchmark import instructions
from benchmark.process import output_of, program_of
from benchmark.run import Run

ROUNDS, ROUNDS_QUICK = 300, 100
NEW_BESIDE_KEYS = 100_000  # their table has room for the new keys of a count
ARRIVAL_KEYS = 360_000


def measure_mixed(run: Run, program: str) -> None:
    rounds = ROUNDS_QUICK if run.quick else ROUNDS
    found = run.others["mixed_cycles"] = json.loads(output_of([program, "--mixed", str(run.keys), str(rounds)]))
    rows = {test: row for test, row in found.items() if test != "keys"}
    for test, row in rows.items():
        release = f" {row['release_cycles']:8.0f} {row['ratio_to_release']:10.3f}" if "ratio_to_release" in row else ""
        print(f"  {f'{test}, mixed sizes with expiry':43s} {row['cycles']:7.0f} {row['ratio_to_echo']:7.2f}{release}", flush=True)
    if "ratio_to_release" in rows["get1"]:
        run.efficiency["mixed_cycles_ratio"] = max(row["ratio_to_release"] for row in rows.values())


def measure_waits(run: Run, program: str) -> None:
    rounds = run.others["arrival_waits"] = [json.loads(output_of([program, "--arrival", str(ARRIVAL_KEYS)])) for _ in range(run.rounds)]
    print(f"p99 in us of a worker at 80 % of its peak, before and while {ARRIVAL_KEYS:,} items arrive, in virtual time")
    for build in rounds[0]:
        print(f"  {build:10s}" + "; ".join(f"{each[build]['p99_before_us']:,} and {each[build]['p99_during_us']:,}" for each in rounds))
    run.efficiency["arrival_p99_ms"] = statistics.median(each["now"]["p99_during_us"] for each in rounds) / 1000
    run.efficiency["arrival_worst_p99_ms"] = max(each["now"]["p99_during_us"] for each in rounds) / 1000


def measure_cycles(run: Run) -> None:
    program = program_of(run.build, "bench_cycles_beside_release")
    found = json.loads(output_of([program, str(run.keys), str(ROUNDS_QUICK if run.quick else ROUNDS)]))
    print(f"{f'one operation, {run.keys:,} keys':32s} instructions  cycles  x echo  release  x release")
    counts = instructions.count(run.build)
    run.efficiency["hashed_32_instructions"] = counts.pop("hashed_32")
    counts["new16"] = run.efficiency["new16_instructions"] = instructions.count_in(program, NEW_BESIDE_KEYS, instructions.SLICES)["new16"]
    for test, count in counts.items():
        row = found[test]
        row["instructions"] = count
        text = f"  {test:30s} {count:12.0f} {row['cycles']:7.0f} {row['ratio_to_echo']:7.2f}"
        if "ratio_to_release" in row:
            run.efficiency[f"{test}_cycles_ratio"] = row["ratio_to_release"]
            text += f" {row['release_cycles']:8.0f} {row['ratio_to_release']:10.3f}"
        print(text, flush=True)
    if "ratio_to_release" not in found["get1"]:
        print("bench: this clone lacks the last release, so there are no ratios to it: `git fetch --unshallow` gets it")
    run.others["cycles"] = found
    measure_mixed(run, program)
    measure_waits(run, program)
