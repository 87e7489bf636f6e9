# SPDX-License-Identifier: BSD-3-Clause
"""The servers of the part production, and the network between them: the loopback of the benchmark's own namespace."""
import contextlib
import dataclasses
import itertools
import json
import pathlib
import shutil
from collections.abc import Iterator, Mapping, Sequence

from benchmark.move_rig import ip
from benchmark.pair import pair
from benchmark.process import Server, cpu_ns, output_of, program_of, wait_until
from benchmark.run import Run
from benchmark.servers import godwitd, is_listening, redis

MTU = 1500
PARTITIONS, SLOTS = 64, 16384
RESP_PORT, CLUSTER_PORT, MEMCACHED_PORT = 6379, 7379, 11211
DATA_NETWORK = "10.79.0.0/24"
DATA_HOSTS = [f"10.79.0.{number}" for number in range(1, 7)]


@dataclasses.dataclass
class System:
    servers: list[Server]
    hosts: list[str]  # where clients connect by TCP
    tags: list[str]  # in the part sizes, the keys of each host's clients begin with its tag
    is_valkey: bool = False

    def cpu_us(self) -> float:
        return sum(cpu_ns(server.process.pid) for server in self.servers) / 1000


def ask(host: str, *words: object) -> str:
    return output_of(["valkey-cli", "-e", "-h", host, *map(str, words)]).strip()


def has_valkey(part: str) -> bool:
    if missing := [name for name in ("valkey-server", "valkey-cli") if not shutil.which(name)]:
        print(f"{part}: skipped, {missing[0]} of Valkey 9 is not on the PATH")
    return not missing


def owners_of_slots(system: System, port: int) -> list[str]:
    """Returns the host of each slot, as soon as all hosts tell the same."""
    def told_by(host: str) -> list[str]:
        ranges = json.loads(ask(host, "-p", port, "-2", "--json", "cluster", "slots"))
        return [owner[0] for first, last, owner, *_ in sorted(ranges) for _ in range(first, last + 1)]

    wait_until("one map of the slots", lambda: len({tuple(told_by(host)) for host in system.hosts}) == 1)
    return told_by(system.hosts[0])


@contextlib.contextmanager
def changed(*changes: tuple[str, str]) -> Iterator[None]:
    """Each change is a command of ip, and the one that takes it back."""
    with contextlib.ExitStack() as stack:
        for command, undo in changes:
            ip(command)
            stack.callback(ip, undo)
        yield


def network() -> contextlib.AbstractContextManager[None]:
    return changed((f"link set lo mtu {MTU}", "link set lo mtu 65536"),
                   *[(f"address add {host}/32 dev lo", f"address del {host}/32 dev lo") for host in DATA_HOSTS])


@contextlib.contextmanager
def delay(run: Run, round_trip_us: int) -> Iterator[None]:
    """All datagrams between data addresses take a detour through a delay line. libgodwit sends from such an address too."""
    argv = [program_of(run.build, "delay_line"), "delay", str(round_trip_us // 2), "onward"]
    with run.folder() as folder, Server(folder / "delay.log", argv, lambda log: "ready" in log):
        for name, value in {"all/rp_filter": 0, "delay/rp_filter": 0, "delay/accept_local": 1}.items():
            pathlib.Path("/proc/sys/net/ipv4/conf", name).write_text(str(value), encoding="ascii")
        ip(f"link set delay mtu {MTU} txqueuelen 32000 up", "route add default dev delay table 1")
        with changed((f"rule add pref 1 iif lo to {DATA_NETWORK} table 1", "rule del pref 1"),
                     ("rule add pref 2 table local", "rule del pref 2"), ("rule del pref 0", "rule add pref 0 table local")):
            yield


@contextlib.contextmanager
def godwit(run: Run, count: int, more: Mapping[str, object] | None = None, inside: Sequence[Sequence[str]] = ()) -> Iterator[System]:
    """One node, or several with equal shares, two copies and sealing. 'more' replaces storage.memory, and may name {host}."""
    hosts = [f"127.1.{count}.{at + 1}" for at in range(count)]
    options = [{"data.port.kind": "socket", "data.address": f"{data}/24", "storage.huge_pages": "off",
                **{name: str(value).format(host=host) for name, value in (more or {"storage.memory": "1G"}).items()},
                "resp.listen": f"{host}:{RESP_PORT}", "memcached.listen": f"{host}:{MEMCACHED_PORT}", **run.node_options}
               for host, data in zip(hosts, DATA_HOSTS)]
    with run.folder() as folder, contextlib.ExitStack() as stack:
        if count == 1:
            servers = [stack.enter_context(godwitd(folder, run.node_build, options[0]))]
        else:
            members = stack.enter_context(pair(run.node_build, folder, options, inside or [()] * count, PARTITIONS))
            servers = [node.server for node in members.nodes.values()]
            # A node gets neighbouring partitions, so that all its workers have some.
            for at, name in enumerate(members.nodes):
                members.move(name, range(PARTITIONS * at // count, PARTITIONS * (at + 1) // count))
            members.set_copies(2)
            members.settle()
        wait_until("the TCP ports", lambda: all(is_listening(port, host) for host in hosts for port in (RESP_PORT, MEMCACHED_PORT)))
        yield System(servers, hosts, [f"({at:03})" for at in range(count)])


def give_slots(primary: str, slots: range) -> str:
    """Returns a tag of those slots."""
    ask(primary, "cluster", "addslotsrange", slots[0], slots[-1])
    return next(tag for tag in map("{{{:03}}}".format, itertools.count()) if int(ask(primary, "cluster", "keyslot", tag)) in slots)


def replicate(primary: str, replica: str) -> None:
    name = ask(primary, "cluster", "myid")
    wait_until("a replica to know its primary", lambda: name in ask(replica, "cluster", "nodes"))
    ask(replica, "cluster", "replicate", name)


def await_replica(primary: str) -> None:
    wait_until("a replica to be in step",
               lambda: "state=online" in ask(primary, "info", "replication") and "state:ok" in ask(primary, "cluster", "info"))


def tls_options(run: Run, folder: pathlib.Path) -> list[str]:
    """Valkey's replicas then connect by TLS. Clients stay in clear."""
    output_of([str(run.build / "godwitctl"), "secure", "init", str(folder), "127.0.0.1"])
    return ["--tls-port", str(RESP_PORT + 1), "--tls-replication", "yes", "--tls-auth-clients", "no",
            "--tls-cert-file", f"{folder}/node.pem", "--tls-key-file", f"{folder}/node.key", "--tls-ca-cert-file", f"{folder}/ca.pem"]


@contextlib.contextmanager
def valkey(run: Run, count: int, encrypts: bool = False) -> Iterator[System]:
    """One server, or several primaries with a replica each. The tags send each client to its keys' primary."""
    hosts = [f"127.{4 if encrypts else 2}.{count}.{at + 1}" for at in range(count)]
    replicas = [f"127.{5 if encrypts else 3}.{count}.{at + 1}" for at in range(count) if count > 1]
    with contextlib.ExitStack() as stack:
        system = System([], hosts, ["{000}"], is_valkey=True)
        tls = tls_options(run, stack.enter_context(run.folder()) / "secrets") if encrypts else []
        for host in hosts + replicas:
            more = ["--bind", host, "--bind-source-addr", host, "--protected-mode", "no", "--repl-diskless-sync-delay", "0",
                    "--cluster-enabled", "yes" if replicas else "no", "--cluster-announce-ip", host, *tls]
            system.servers.append(stack.enter_context(redis(stack.enter_context(run.folder()), (), "valkey-server", RESP_PORT, more)))
        if replicas:
            system.tags = [give_slots(host, range(SLOTS * at // count, SLOTS * (at + 1) // count)) for at, host in enumerate(hosts)]
        for host, other in itertools.product(hosts, hosts + replicas):
            if host < other:
                ask(host, "cluster", "meet", other, RESP_PORT)
        for primary, replica in zip(hosts, replicas):
            replicate(primary, replica)
        for primary in hosts[:len(replicas)]:
            await_replica(primary)
        yield system
