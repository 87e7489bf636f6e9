# SPDX-License-Identifier: BSD-3-Clause
"""Chooses cases with real nodes, and makes a job of each suite. tests/integration/run calls it, and describes it."""
import functools
import glob
import os
import pathlib
import re
import subprocess
import sys
import zlib
from collections.abc import Iterator

from checking.runner import Job, Process, Result, count_cpus, interrupted, run_jobs, setting
from checking.selection import SLOW_CASES, cases_in, slow_marks
from checking.sources import text_of

SELECT = re.compile(r"all|quick|slow|every-share|(all-)?([1-9]\d*)/(\d+)")


def refuse(problem: str) -> None:
    print(problem, file=sys.stderr)
    sys.exit(2)


def names_in(suite: str) -> list[str]:
    return [f"{pathlib.Path(suite).stem}/{case}" for case in sorted(cases_in(text_of(suite)))]


def is_selected(name: str, select: str) -> bool:
    mark = slow_marks().get(name)
    groups = {"all": True, "quick": mark is None, "slow": mark is not None, "every-share": mark == "every-share"}
    if select in groups:
        return groups[select]
    share, count = map(int, select.removeprefix("all-").split("/"))
    is_in_share = zlib.crc32(name.encode()) % count + 1 == share
    return is_in_share if select.startswith("all-") else groups["every-share"] or groups["slow"] and is_in_share


@functools.cache
def own_network() -> list[str]:
    """Returns the words that run a command in a new network namespace, if that is possible. A user's node may have the default ports."""
    words = ["unshare", "--net", "bash", "-c", 'ip link set lo up && exec "$@"', "-"]
    return [] if subprocess.call([*words, "true"], stderr=subprocess.DEVNULL) else words


def run_suite(suite: str, names: list[str]) -> Iterator[Result]:
    """Yields each case's result as soon as it is printed. If the suite ends early, one case has failed, and the rest get a new start."""
    # The limit grows with the cases, so that a long suite does not fail on a busy machine.
    seconds = setting("PROGRAM_S_MAX", (600 + 60 * len(names_in(suite))) * setting("TIME_FACTOR", 1))
    # The suites of containers have a fence instead, which they test.
    command = [*([] if "containers/" in suite else own_network()), "bash", suite]
    process = Process(command, seconds, {"CASES": " ".join(name.partition("/")[2] for name in names)})
    waiting, lines, outcomes = list(names), process.lines(), []
    output: list[str] = []
    for line in lines:
        if not (found := re.search(rf"(ok  |skip|FAIL) {re.escape(waiting[0])}\b(.*)", line)):
            output.append(line)
            continue
        if found.start():  # The case's own output has ended within a line.
            output.append(line[:found.start()] + "\n")
        outcomes.append(found[1].strip())
        if len(waiting) == 1:
            # The last case also answers for the suite's end, where a fence or a cluster is removed.
            output += lines
            if process.code != 0 and "FAIL" not in outcomes:
                break
        yield Result(waiting.pop(0), outcomes[-1], found[2], "".join(output))
        output = []
    if waiting:
        yield Result(waiting.pop(0), "FAIL", f" (its suite: {process.ending()})", "".join(output))
    if waiting and not interrupted.is_set():
        yield from run_suite(suite, waiting)


def job_of(argument: str, select: str, cases: list[str]) -> Job:
    suite, _, own = argument.partition(":")
    if not os.path.isfile(suite):
        refuse(f"there is no suite {suite}: give its path from the top of the checkout")
    if own:
        names = [f"{pathlib.Path(suite).stem}/{case}" for case in own.split(",")]
        if unknown := set(names).difference(names_in(suite)):
            refuse(f"there is no case {min(unknown)}: `grep ^test_ {suite}` lists the cases")
    elif cases:
        names = [name for case in cases for name in names_in(suite) if name.endswith(f"/{case}")]
    else:
        names = [name for name in names_in(suite) if is_selected(name, select)]
    return Job(names, (os.path.relpath(suite),), functools.partial(run_suite, suite))


def main() -> int:
    select, cases = os.environ.get("SELECT") or "all", os.environ.pop("CASES", "").replace(",", " ").split()
    if not (found := SELECT.fullmatch(select)) or int(found[2] or 0) > int(found[3] or 0):
        refuse(f"SELECT must be all, quick, slow, every-share, or a share such as 2/4 or all-2/4, not '{select}'")
    suites = sorted(glob.glob("tests/integration/test_*.sh"))
    if gone := set(slow_marks()).difference(*map(names_in, suites)):
        refuse(f"{SLOW_CASES}: there is no {min(gone)}; rename or remove that line")
    jobs = [job_of(argument, select, cases) for argument in sys.argv[1:] or suites]
    if unknown := set(cases).difference(*(cases_in(text_of(job.sources[0])) for job in jobs)):
        refuse(f"there is no case {min(unknown)}: `grep ^test_ SUITE` lists the cases")
    if not sys.argv[1:]:
        print("Every address below is in a network namespace of the tests. They reach no other node of this machine.", flush=True)
        # The longest suites start first, so that none runs alone at the end. The cases that are in every share are among the longest.
        jobs.sort(key=lambda job: (any(is_selected(name, "every-share") for name in job.names), len(job.names)), reverse=True)
    return run_jobs(jobs, setting("JOBS", 2 * count_cpus()))


if __name__ == "__main__":
    sys.exit(main())
