# SPDX-License-Identifier: BSD-3-Clause
"""Makes a job of each unit test, simulation and fuzz target among the arguments. scripts/run-units calls it, and describes it."""
import os
import re
import sys
import tempfile
from collections.abc import Iterator

from checking.runner import Job, Process, Result, count_cpus, run_jobs, setting


def job_of(program: str) -> Job:
    name = program.rpartition("tests/")[2]
    is_fuzz_target = name.startswith("fuzz/")
    command = [*os.environ.get("EMULATOR", "").split(), program]
    if is_fuzz_target:
        command += ["--mutants", os.environ.get("FUZZ_MUTANTS") or "40", f"tests/fuzz/corpus/{name.removeprefix('fuzz/target_')}"]
    library = os.path.abspath(f"{os.environ.get('BUILD') or 'build'}/libgodwit.so")

    def run(_: list[str]) -> Iterator[Result]:
        with tempfile.TemporaryDirectory() as folder:  # DPDK leaves files there if the program is interrupted.
            process = Process(command, 300 * setting("TIME_FACTOR", 1), {"GODWIT_LIBRARY": library, "RUNTIME_DIRECTORY": folder})
            output = process.output()
        sums = re.findall(".+" if is_fuzz_target else "^unit: [1-9].*", output, re.M)
        if process.code == 0 and sums:
            yield Result(name, "ok", f" {sums[-1]}", "".join(re.findall("^skip .*\n", output, re.M)))
        else:
            yield Result(name, "FAIL", f" ({process.ending()})", output)

    return Job([name], (program if program.endswith(".py") else f"tests/{name}.c",), run)


if __name__ == "__main__":
    sys.exit(run_jobs(map(job_of, sys.argv[1:]), setting("JOBS", count_cpus())))
