# SPDX-License-Identifier: BSD-3-Clause
"""Moves between two servers of Redis or Valkey, with Godwit's keys and values."""
import abc
import contextlib
import dataclasses
import pathlib
import re
import shutil
import socket
import ssl
import subprocess
import time
from collections.abc import Iterator, Mapping, Sequence

from benchmark.layout import on_cpus
from benchmark.move_rig import Rig, scratch
from benchmark.move_round import Data, Figures, Rounds
from benchmark.pair import ANSWER_S_MAX, MOVE_S_MAX, POLL_S, Moved, repeat_for
from benchmark.process import Failed, output_of, wait_until
from benchmark.servers import REDIS_PORT, redis
from benchmark.steps import stepped_load
from benchmark.tcp_load import tcp_load

SLOT_LAST = 16383
RESHARD_SLOTS = 1024  # at a time: all would take too long
RESHARD_KEYS = 1000  # of one MIGRATE; redis-cli's 10 are slower
GENERATOR = "tests/bench/tcp_load"


class Peer:
    """One server, for commands whose answer is a line, a number or a text."""

    def __init__(self, port: int, host: str = "127.0.0.1", files: pathlib.Path | None = None) -> None:
        """With 'files', it uses TLS by their ca.pem, and logs in by their app.secret."""
        self.port = port
        connection = socket.create_connection((host, port), ANSWER_S_MAX)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if files:
            connection = ssl.create_default_context(cafile=files / "ca.pem").wrap_socket(connection, server_hostname=host)
        with connection:
            self.stream = connection.makefile("rwb")
        if files:
            self.ask(f"auth app {(files / 'app.secret').read_text()}")
        self.id = self.ask("cluster myid")

    def close(self) -> None:
        self.stream.close()

    def send(self, command: str) -> None:
        self.stream.write(command.encode() + b"\r\n")
        self.stream.flush()

    def ask(self, command: str) -> str:
        self.send(command)
        line = self.stream.readline().decode().strip()
        if not line or line[0] == "-":
            raise Failed(f"the server at port {self.port} answers '{command}' with '{line}'")
        return self.stream.read(int(line[1:]) + 2).decode().strip() if line[0] == "$" else line[1:]

    def keys(self) -> int:
        return int(self.ask("dbsize"))

    def longest_turn_us(self) -> int | None:
        """The longest turn of its event loop since `config resetstat`. Redis 7.0 does not tell it."""
        found = re.search(r"eventloop_duration_max:(\d+)", self.ask("info debug"))
        return int(found[1]) if found else None

    def slots(self) -> dict[str, list[str]]:
        """By node, as this one sees it."""
        return {fields[0]: fields[8:] for fields in map(str.split, self.ask("cluster nodes").splitlines())}


class Resharding(abc.ABC):
    """The first server has all slots at first."""
    name: str
    program: str

    def __init__(self, peers: Sequence[Peer], keys: int, inside: Sequence[str]) -> None:
        self.source, self.target = peers
        self.keys, self.inside = keys, inside

    @classmethod
    def lacks(cls, build: pathlib.Path) -> str:
        """Why it cannot be measured; "" when it can."""
        if not shutil.which(cls.program):
            return f"{cls.program} is not on the PATH"
        return "" if (build / GENERATOR).exists() else f"run make {build / GENERATOR}"

    @abc.abstractmethod
    def transfer(self) -> float:
        """Until the target serves; returns the share of the keys that it got."""

    def agree(self) -> bool:
        return self.source.slots() == self.target.slots()

    def move_all(self) -> Moved:
        start = time.monotonic()
        wait_until("the servers to agree", self.agree, poll_s=POLL_S)
        share = self.transfer()
        self.source, self.target = self.target, self.source
        return Moved(share, time.monotonic() - start)

    def move_for(self, seconds: float) -> Moved:
        return repeat_for(seconds, self.move_all)

    def settle(self) -> None:
        wait_until("the source to free its keys", lambda: self.source.keys() + self.target.keys() <= self.keys and
                   "lazyfree_pending_objects:0" in self.target.ask("info memory"))

    def metrics(self) -> Mapping[str, float]:
        return {}


class Redis(Resharding):
    """redis-cli moves slot by slot, with MIGRATE."""
    name, program = "redis", "redis-server"

    def transfer(self) -> float:
        before = self.target.keys()
        subprocess.run([*self.inside, "redis-cli", "--cluster", "reshard", f"127.0.0.1:{self.source.port}", "--cluster-from",
                        self.source.id, "--cluster-to", self.target.id, "--cluster-slots", str(RESHARD_SLOTS), "--cluster-pipeline",
                        str(RESHARD_KEYS), "--cluster-yes"], stdout=subprocess.DEVNULL, timeout=MOVE_S_MAX, check=True)
        return (self.target.keys() - before) / self.keys


class Valkey(Resharding):
    """Atomic slot migration: a forked snapshot of all slots, then a stream of changes."""
    name, program = "valkey", "valkey-server"

    @classmethod
    def lacks(cls, build: pathlib.Path) -> str:
        if shutil.which(cls.program) and " v=9." not in output_of([cls.program, "--version"]):
            return f"{cls.program} is not of release 9"
        return super().lacks(build)

    def transfer(self) -> float:
        self.source.ask(f"cluster migrateslots slotsrange 0 {SLOT_LAST} node {self.target.id}")
        wait_until("Valkey's slots to move", lambda: self.target.slots()[self.target.id] == [f"0-{SLOT_LAST}"], MOVE_S_MAX, POLL_S)
        return 1.0


@dataclasses.dataclass
class ReshardingRounds(Rounds):
    cluster: Resharding

    def beside(self, rate: float, before_s: float | None = None) -> Figures:
        """The servers also tell their longest turn, which shows whether they or the generator have made requests wait."""
        peers = self.cluster.source, self.cluster.target
        for peer in peers:
            peer.ask("config resetstat")
        found = super().beside(rate, before_s)
        return {**found, "longest_turn_us": max(peer.longest_turn_us() or 0 for peer in peers) or None}


@contextlib.contextmanager
def resharding(rig: Rig, kind: type[Resharding], data: Data) -> Iterator[Rounds]:
    """Placed like Rig.sockets(). Their files are in memory: the servers write and sync one for each slot that moves."""
    inside = on_cpus(rig.layout.cpus)
    with scratch("/dev/shm") as folder, contextlib.ExitStack() as stack:
        peers = []
        for port in REDIS_PORT, REDIS_PORT + 1:
            (folder / str(port)).mkdir()
            # a server without slots stays a primary
            stack.enter_context(redis(folder / str(port), inside, kind.program, port,
                                      ["--cluster-enabled", "yes", "--cluster-allow-replica-migration", "no"]))
            peers.append(stack.enter_context(contextlib.closing(Peer(port))))
        peers[0].ask(f"cluster addslotsrange 0 {SLOT_LAST}")
        peers[0].ask(f"cluster meet 127.0.0.1 {peers[1].port}")
        cluster = kind(peers, data.keys, inside)
        wait_until("the cluster to form", lambda: cluster.agree() and all("cluster_state:ok" in peer.ask("cluster info") for peer in peers))
        options = {"server": [f"127.0.0.1:{peer.port}" for peer in peers], "keys": data.keys, "size": data.value_size}
        with stepped_load([*inside, *tcp_load(rig.build, options), "steps"], folder, data.keys) as load:
            rounds = ReshardingRounds(cluster, load, data, rig.seconds)
            rounds.warm_up()
            yield rounds
