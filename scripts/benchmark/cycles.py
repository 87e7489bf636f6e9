# SPDX-License-Identifier: BSD-3-Clause
"""Cycles and instructions of an operation, beside the last release and an echo that take turns with it in one process."""
import json

from benchmark import instructions
from benchmark.process import output_of, program_of
from benchmark.run import Run

ROUNDS, ROUNDS_QUICK = 300, 100


def measure_cycles(run: Run) -> None:
    program = program_of(run.build, "bench_cycles_beside_release")
    found = json.loads(output_of([program, str(run.keys), str(ROUNDS_QUICK if run.quick else ROUNDS)]))
    print(f"{f'one operation, {run.keys:,} keys':32s} instructions  cycles  x echo  release  x release")
    counts = instructions.count(run.build)
    run.efficiency["hashed_32_instructions"] = counts.pop("hashed_32")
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
