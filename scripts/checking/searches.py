# SPDX-License-Identifier: BSD-3-Clause
"""Makes a job of each search of a model. scripts/model gives it a line for each: the name and the command's words, with tabs between."""
import re
import sys
from collections.abc import Iterator

from checking.runner import Job, Process, Result, count_cpus, run_jobs, setting

# A search keeps all its states in memory, so only a few run at a time.
AT_ONCE_MAX = 2


def job_of(line: str) -> Job:
    name, *command = line.strip().split("\t")

    def run(_: list[str]) -> Iterator[Result]:
        process = Process(command, 3600 * setting("TIME_FACTOR", 1), {})
        output = process.output()
        if process.code == 0 and (size := re.search(r"^\d+ states, \d+ [a-z]+", output, re.M)):
            yield Result(name, "ok", f": holds in {size[0]}")
        else:
            yield Result(name, "FAIL", f" ({process.ending()})", output)

    return Job([name], (), run)


if __name__ == "__main__":
    sys.exit(run_jobs(map(job_of, sys.stdin.readlines()), setting("JOBS", min(AT_ONCE_MAX, count_cpus()))))
