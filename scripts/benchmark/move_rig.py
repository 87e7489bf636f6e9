# SPDX-License-Identifier: BSD-3-Clause
"""Ordinary nodes and their generator, over memif or through the kernel, ready for rounds."""
import contextlib
import dataclasses
import os
import pathlib
import tempfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager

from benchmark.layout import Layout, choose_layout, on_cpus
from benchmark.move_round import Data, GodwitRounds
from benchmark.pair import ALL_NAMES, BUS_PORT, BY_HAND, NAMES, PARTITIONS, Pair, from_init, init, pair
from benchmark.process import Server, output_of, program_of
from benchmark.run import MANY_CLIENTS
from benchmark.steps import stepped_load

WITH_WRITES, ONLY_GETS = "get=95,set=5", "get=1"
MEMORY = "1G"
BUS_NEAR, BUS_FAR = "10.78.0.1", "10.78.0.2"  # the ends of a delay line
SESSIONS, SESSIONS_BATCHED = 4, 32  # a node remembers the replies of only about 30 batches with writes in each
# A node joins only successive replies to one port, so four ports in turn prevent that as well as MANY_CLIENTS do. Each session may repeat
# 512 unanswered requests, and a generator with real-time priority and 64 sessions could keep stalled nodes from their CPU for good.
SOURCE_CLIENTS = "--sessions", "4", "--spread"
# libgodwit's times. A request that could not be sent within its time-out has failed.
LIKE_LIBGODWIT = ["--repeat-after", "20ms", "--timeout", "1s", "--late-limit", "1s"]


@contextlib.contextmanager
def on_cpu(cpu: int) -> Iterator[None]:
    """This program stays there."""
    cpus = os.sched_getaffinity(0)
    os.sched_setaffinity(0, {cpu})
    try:
        yield
    finally:
        os.sched_setaffinity(0, cpus)


@contextlib.contextmanager
def scratch(parent: str | None = None) -> Iterator[pathlib.Path]:
    with tempfile.TemporaryDirectory(prefix="godwit-bench.", dir=parent) as folder:
        yield pathlib.Path(folder)


def ip(*commands: str) -> None:
    for command in commands:
        output_of(["ip", *command.split()])


@contextlib.contextmanager
def bridge_ports(kind: str, names: Sequence[str]) -> Iterator[list[dict[str, object]]]:
    """Options for ports of the kind tap, or of another one on a veth pair. Their bridge has the generator's address."""
    with contextlib.ExitStack() as stack:
        ip("link add bridge type bridge", "address add 10.77.0.1/24 dev bridge", "link set bridge up")
        stack.callback(ip, "link delete bridge")
        output_of(["ethtool", "-K", "bridge", "tx", "off"])  # else the kernel leaves checksums to a card that is not there
        for name in names if kind != "tap" else ():
            ip(f"link add data-{name} type veth peer name port-{name}", f"link set data-{name} up", f"link set port-{name} up")
            stack.callback(ip, f"link delete data-{name}")
        yield [{"data.port.kind": kind, "data.port.device": f"data-{name}", "data.address": f"10.77.0.{11 + number}/24",
                **({"data.port.host_address": "none"} if kind == "tap" else {})} for number, name in enumerate(names)]


def plug_in(kind: str, names: Sequence[str]) -> None:
    """Connects them to it, once their nodes run."""
    for name in names:
        ip(f"link set data-{name} up", f"link set {'data' if kind == 'tap' else 'port'}-{name} master bridge up")


@dataclasses.dataclass
class Rig:
    """'failed', 'wrong' and 'overdue' count over all loads of Godwit that have ended."""
    build: pathlib.Path
    node_build: pathlib.Path
    layout: Layout
    seconds: float
    node_options: Mapping[str, object] = dataclasses.field(default_factory=dict)
    generator_options: Sequence[str] = ()
    has_control_cpu: bool = False  # these two are for requests through the kernel
    follows_map: bool = True
    has_disks: bool = True  # a hand-over then waits for the file of votes, and a save follows it
    failed: int = 0
    wrong: int = 0
    overdue: int = 0

    def pair(self, folder: pathlib.Path, options: Sequence[Mapping[str, object]], inside: Sequence[Sequence[str]],
             partitions: int = PARTITIONS) -> AbstractContextManager[Pair]:
        disks = [{"storage.snapshot": folder / name / "snapshot"} if self.has_disks else {} for name in NAMES]
        return pair(self.node_build, folder, [{**disk, **own} for disk, own in zip(disks, options)], inside, partitions)

    @contextlib.contextmanager
    def rounds(self, nodes: Pair, folder: pathlib.Path, data: Data, cpus: Sequence[int], *options: object) -> Iterator[GodwitRounds]:
        generator = [*on_cpus(cpus), self.build / "godwit-bench", "--steps", "--quiet", "--verify", "--load", data.keys, "--value-size",
                     data.value_size, "--ops", data.ops, *LIKE_LIBGODWIT, *options, *self.generator_options]
        with stepped_load(generator, folder, data.keys) as load:
            rounds = GodwitRounds(nodes, load, data, self.seconds)
            rounds.warm_up()
            yield rounds
        self.failed += load.failed
        self.wrong += load.wrong
        self.overdue += load.overdue

    @contextlib.contextmanager
    def bus(self, folder: pathlib.Path, count: int, round_trip_us: int | None) -> Iterator[list[dict[str, object]]]:
        """Options by node, for a bus through tests/bench/delay_line.c. None: it is on loopback."""
        if round_trip_us is None:
            yield [{}] * count
            return
        argv = [program_of(self.build, "delay_line"), "delay", str(round_trip_us // 2)]
        with Server(folder / "delay.log", argv, lambda log: "ready" in log):
            ip(f"address add {BUS_NEAR} peer {BUS_FAR} dev delay", "link set delay mtu 65535 txqueuelen 4096 up")
            yield [{"cluster.listen": f"{BUS_NEAR}:{BUS_PORT + number}", "cluster.advertise": f"{BUS_FAR}:{BUS_PORT + number}",
                    **({"cluster.join": f"{BUS_FAR}:{BUS_PORT}"} if number else {})} for number in range(count)]

    @contextlib.contextmanager
    def memif(self, data: Data, mix: str = WITH_WRITES, copies: int = 1, partitions: int = PARTITIONS,
              round_trip_us: int | None = None) -> Iterator[GodwitRounds]:
        """Each thread is where the layout says; the generator is the switch. Two copies are the three nodes of `godwitctl init`.

        A round trip, also one of 0, is that of the data network and of the bus.
        """
        names = ALL_NAMES[:copies + 1]
        layout = self.layout if len(self.layout.workers) == len(names) else choose_layout(self.layout.cpus, len(names))
        with scratch() as folder, on_cpu(layout.script), self.bus(folder, len(names), round_trip_us) as buses:
            options = [{"data.port.kind": "memif", "data.port.device": folder / f"{name}.sock", "data.address": f"10.77.0.{11 + number}/24",
                        "data.idle": "yield" if layout.is_shared(cpu) else "spin", "data.cores": cpu, "storage.memory": MEMORY,
                        "storage.partitions": partitions, **buses[number], **self.node_options}
                       for number, (name, cpu) in enumerate(zip(names, layout.workers))]
            inside = [on_cpus([worker, *control]) for worker, control in zip(layout.workers, layout.controls)]
            asks = ["--port", "memif:" + ",".join(f"{folder}/{name}.sock" for name in names), "--server", "10.77.0.11", "--mix",
                    mix, "--sessions", SESSIONS_BATCHED if data.ops > 1 else SESSIONS, "--cpus", layout.generator, "--follow-map",
                    *(["--take-turns"] if layout.takes_turns else []), *(["--round-trip", f"{round_trip_us}us"] if round_trip_us else [])]
            if copies > 1:
                asks += init(self.node_build, folder / "files", len(names))
                cluster = from_init(self.node_build, folder / "files", options, {**BY_HAND, **self.node_options}, inside)
            with cluster if copies > 1 else self.pair(folder, options, inside, partitions) as nodes, \
                    self.rounds(nodes, folder, data, [layout.script], *asks) as rounds:
                yield rounds

    @contextlib.contextmanager
    def through_kernel(self, data: Data, mix: str, ports: Sequence[Mapping[str, object]],
                       connect: Callable[[], None] = lambda: None) -> Iterator[GodwitRounds]:
        """The kernel places all threads on the layout's CPUs, as it does for the servers beside Godwit.

        With 'has_control_cpu', workers and generator stay on their CPUs of the layout, which leaves the others to the control threads.
        """
        pins = [{"data.cores": cpu} if self.has_control_cpu else {} for cpu in self.layout.workers]
        options: list[dict[str, object]] = [{**port, **pin, "storage.memory": MEMORY, **self.node_options}
                                            for port, pin in zip(ports, pins)]
        cpus = [self.layout.generator] if self.has_control_cpu else self.layout.cpus
        server = str(ports[0]["data.address"]).split("/", maxsplit=1)[0]
        asks = ["--server", server, "--mix", mix, "--take-turns", *MANY_CLIENTS, "--outstanding", 64,
                *(["--follow-map"] if self.follows_map else [])]
        with scratch() as folder, self.pair(folder, options, [on_cpus(self.layout.cpus)] * 2) as nodes:
            connect()
            with self.rounds(nodes, folder, data, cpus, *asks) as rounds:
                yield rounds

    def sockets(self, data: Data, mix: str, more: Mapping[str, object] | None = None) -> AbstractContextManager[GodwitRounds]:
        ports: list[dict[str, object]] = [{"data.port.kind": "socket", "data.address": f"127.0.0.{11 + number}/8", **(more or {})}
                                          for number in range(len(NAMES))]
        return self.through_kernel(data, mix, ports)

    @contextlib.contextmanager
    def init_on_sockets(self, data: Data, mix: str, is_pinned: bool) -> Iterator[GodwitRounds]:
        """Starts a node of `godwitctl init` for each worker of the layout. The kernel places the threads, unless they are pinned."""
        layout = self.layout
        options = [{"data.port.kind": "socket", "data.address": f"127.0.0.{11 + number}/8", "data.workers": 1, "storage.memory": MEMORY,
                    "storage.partitions": PARTITIONS, **({"data.cores": cpu} if is_pinned else {})}
                   for number, cpu in enumerate(layout.workers)]
        inside = [on_cpus([worker, *control] if is_pinned else layout.cpus) for worker, control in zip(layout.workers, layout.controls)]
        with scratch() as folder, on_cpu(layout.script):
            asks = ["--server", "127.0.0.11", "--mix", mix, "--follow-map", "--take-turns", *SOURCE_CLIENTS, "--outstanding", 64,
                    *init(self.node_build, folder / "files", len(options))]
            with from_init(self.node_build, folder / "files", options, {**BY_HAND, **self.node_options}, inside) as nodes, \
                    self.rounds(nodes, folder, data, [layout.generator] if is_pinned else layout.cpus, *asks) as rounds:
                yield rounds

    @contextlib.contextmanager
    def on_bridge(self, data: Data, mix: str, kind: str) -> Iterator[GodwitRounds]:
        with bridge_ports(kind, NAMES) as ports, self.through_kernel(data, mix, ports, lambda: plug_in(kind, NAMES)) as rounds:
            yield rounds
