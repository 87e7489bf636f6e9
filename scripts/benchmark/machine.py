# SPDX-License-Identifier: BSD-3-Clause
"""The machine that measurements run on, and whether it kept its pace."""
import json
import mmap
import os
import pathlib
import platform
import resource
import shutil
import statistics
from typing import Any

from benchmark.process import output_of

# Two measurements of the same thing that differ by more: the machine changed its pace in between.
UNSTEADY_SHARE = 0.15


def is_steady(before: float, after: float) -> bool:
    return abs(before - after) <= UNSTEADY_SHARE * max(before, after)


def huge_pages_free_mb() -> int:
    try:
        return int(pathlib.Path("/sys/kernel/mm/hugepages/hugepages-2048kB/free_hugepages").read_text()) * 2
    except OSError:
        return 0


def eal_memory(megabytes: int, programs: int = 1) -> list[str]:
    """Arguments for a DPDK program: huge pages when enough are free for so many of them, else plain ones."""
    if huge_pages_free_mb() >= programs * megabytes:
        return ["--in-memory"]
    return ["--no-huge", "-m", str(megabytes), "--no-shconf"]


def use_free_pages(size: int) -> None:
    """A virtual machine may have given its free pages back to its host, which makes their first use twenty times dearer. Otherwise a
    round would mostly measure how much the source's process has happened to free before it."""
    with mmap.mmap(-1, size, flags=mmap.MAP_PRIVATE) as memory:
        memory.madvise(mmap.MADV_HUGEPAGE)
        for offset in range(0, size, mmap.PAGESIZE):
            memory[offset] = 1


def cpu_model() -> str:
    for line in pathlib.Path("/proc/cpuinfo").read_text().splitlines():
        if line.startswith("model name"):
            return line.split(":", 1)[1].strip()
    return "unknown"


def versions(build: pathlib.Path) -> dict[str, str]:
    """Of what is measured, in the programs' own words."""
    programs = [str(build / "godwitd"), *filter(shutil.which, ("memcached", "redis-server"))]
    return {pathlib.Path(program).name: output_of([program, "--version"]).strip() for program in programs}


def machine(build: pathlib.Path) -> dict[str, Any]:
    return {"versions": versions(build), "cpu": cpu_model(), "cpus": os.cpu_count(), "kernel": platform.release(),
            "huge_pages_free_mb": huge_pages_free_mb(), "load_average": os.getloadavg()[0]}


def cpu_times(cpus: tuple[int, ...]) -> list[int]:
    """Of both CPUs together, in ticks: user, nice, system, idle, iowait, irq, softirq, steal."""
    lines = [line.split() for line in pathlib.Path("/proc/stat").read_text().splitlines()]
    return [sum(times) for times in zip(*(map(int, line[1:9]) for line in lines if line[0] in {f"cpu{cpu}" for cpu in cpus}))]


def stolen_ms() -> float:
    """For how long the host has withheld the CPUs of this virtual machine, ever: the mean of its CPUs."""
    cpus = tuple(range(os.cpu_count() or 1))
    return 1000 * cpu_times(cpus)[7] / os.sysconf("SC_CLK_TCK") / len(cpus)


def own_cpu_s() -> float:
    """Of this process and of those that it started and that have ended."""
    return sum(sum(resource.getrusage(who)[:2]) for who in (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN))


class Pace:
    """Asks a small program now and then how fast two CPUs work, and how fast they exchange a cache line."""

    def __init__(self, build: pathlib.Path, cpus: tuple[int, ...]) -> None:
        self.argv = [str(build / "tests/bench/bench_pace"), *map(str, cpus)]
        self.exchanges_ns: list[float] = []
        self.steps_ns: list[float] = []
        self.cpus = cpus
        self.times, self.own_s = cpu_times(cpus), own_cpu_s()

    def ask(self) -> float:
        """Nanoseconds of an exchange: what a server and its client on two CPUs do all the time."""
        answer = json.loads(output_of(self.argv))
        self.exchanges_ns.append(answer["exchange_ns"])
        self.steps_ns.append(answer["step_ns"])
        return self.exchanges_ns[-1]

    def lost_shares(self) -> dict[str, float]:
        """What others had of both CPUs since the start: programs of this machine, and other virtual machines of its host."""
        passed = [now - then for now, then in zip(cpu_times(self.cpus), self.times)]
        own = (own_cpu_s() - self.own_s) * os.sysconf("SC_CLK_TCK")
        total = max(1, sum(passed))
        return {"others_share": max(0.0, sum(passed[:3]) - own) / total, "steal_share": passed[7] / total}

    def summary(self, echoes: list[float]) -> dict[str, Any]:
        """'echoes' are frames per second of the same echo at different times."""
        series = {"echo_pps": echoes, "exchange_ns": self.exchanges_ns, "step_ns": self.steps_ns}
        result: dict[str, Any] = {name: {"median": statistics.median(values), "min": min(values), "max": max(values)}
                                  for name, values in series.items() if values}
        changed = [name for name, values in result.items() if not is_steady(values["min"], values["max"])]
        return {"changed": changed, **self.lost_shares(), **result}
