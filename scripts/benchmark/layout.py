# SPDX-License-Identifier: BSD-3-Clause
"""Which CPUs the nodes and their generator get."""
import dataclasses
from collections.abc import Iterable


@dataclasses.dataclass(frozen=True)
class Layout:
    generator: int
    workers: tuple[int, ...]
    controls: tuple[tuple[int, ...], ...]
    script: int

    @property
    def takes_turns(self) -> bool:
        return self.generator in self.workers

    @property
    def cpus(self) -> list[int]:
        return sorted({self.generator, *self.workers, *(cpu for control in self.controls for cpu in control), self.script})

    def __str__(self) -> str:
        if self.takes_turns:
            return f"generator and both workers take turns on CPU {self.generator}, the control threads have CPU {self.script}"
        return f"each thread has its own CPU, of {len(self.cpus)}"


def choose_layout(available: Iterable[int], nodes: int = 2) -> Layout:
    """One for the generator, each worker, and the program that starts the moves. The control threads share out the rest."""
    cpus = sorted(available)
    if len(cpus) < 2 + 2 * nodes:
        first, second = cpus[0], cpus[:2][-1]
        return Layout(first, (first,) * nodes, ((second,),) * nodes, second)
    return Layout(cpus[0], tuple(cpus[1:1 + nodes]), tuple(tuple(cpus[2 + nodes + number::nodes]) for number in range(nodes)),
                  cpus[1 + nodes])


def on_cpus(cpus: Iterable[int]) -> list[str]:
    """The beginning of a command that runs there."""
    return ["taskset", "-c", ",".join(map(str, cpus))]
