# SPDX-License-Identifier: BSD-3-Clause
"""The servers of the part production, and the network between them: the loopback of the benchmark's own namespace."""
import contextlib
import dataclasses
import itertools
import pathlib
import secrets
import shutil
import signal
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from benchmark.move_rig import ip
from benchmark.pair import CLUSTER_PORT, HOSTS, HTTPS_PORT, RESP_PORT, from_init, init
from benchmark.process import Server, cpu_ns, output_of, program_of, wait_until
from benchmark.run import Run
from benchmark.servers import redis
from benchmark.tcp_load import Turn, connected, tcp_load

MTU = 1500
SLOTS = 16384
MEMCACHED_PORT = 11212
CLIENTS = 16  # for each worker or primary
KEYS_MAX, BYTES_MAX = 20_000, 24_000_000  # of each size
DATA_NETWORK = "10.79.0.0/24"
DATA_HOSTS = [f"10.79.0.{number}" for number in range(1, 7)]
VALKEY_PRIMARY, VALKEY_REPLICA = "127.2.0.{}", "127.3.0.{}"  # The pairs are numbered from 1.
CHANGE_POLL_S = 0.01  # Both operators of the part changes look so often whether a step is done.


@dataclasses.dataclass
class System:
    build: pathlib.Path
    files: pathlib.Path  # has ca.pem and app.secret
    servers: list[Server]
    hosts: list[str]  # has the address of each worker or primary

    def cpu_us(self) -> float:
        return sum(cpu_ns(server.process.pid) for server in self.servers) / 1000

    def ask(self, host: str, *words: object) -> str:
        login = ["--tls", "--cacert", self.files / "ca.pem", "--user", "app", "--pass", (self.files / "app.secret").read_text().strip()]
        return output_of([*map(str, ["valkey-cli", "-e", "-h", host, "-p", CLUSTER_PORT, *login, *words])]).strip()

    def way(self, name: str) -> dict[str, Any]:
        """Returns the options of tcp_load for one kind of client."""
        if name == "library":
            return {"protocol": name, "server": DATA_HOSTS[:len(self.hosts)] * CLIENTS, "admin": f"{self.hosts[0]}:{HTTPS_PORT}"}
        port = {"cluster": CLUSTER_PORT, "plain": RESP_PORT, "memcached": MEMCACHED_PORT}[name]
        return {"protocol": "text" if name == "memcached" else "resp", "server": [f"{host}:{port}" for host in self.hosts],
                "clients": CLIENTS, "cluster": int(name == "cluster")}

    def clients(self, way: str, size: int = 100, **more: object) -> contextlib.AbstractContextManager[Turn]:
        count = CLIENTS * len(self.hosts)
        options = {"ca_file": self.files / "ca.pem", "secret_file": self.files / "app.secret", "size": size, "prefix": f"{size}:",
                   "keys": count * max(1, min(KEYS_MAX, BYTES_MAX // size) // count), "pid": [each.process.pid for each in self.servers]}
        options |= self.way(way) | more
        if way == "cluster" and more.get("one_key"):  # Cluster clients all go to the key's owner.
            options["server"] = [f"{self.hosts[0]}:{CLUSTER_PORT}"] * len(self.hosts)
        return connected(tcp_load(self.build, options))

    def fill(self, way: str, size: int = 100, batch: int = 1) -> None:
        with self.clients(way, size, batch=batch, clients=1, depth=min(256, 1 + 200_000 // size // batch)) as turn:
            turn("fill")


def has_valkey(part: str) -> bool:
    if missing := [name for name in ("valkey-server", "valkey-cli") if not shutil.which(name)]:
        print(f"{part}: skipped, {missing[0]} of Valkey 9 is not on the PATH")
    return not missing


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


def godwitctl(run: Run, files: pathlib.Path, host: str, *words: str) -> list[str]:
    """Returns the command with which the operator addresses the node at 'host'."""
    return [str(run.build / "godwitctl"), "--admin", f"{host}:{HTTPS_PORT}", "--ca-file", str(files / "ca.pem"),
            "--token-file", str(files / "admin.secret"), *words]


def passes_strict_check(run: Run, files: pathlib.Path, host: str) -> bool:
    return subprocess.run(godwitctl(run, files, host, "cluster", "check", "--strict"), capture_output=True, check=False).returncode == 0


def wait_until_well(run: Run, files: pathlib.Path, hosts: Sequence[str]) -> None:
    wait_until("the cluster to be well", lambda: len(hosts) == 1 or all(passes_strict_check(run, files, host) for host in hosts),
               poll_s=0.2)


def node_options(number: int, sizes: Mapping[str, object]) -> dict[str, object]:
    """Returns the options of the node at HOSTS[number]."""
    return {"data.port.kind": "socket", "data.address": f"{DATA_HOSTS[number]}/24",
            "memcached.tls_listen": f"{HOSTS[number]}:{MEMCACHED_PORT}", **sizes}


@contextlib.contextmanager
def godwit(run: Run, count: int, sizes: Mapping[str, object], inside: Sequence[Sequence[str]] = ()) -> Iterator[System]:
    """Starts the store of `godwitctl init`, and waits until it has placed its partitions."""
    hosts = HOSTS[:count]
    options = [node_options(number, sizes) for number in range(count)]
    if count == 1:
        options[0] |= {"cluster.expect": 1, "cluster.join": f"{hosts[0]}:7800"}
    with run.folder() as files:
        init(run.node_build, files, count)
        with from_init(run.node_build, files, options, run.node_options, inside) as members:
            wait_until_well(run, files, hosts)
            yield System(run.build, files, [node.server for node in members.nodes.values()], hosts * int(str(sizes.get("data.workers", 1))))


def form(system: System, replicas: Sequence[str]) -> None:
    ask, count = system.ask, len(system.hosts)
    for at, primary in enumerate(system.hosts):
        ask(primary, "cluster", "addslotsrange", SLOTS * at // count, SLOTS * (at + 1) // count - 1)
        ask(primary, "cluster", "meet", replicas[at], CLUSTER_PORT)
    for primary, other in itertools.combinations(system.hosts, 2):
        ask(primary, "cluster", "meet", other, CLUSTER_PORT)
    for primary, replica in zip(system.hosts, replicas):
        name = ask(primary, "cluster", "myid")
        wait_until("a replica to know its primary", lambda: name in ask(replica, "cluster", "nodes"))
        ask(replica, "cluster", "replicate", name)
    for primary in system.hosts:
        wait_until("a replica to be in step", lambda: "state=online" in ask(primary, "info", "replication"))
    for host in *system.hosts, *replicas:
        wait_until("all servers to know each other",
                   lambda: {"cluster_state:ok", f"cluster_known_nodes:{2 * count}"} <= set(ask(host, "cluster", "info").split()))


def valkey_server(files: pathlib.Path, host: str) -> Server:
    """Prepares a server without starting it. Its options make a full sync as fast as Valkey allows."""
    (disk := files / host).mkdir()
    secret = (files / "app.secret").read_text()
    more = (f"--bind {host} --bind-source-addr {host} --cluster-announce-ip {host} --cluster-enabled yes --tls-port {CLUSTER_PORT} "
            f"--tls-cluster yes --tls-replication yes --tls-auth-clients no --cluster-allow-replica-migration no "
            f"--repl-diskless-sync-delay 0 --repl-diskless-load swapdb --rdbcompression no --client-output-buffer-limit replica 0 0 0 "
            f"--requirepass {secret} --masterauth {secret} --user app on >{secret} ~* +@all").split()
    more += ["--tls-cert-file", f"{files}/ca.pem", "--tls-key-file", f"{files}/node.key", "--tls-ca-cert-file", f"{files}/ca.pem"]
    server = redis(disk, (), "valkey-server", 0, more)
    server.stop_signal = signal.SIGKILL
    return server


@contextlib.contextmanager
def valkey(run: Run, count: int) -> Iterator[System]:
    """Starts primaries with a replica each. As with Godwit, clients log in, and all connections are encrypted.

    The servers are listed with the primaries first. The certificate also names one further pair, which may join.
    """
    hosts, replicas = ([address.format(number) for number in range(1, count + 2)] for address in (VALKEY_PRIMARY, VALKEY_REPLICA))
    with run.folder() as files, contextlib.ExitStack() as stack:
        # Valkey's bus needs a certificate that is valid for clients too.
        output_of([*"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=valkey -addext".split(),
                   "subjectAltName=IP:" + ",IP:".join(hosts + replicas), "-keyout", f"{files}/node.key", "-out", f"{files}/ca.pem"])
        (files / "app.secret").write_text(secrets.token_hex())
        servers = [stack.enter_context(valkey_server(files, host)) for host in hosts[:count] + replicas[:count]]
        system = System(run.build, files, servers, hosts[:count])
        form(system, replicas[:count])
        yield system
