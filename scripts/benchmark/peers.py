# SPDX-License-Identifier: BSD-3-Clause
"""Caches of each make behind one way to ask: a node through its memcached port, memcached, Redis and Valkey."""
import contextlib
import pathlib
import re
import shutil
import socket
from collections.abc import Iterator, Sequence

from benchmark.process import Failed, Server
from benchmark.run import KEY_SIZE, Run
from benchmark.servers import MEMCACHED_PORT, REDIS_PORT, godwitd, is_listening, redis

GODWIT, MEMCACHED = "godwit", "memcached"
PROGRAMS = {MEMCACHED: "memcached", "redis": "redis-server", "valkey": "valkey-server"}
SOCKET_PORT = {"data.port.kind": "socket", "data.address": "127.0.0.1/8"}
KEY = b"%%0%dd" % KEY_SIZE
FILLING = b"v" * 4096


def installed_peers() -> list[str]:
    found = [name for name, program in PROGRAMS.items() if shutil.which(program)]
    if missing := [name for name in PROGRAMS if name not in found]:
        print(f"without {', '.join(missing)}: not on the PATH")
    return found


class Cache:
    """Speaks memcached's text protocol. Keys are numbers, and each call is one round trip."""
    port = MEMCACHED_PORT

    def __init__(self, server: Server) -> None:
        self.server = server
        self.connection = socket.create_connection(("127.0.0.1", self.port), timeout=60)
        self.connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def close(self) -> None:
        self.connection.close()

    def ask(self, request: bytes, end: bytes) -> bytes:
        self.connection.sendall(request)
        answer = bytearray()
        while not answer.endswith(end):
            more = self.connection.recv(1 << 20)
            if not more:
                raise Failed(f"{self.server.argv[0]} closed the connection")
            answer += more
        return bytes(answer)

    def store(self, keys: Sequence[int], sizes: Sequence[int], ttl_s: int = 0) -> None:
        command = b"set " + KEY + b" 0 %d" % ttl_s + b" %d noreply\r\n%s\r\n"
        self.ask(b"".join([command % (key, size, FILLING[:size]) for key, size in zip(keys, sizes)]) + b"mn\r\n", b"MN\r\n")

    def missing(self, keys: Sequence[int]) -> list[int]:
        answer = self.ask(b"get " + b" ".join([KEY % key for key in keys]) + b"\r\n", b"END\r\n")
        found = set(map(int, re.findall(rb"VALUE (\d+)", answer)))
        return [key for key in keys if key not in found]

    def count(self) -> int:
        return int(self.ask(b"stats\r\n", b"END\r\n").split(b"STAT curr_items ")[1].split()[0])


class RedisCache(Cache):
    port = REDIS_PORT

    def ask_all(self, commands: bytes) -> bytes:
        return self.ask(commands + b"PING\r\n", b"+PONG\r\n")

    def store(self, keys: Sequence[int], sizes: Sequence[int], ttl_s: int = 0) -> None:
        ttl = b"$2\r\nEX\r\n$%d\r\n%d\r\n" % (len(str(ttl_s)), ttl_s) if ttl_s else b""
        command = b"*%d\r\n$3\r\nSET\r\n$%d\r\n" % (5 if ttl_s else 3, KEY_SIZE) + KEY + b"\r\n$%d\r\n%s\r\n" + ttl
        self.ask_all(b"".join([command % (key, size, FILLING[:size]) for key, size in zip(keys, sizes)]))

    def missing(self, keys: Sequence[int]) -> list[int]:
        answer = self.ask_all(b"MGET " + b" ".join([KEY % key for key in keys]) + b"\r\n")
        return [key for key, size in zip(keys, re.findall(rb"\$(-?\d+)", answer)) if size == b"-1"]

    def count(self) -> int:
        return int(self.ask_all(b"DBSIZE\r\n").split()[0][1:])


def server_of(run: Run, folder: pathlib.Path, name: str, limit_mb: int, option: str = "storage.memory") -> Server:
    """With one thread that serves, and otherwise as it comes."""
    if name == GODWIT:
        options = {**SOCKET_PORT, "storage.mode": "cache", option: f"{limit_mb}M", "storage.huge_pages": "off",
                   "memcached.listen": f"127.0.0.1:{MEMCACHED_PORT}", "tcp.threads": 0, **run.node_options}
        server = godwitd(folder, run.node_build, options)
        server.ready = lambda _: is_listening(MEMCACHED_PORT)
        return server
    if name == MEMCACHED:
        argv = ["memcached", "-u", "root", "-t", "1", "-m", str(limit_mb), "-l", "127.0.0.1", "-p", str(MEMCACHED_PORT)]
        return Server(folder / "memcached.log", argv, lambda _: is_listening(MEMCACHED_PORT))
    return redis(folder, (), PROGRAMS[name], more=["--maxmemory", f"{limit_mb}mb", "--maxmemory-policy", "allkeys-lru"])


@contextlib.contextmanager
def cache(run: Run, name: str, limit_mb: int, option: str = "storage.memory") -> Iterator[Cache]:
    """'limit_mb' is what its own option for memory says; that of a node is 'option'."""
    kind = Cache if name in (GODWIT, MEMCACHED) else RedisCache
    with run.folder() as folder, server_of(run, folder, name, limit_mb, option) as server, contextlib.closing(kind(server)) as found:
        yield found
