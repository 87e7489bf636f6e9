# SPDX-License-Identifier: BSD-3-Clause
"""What values of each size cost at each port of three nodes. docs/reference/performance.md has the method."""
import binascii
import dataclasses
import json
import statistics

from benchmark.plots import draw
from benchmark.process import output_of, program_of
from benchmark.production import BYTES_MAX, CLIENTS, KEYS_MAX, MANY, SECONDS, show, take_turns
from benchmark.production_rig import CLUSTER_PORT, DATA_HOSTS, SLOTS, System, delay, godwit, has_valkey, network, owners_of_slots, valkey
from benchmark.run import Run

SIZES = (100, 1000, 2000, 4096, 10_000, 32_768, 100_000, 500_000, 1_000_000)
WAYS = {"Redis' port": "resp", "memcached's port": "memcached", "libgodwit": "library"}
ROUND_TRIP_US = 10_000
DELAYED = [*[(command, size, 1) for command in ("get", "set") for size in (1000, 4096, 32_768, 500_000)],
           *[("get", size, MANY) for size in (1000, 2000, 4096, 32_768)]]


def keys_of_host(system: System, size: int) -> int:
    return max(CLIENTS, min(KEYS_MAX, BYTES_MAX // size)) // len(system.hosts)


@dataclasses.dataclass
class SizedLoad:
    """A load of tests/bench/sized_load.c."""
    run: Run
    system: System
    way: str
    command: str
    size: int
    batch: int = 1

    def generate(self, clients: int, seconds: float) -> dict[str, float]:
        hosts = (DATA_HOSTS[:len(self.system.hosts)] if self.way == "library" else self.system.hosts)[:clients]
        numbers = self.size, self.batch, keys_of_host(self.system, self.size), clients // len(hosts), seconds
        targets = [word for host, tag in zip(hosts, self.system.tags) for word in (host, f"{tag}{self.size}:")]
        found: dict[str, float] = json.loads(
            output_of([program_of(self.run.build, "sized_load"), self.way, self.command, *map(str, numbers), *targets]))
        return found

    def cost_us(self, seconds: float) -> float:
        before = self.system.cpu_us()
        requests = self.generate(CLIENTS, seconds)["requests"]
        return (self.system.cpu_us() - before) / requests


def store(run: Run, system: System, size: int) -> None:
    SizedLoad(run, system, "resp", "set", size).generate(CLIENTS, 0)


def tags_of_owners(system: System) -> list[str]:
    """Returns a hash tag for each host, with which its clients use only its own keys."""
    owners = owners_of_slots(system, CLUSTER_PORT)
    tags = {owners[binascii.crc_hqx(b"%03d" % number, 0) % SLOTS]: f"{{{number:03}}}" for number in range(1000)}
    return [tags[host] for host in system.hosts]


def measure_sizes(run: Run, ways: dict[str, tuple[System, str]], command: str) -> dict[str, dict[int, float]]:
    found: dict[str, dict[int, float]] = {name: {} for name in ways}
    show(f"CPU microseconds for a {command.upper()}", *ways)
    for size in SIZES:
        loads = {name: SizedLoad(run, system, way, command, size).cost_us for name, (system, way) in ways.items()}
        for name, costs in take_turns(run, loads).items():
            found[name][size] = statistics.median(costs)
        show(f"  {size:,} bytes", *[by_size[size] for by_size in found.values()])
    return found


def measure_round_trips(run: Run, ours: System) -> dict[str, dict[str, float]]:
    found = {}
    show(f"time in round trips of {ROUND_TRIP_US // 1000} ms", *WAYS)
    with delay(run, ROUND_TRIP_US):
        for command, size, batch in DELAYED:
            name = f"{command.upper()} of {batch} x {size:,} bytes"
            found[name] = {title: SizedLoad(run, ours, way, command, size, batch).generate(1, SECONDS)["mean_us"] / ROUND_TRIP_US
                           for title, way in WAYS.items()}
            show(f"  {name}", *found[name].values())
    return found


def measure_production_sizes(run: Run) -> None:
    run.need_network()
    if not has_valkey("sizes"):
        return
    for name in "sized_load", "delay_line":
        program_of(run.build, name)
    options = {"storage.memory": "1G", "resp.cluster_listen": f"{{host}}:{CLUSTER_PORT}"}
    with network(), godwit(run, 3, options) as ours, valkey(run, 3) as theirs, valkey(run, 3, encrypts=True) as encrypting:
        at_owner = dataclasses.replace(ours, tags=tags_of_owners(ours))
        ways = {"Redis' port, owner": (at_owner, "resp"), **{name: (ours, way) for name, way in WAYS.items()},
                "Valkey": (theirs, "resp-wait"), "Valkey, encrypted": (encrypting, "resp-wait")}
        for size in SIZES:
            for system in ours, at_owner, theirs, encrypting:
                store(run, system, size)
        sizes = {command.upper(): measure_sizes(run, ways, command) for command in ("get", "set")}
        run.others |= {"cost_by_size": sizes, "round_trips": measure_round_trips(run, ours)}
    draw({"cost_by_size": sizes}, run.plots)
