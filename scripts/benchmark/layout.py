# SPDX-License-Identifier: BSD-3-Clause
"""Which CPUs two nodes and their generator get."""
import dataclasses
from collections.abc import Iterable

CPUS_FOR_EACH_THREAD = 6  # generator, two workers, two control threads, and the program that starts the moves


@dataclasses.dataclass(frozen=True)
class Layout:
    generator: int
    workers: tuple[int, int]
    controls: tuple[tuple[int, ...], tuple[int, ...]]
    script: int

    @property
    def takes_turns(self) -> bool:
        return self.generator in self.workers

    @property
    def cpus(self) -> list[int]:
        return sorted({self.generator, *self.workers, *self.controls[0], *self.controls[1], self.script})

    def __str__(self) -> str:
        if self.takes_turns:
            return f"generator and both workers take turns on CPU {self.generator}, the control threads have CPU {self.script}"
        return f"each thread has its own CPU, of {len(self.cpus)}"


def choose_layout(available: Iterable[int]) -> Layout:
    """The control threads of the nodes share out those beyond six."""
    cpus = sorted(available)
    if len(cpus) < CPUS_FOR_EACH_THREAD:
        first, second = cpus[0], cpus[:2][-1]
        return Layout(first, (first, first), ((second,), (second,)), second)
    return Layout(cpus[0], (cpus[1], cpus[2]), (tuple(cpus[4::2]), tuple(cpus[5::2])), cpus[3])


def on_cpus(cpus: Iterable[int]) -> list[str]:
    """The beginning of a command that runs there."""
    return ["taskset", "-c", ",".join(map(str, cpus))]
