# SPDX-License-Identifier: BSD-3-Clause
"""Two to six nodes with an encrypted bus on loopback, and moves of partitions between them. Needs a network namespace of its own."""
import collections
import contextlib
import dataclasses
import json
import pathlib
import re
import signal
import socket
import ssl
import sys
import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any

from benchmark.process import Failed, Server, output_of, wait_until
from benchmark.servers import godwitd

NAMES = "a", "b"
ALL_NAMES = *NAMES, *"cdef"
PARTITIONS = 16
ADMIN_PORT, BUS_PORT = 7791, 7901  # of the first node
# These are the addresses and the ports of the nodes that start from the files of `godwitctl init`.
HOSTS = [f"127.1.0.{number}" for number in range(1, 7)]
HTTPS_PORT, RESP_PORT, CLUSTER_PORT = 7781, 6380, 7380
TESTS = pathlib.Path(__file__).resolve().parents[2] / "tests/integration"
# The cluster would undo the moves that a measurement orders.
BY_HAND = {"cluster.auto_rebalance": "off"}
POLL_S = 0.003
MOVE_S_MAX = 120
ANSWER_S_MAX = 10


class Node:
    """Asked over one connection and with little parsing: who asks shares a CPU with the control threads."""

    def __init__(self, name: str, server: Server, files: pathlib.Path | None = None, hosts: Sequence[str] = HOSTS) -> None:
        """A node with the 'files' of `godwitctl init` is asked by HTTPS."""
        number = ALL_NAMES.index(name)
        self.login = f"Authorization: Bearer {(files / 'admin.secret').read_text().strip()}\r\n" if files else ""
        self.tls = ssl.create_default_context(cafile=files / "ca.pem") if files else None
        self.name, self.server = name, server
        self.host, self.port = (hosts[number], HTTPS_PORT) if files else ("127.0.0.1", ADMIN_PORT + number)
        self.connection: socket.socket | None = None

    def close(self) -> None:
        if self.connection:
            self.connection.close()
        self.connection = None

    def exchange(self, request: bytes) -> tuple[int, bytes]:
        if not self.connection:
            plain = socket.create_connection((self.host, self.port), ANSWER_S_MAX)
            plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.connection = self.tls.wrap_socket(plain, server_hostname=self.host) if self.tls else plain
        self.connection.sendall(request)
        answer = b""
        while chunk := self.connection.recv(1 << 16):
            answer += chunk
            head, _, body = answer.partition(b"\r\n\r\n")
            size = re.search(rb"(?i)content-length: (\d+)\r\n", answer[:len(head) + 2])
            if size and answer != head and len(body) >= int(size[1]):
                return int(head.split()[1]), body
        raise ConnectionResetError(f"node {self.name} closed the connection")

    def request(self, path: str, body: object = None) -> tuple[int, bytes]:
        """Status and body of the answer to a GET, or with 'body' to a POST."""
        text = "" if body is None else json.dumps(body)
        request = (f"{'POST' if text else 'GET'} {path} HTTP/1.1\r\nHost: {self.host}:{self.port}\r\nContent-Type: application/json\r\n"
                   f"{self.login}Content-Length: {len(text)}\r\n\r\n{text}").encode()
        try:
            return self.exchange(request)
        except (ConnectionError, ssl.SSLEOFError):  # a node closes connections that are idle
            self.close()
            return self.exchange(request)

    def get(self, path: str) -> str:
        status, body = self.request(path)
        if status != 200:
            raise Failed(f"node {self.name} answers {path} with {status}: {body.decode()}")
        return body.decode()

    def partitions(self) -> list[dict[str, Any]]:
        found: list[dict[str, Any]] = json.loads(self.get("/v1/partitions"))["partitions"]
        return found

    def owned(self, by: str = "") -> set[int]:
        """Its partitions or those of another node, as it sees it."""
        return {each["partition"] for each in self.partitions() if each["owner"] == (by or self.name)}

    def sees_copies_on(self, names: Iterable[str]) -> bool:
        """Returns whether each partition is served, has a replica, and has copies only on these nodes."""
        allowed = set(names)
        return all(each["state"] in ("owned", "migrating") and each["backups"] and {each["owner"], *each["backups"]} <= allowed
                   for each in self.partitions())

    def begins_to_take(self, partition: int) -> bool:
        """False while it has as many jobs as it may, or the last move of this partition has not ended."""
        status, body = self.request("/v1/migrations", {"partition": partition, "node": self.name})
        if status not in (202, 409):
            raise Failed(f"node {self.name} refuses partition {partition}: {body.decode()}")
        return status == 202


@dataclasses.dataclass
class Moved:
    share: float  # of all keys; 2 is there and back
    seconds: float


def repeat_for(seconds: float, move: Callable[[], Moved]) -> Moved:
    """Whole moves, one after the other, until 'seconds' are over."""
    start, share = time.monotonic(), 0.0
    while time.monotonic() - start < seconds:
        share += move().share
    return Moved(share, time.monotonic() - start)


class Pair:
    def __init__(self, nodes: Iterable[Node], partitions: int = PARTITIONS) -> None:
        self.partitions = partitions
        self.moved = 0  # partitions, ever
        self.nodes = {node.name: node for node in nodes}
        self.target = NAMES[1]  # of move_all()

    def move(self, to: str, partitions: Iterable[int] | None = None, goes_on: Callable[[], bool] = lambda: True) -> Moved:
        """Until the node owns these partitions, or all."""
        return self.move_each({to: range(self.partitions) if partitions is None else partitions}, goes_on)

    def move_each(self, wanted: Mapping[str, Iterable[int]], goes_on: Callable[[], bool]) -> Moved:
        """A node gets its next partition as soon as it has a free job: the refusal is the poll.

        goes_on() is asked at each poll; after False no more moves begin.
        """
        left = {self.nodes[to]: sorted(set(partitions) - self.nodes[to].owned()) for to, partitions in wanted.items()}
        begun: dict[Node, set[int]] = {node: set() for node in left}
        start = time.monotonic()
        while any(left.values()) or not all(partitions <= node.owned() for node, partitions in begun.items()):
            for node, partitions in left.items():
                while partitions and node.begins_to_take(partitions[0]):
                    begun[node].add(partitions.pop(0))
                if time.monotonic() - start > MOVE_S_MAX and (partitions or not begun[node] <= node.owned()):
                    raise Failed(f"partitions do not move to {node.name}, {len(partitions)} have not begun:\n{node.get('/v1/migrations')}")
            time.sleep(POLL_S)
            if not goes_on():
                left = {node: [] for node in left}
        count = sum(map(len, begun.values()))
        self.moved += count
        return Moved(count / self.partitions, time.monotonic() - start)

    def move_all(self, goes_on: Callable[[], bool] = lambda: True) -> Moved:
        """To one node, the next time back to the other."""
        moved = self.move(self.target, goes_on=goes_on)
        if len(self.nodes[self.target].owned()) == self.partitions:
            self.target = NAMES[1 - NAMES.index(self.target)]
        return moved

    def move_for(self, seconds: float) -> Moved:
        """A slow move is cut short after twice that time."""
        end = time.monotonic() + 2 * seconds
        return repeat_for(seconds, lambda: self.move_all(lambda: time.monotonic() < end))

    def metrics(self) -> dict[str, float]:
        """Sums over all nodes, by name with labels."""
        sums: dict[str, float] = collections.defaultdict(float)
        for node in self.nodes.values():
            for line in node.get("/metrics").splitlines():
                if line and not line.startswith("#"):
                    name, value = line.rsplit(" ", 1)
                    sums[name] += float(value)
        return sums

    def settle(self) -> None:
        """Until the sources have dropped what they gave away."""
        wait_until("the moves to end",
                   lambda: not any(value for name, value in self.metrics().items() if name.startswith("godwit_migrations{")))

    def has_copies(self, copies: int) -> bool:
        return all(len(each["backups"]) == copies - 1 for each in self.nodes[NAMES[0]].partitions())

    def set_copies(self, copies: int) -> None:
        """Until each partition has so many."""
        status, body = self.nodes[NAMES[0]].request("/v1/cluster/copies", {"copies": copies})
        if status >= 300:
            raise Failed(f"the cluster does not take {copies} copies: {body.decode()}")
        wait_until(f"{copies} copies of each partition", lambda: self.has_copies(copies), MOVE_S_MAX, POLL_S)

    def share_out(self, copies: int) -> None:
        """Until the nodes own equal shares, and each partition has so many copies."""
        for at, name in enumerate(self.nodes):
            self.move(name, range(at, self.partitions, len(self.nodes)))
        self.set_copies(copies)
        Pair.settle(self)  # that of three nodes waits for two copies


class Trio(Pair):
    """With two copies. A move to the backup would carry no items, so each partition moves to the node that has no copy of it."""

    def move_all(self, goes_on: Callable[[], bool] = lambda: True) -> Moved:
        wanted = collections.defaultdict(list)
        for each in self.placed():
            (stranger,) = set(self.nodes) - {each["owner"], *each["backups"]}
            wanted[stranger].append(each["partition"])
        return self.move_each(wanted, goes_on)

    def placed(self) -> list[dict[str, Any]]:
        """The partitions, once all nodes see the same owner and the same single backup of each."""
        seen: list[list[dict[str, Any]]] = []

        def agree() -> bool:
            seen[:] = [node.partitions() for node in self.nodes.values()]
            places = [[(each["owner"], *each["backups"]) for each in view] for view in seen]
            return all(len(place) == 2 for place in places[0]) and all(view == places[0] for view in places)

        wait_until("two copies of each partition", agree, MOVE_S_MAX, POLL_S)
        return seen[0]

    def settle(self) -> None:
        self.placed()
        super().settle()


@contextlib.contextmanager
def pair(build: pathlib.Path, folder: pathlib.Path, options: Sequence[Mapping[str, object]],
         inside: Sequence[Sequence[str]] = ((), ()), partitions: int = PARTITIONS) -> Iterator[Pair]:
    """The first node owns all partitions. 'options' and 'inside', the command that runs it elsewhere, are by node. Three are a Trio."""
    (folder / "key").write_text(output_of([str(build / "godwitctl"), "cluster", "key"]))
    common = {"storage.partitions": partitions, "cluster.name": "bench", "cluster.key_file": folder / "key",
              **BY_HAND, "cluster.handover_ms": 0}
    with contextlib.ExitStack() as stack:
        nodes = []
        for number, name in enumerate(ALL_NAMES[:len(options)]):
            (folder / name).mkdir()
            enters = {"cluster.join": f"127.0.0.1:{BUS_PORT}"} if number else {"cluster.bootstrap": "on"}
            server = stack.enter_context(godwitd(folder / name, build, {
                **common, **enters, "node.name": name, "admin.listen": f"127.0.0.1:{ADMIN_PORT + number}",
                "cluster.listen": f"127.0.0.1:{BUS_PORT + number}", **options[number]}, inside[number]))
            nodes.append(stack.enter_context(contextlib.closing(Node(name, server))))
        wait_until("the other nodes to receive the partition map",
                   lambda: all(len(node.owned(by=NAMES[0])) == partitions for node in nodes))
        yield (Pair if len(nodes) == len(NAMES) else Trio)(nodes, partitions)


def init(build: pathlib.Path, files: pathlib.Path, count: int, hosts: Sequence[str] = HOSTS) -> list[object]:
    """Writes the files of a store, which has at least two nodes. Returns the options with which godwit-bench logs in."""
    output_of([str(build / "godwitctl"), "init", str(files), "--store", *hosts[:max(2, count)]])
    output_of([str(build / "godwitctl"), "secure", "init", str(files), *hosts])  # The certificate also names hosts that may join.
    return ["--admin", f"{hosts[0]}:{HTTPS_PORT}", "--ca-file", files / "ca.pem", "--token-file", files / "app.secret"]


def server_from_init(build: pathlib.Path, files: pathlib.Path, name: str, host: str, own: Mapping[str, object],
                     subject: Mapping[str, object], inside: Sequence[str] = ()) -> Server:
    """Prepares a node without starting it. 'own' may only have addresses, sizes and the kind of port. 'subject' has any other options."""
    written = files / "godwitd.yaml"
    (disk := files / name).mkdir()
    text = written.read_text().replace("/etc/godwit", str(files)).replace("/var/lib/godwit", str(disk)).replace("*:", f"{host}:")
    # Under a limit, the node chooses the memory for items.
    (disk / written.name).write_text(re.sub(r"\n  memory: .*", "", text) if "node.memory_max" in own else text)
    argv = [str(build / "godwitd"), "--config", str(disk / written.name)]
    options: dict[str, object] = {"node.name": name, **own, **subject}
    argv += [f"--set={key}={value}" for key, value in options.items()]
    output_of([sys.executable, str(TESTS / "like_init.py"), str(written), " ".join(subject), *argv])
    # A stop would hand the items over, and save them.
    return Server(disk / "godwitd.log", [*inside, *argv], lambda log: " ready " in log, signal.SIGKILL)


@contextlib.contextmanager
def from_init(build: pathlib.Path, files: pathlib.Path, options: Sequence[Mapping[str, object]], subject: Mapping[str, object],
              inside: Sequence[Sequence[str]] = (), hosts: Sequence[str] = HOSTS) -> Iterator[Pair]:
    """Starts a node for each of 'options', as server_from_init() describes it."""
    with contextlib.ExitStack() as stack:
        nodes: list[Node] = []
        for name, host, own, prefix in zip(ALL_NAMES, hosts, options, inside or [()] * len(options)):
            server = stack.enter_context(server_from_init(build, files, name, host, own, subject, prefix))
            nodes.append(stack.enter_context(contextlib.closing(Node(name, server, files, hosts))))
        wait_until("the cluster to form", lambda: all(any(each["owner"] for each in node.partitions()) for node in nodes))
        yield Trio(nodes, len(nodes[0].partitions()))
