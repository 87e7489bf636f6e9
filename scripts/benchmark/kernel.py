# SPDX-License-Identifier: BSD-3-Clause
"""What passes through the kernel: Godwit over tap and over UDP sockets, memcached and Redis, each on one CPU and asked from another.

All of them serve loopback addresses (tap: an interface) of the network namespace that scripts/bench runs in.
"""
import contextlib
import pathlib
import shutil
from collections.abc import Callable, Iterator, Sequence
from functools import partial

from benchmark.process import CpuUse, Server, output_of
from benchmark.run import FIGURES, MANY_CLIENTS, VALUE_SIZE, Run, ops_per_s
from benchmark.servers import MEMCACHED_PORT, NODE, REDIS_PORT, godwitd, memcached, redis
from benchmark.tcp_load import connected, tcp_load

# So many requests wait for their answers, and every server has as many clients.
OUTSTANDING = 64
WARMUP_S = 0.5
UDP, TCP, TAP = "UDP, kernel", "TCP, kernel", "tap, kernel"

# Figure -> operation and how many in a request.
KINDS = {"get1_ops": ("get", 1), "get16_ops": ("get", 16), "set1_ops": ("set", 1), "set16_ops": ("set", 16)}


class Kernel:
    def __init__(self, run: Run, folder: pathlib.Path) -> None:
        self.run, self.folder = run, folder
        self.on_server = ["taskset", "-c", str(run.server_cpu)]
        self.on_generator = ["taskset", "-c", str(run.generator_cpu)]
        self.seconds = str(run.seconds)

    def note(self, server: Server, name: str, path: str, measure: Callable[[], float]) -> None:
        """The figure, and what it took of the server's CPU."""
        def watched() -> tuple[float, float]:
            with CpuUse(server) as use:
                value = measure()
            return value, use.share
        value, share = self.run.at_one_pace(name, watched)
        self.run.figures.note(name, value, path, cpu_share=share)

    # ---- Godwit ----

    def ask_godwit(self, address: str, *options: object) -> float:
        argv = [str(self.run.build / "godwit-bench"), "--server", address, "--cpus", str(self.run.generator_cpu),
                "--outstanding", str(OUTSTANDING)]
        return ops_per_s(self.run.generate(argv, self.folder, *options))

    def measure_godwit(self, address: str, *options: object, clients: Sequence[str] = MANY_CLIENTS) -> float:
        return self.ask_godwit(address, "--keys", self.run.keys, "--duration", self.seconds, *clients, *options)

    def tap(self) -> None:
        """An interface that other programs of this host can use."""
        options = {"data.address": f"{NODE}/24", "data.idle": "spin", "data.cores": self.run.server_cpu, "storage.memory": "512M"}
        with godwitd(self.folder, self.run.build, options) as server:
            self.ask_godwit(NODE, "--load", self.run.keys, "--duration", 0)
            for name, more in FIGURES.items():
                self.note(server, f"kernel_{name}", TAP, partial(self.measure_godwit, NODE, *more))

    @contextlib.contextmanager
    def godwit_sockets(self) -> Iterator[Server]:
        options = {"data.port.kind": "socket", "data.address": "127.0.0.1/8", "storage.memory": "512M"}
        with godwitd(self.folder, self.run.build, options, self.on_server) as server:
            self.ask_godwit("127.0.0.1", "--load", self.run.keys, "--duration", 0)
            yield server

    def sockets(self) -> None:
        with self.godwit_sockets() as server:
            for name, more in FIGURES.items():
                self.note(server, f"socket_{name}", UDP, partial(self.measure_godwit, "127.0.0.1", *more))
            self.note(server, "socket_one_client_get1_ops", UDP, partial(self.measure_godwit, "127.0.0.1", clients=()))

    # ---- memcached ----

    def tcp_load(self, **options: object) -> list[str]:
        return [*self.on_generator, *tcp_load(self.run.build, {"server": f"127.0.0.1:{MEMCACHED_PORT}", **options})]

    def fill(self, **options: object) -> None:
        output_of([*self.tcp_load(depth=64, **options), "fill"])

    def requests_per_s(self, **options: object) -> float:
        with connected(self.tcp_load(**options)) as turn:
            turn(WARMUP_S)
            return turn(self.run.seconds)["requests_per_s"]

    def ask_memcached(self, protocol: str, kind: str, batch: int) -> float:
        ask = partial(self.requests_per_s, protocol=protocol, clients=OUTSTANDING, keys=self.run.keys)
        return batch * ask(batch=batch) if kind == "get" else ask(depth=batch, writes=100)

    @contextlib.contextmanager
    def loaded_memcached(self) -> Iterator[Server]:
        with memcached(self.folder, self.on_server) as server:
            self.fill(protocol="text", keys=self.run.keys)
            yield server

    def memcached(self) -> None:
        with self.loaded_memcached() as server:
            for protocol, path, names in (("udp", UDP, ("get1_ops", "get16_ops", "set1_ops")), ("text", TCP, tuple(KINDS))):
                for name in names:
                    kind, batch = KINDS[name]
                    figure = f"memcached_{'udp_' if protocol == 'udp' else ''}{name}"
                    self.note(server, figure, path, partial(self.ask_memcached, protocol, kind, batch))

    # ---- Redis ----

    def ask_redis(self, kind: str, batch: int) -> float:
        """redis-benchmark counts requests, not seconds: a short run tells how many to ask for."""
        def ask(count: int) -> float:
            argv = [*self.on_generator, "redis-benchmark", "-p", str(REDIS_PORT), "-q", "--csv", "-c", str(OUTSTANDING), "-r",
                    str(self.run.keys), "-d", str(VALUE_SIZE), "-P", str(batch), "-t", kind, "-n", str(count)]
            return float(output_of(argv).splitlines()[-1].split(",")[1].strip('"'))
        return ask(max(10_000, int(ask(20_000 * batch) * self.run.seconds)))

    @contextlib.contextmanager
    def loaded_redis(self) -> Iterator[Server]:
        """Every key that redis-benchmark asks for is there: a GET that finds nothing is quick."""
        script = f"for i = 0, {self.run.keys - 1} do redis.call('set', string.format('key:%012d', i), '{'x' * VALUE_SIZE}') end"
        with redis(self.folder, self.on_server) as server:
            output_of(["redis-cli", "-p", str(REDIS_PORT), "eval", script, "0"])
            yield server

    def redis(self) -> None:
        with self.loaded_redis() as server:
            for name, (kind, batch) in KINDS.items():
                self.note(server, f"redis_{name}", TCP, partial(self.ask_redis, kind, batch))


@contextlib.contextmanager
def kernel(run: Run) -> Iterator[Kernel]:
    run.need_network()
    with run.folder() as folder:
        yield Kernel(run, folder)


def measure_kernel(run: Run) -> None:
    """Servers take turns in each round, so that all meet the same moods of the machine."""
    missing = [program for program in ("memcached", "redis-server", "redis-benchmark") if not shutil.which(program)]
    with kernel(run) as bench:
        for number in range(1 if run.quick else min(3, run.rounds)):
            print(f"through the kernel, round {number + 1}, {run.keys:,} keys, {OUTSTANDING} requests in flight")
            bench.tap()
            bench.sockets()
            if "memcached" in missing:
                print("  memcached: skipped, it is not installed (scripts/install-deps bench)")
            else:
                bench.memcached()
            if any("redis" in program for program in missing):
                print("  Redis: skipped, it is not installed (scripts/install-deps bench)")
            else:
                bench.redis()
