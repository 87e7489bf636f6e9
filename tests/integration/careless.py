# SPDX-License-Identifier: BSD-3-Clause
"""Runs careless clients of one kind against a test's node, and prints as JSON how well-behaved clients fare beside them.

    careless.py KIND COUNT SECONDS HOST [HTTP_HOST:PORT]

The node serves Redis' and memcached's clients at their usual ports. A careless client whose connection is closed connects again.
A small request also counts as failed if it takes half of the run, because the careless clients may leave before it is refused.
"""
import contextlib
import dataclasses
import itertools
import json
import math
import resource
import select
import socket
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor

from resp_link import Link, encode

RESP, MEMCACHED, HTTP = 6379, 11211, 0
OK = b"+OK\r\n"
LARGE, MEDIUM = b"l" * (1 << 20), b"m" * 100_000
LARGE_COUNT = 20
TICK_S = 0.1
CONNECTS_PER_TICK = 300
RELEASE = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end"
LOOP = "local i = 0 while i < 10 do end"
COMPARE = "local s = '\\0' for i = 1, %d do s = s .. s end while s <= s do end"


@dataclasses.dataclass(frozen=True)
class Kind:
    port: int
    requests: list[bytes]  # each client sends one of these
    repeats: bool = False  # it sends it without end
    waits: bool = False  # it sends it again after each reply, which must be no error
    read_size: int | None = None  # bytes that it reads in a tick; None: it reads all at once
    send_size: int | None = None


def reads(form: bytes) -> list[bytes]:
    return [b"".join(form % (number % LARGE_COUNT) for number in range(50))]


KINDS: dict[str, Callable[[], Kind]] = {
    "stalled": lambda: Kind(RESP, reads(b"GET large%d\r\nGET small\r\n"), read_size=0),
    "stalled_memcached": lambda: Kind(MEMCACHED, reads(b"get large%d\r\n"), read_size=0),
    "stalled_steps": lambda: Kind(RESP, reads(b"MULTI\r\nGET large%d\r\nPING\r\nEXEC\r\nGETEX large0\r\n"), read_size=0),
    "stalled_mget": lambda: Kind(RESP, [b"MGET" + reads(b" large%d")[0] + b"\r\n"], read_size=0),
    "trickling": lambda: Kind(RESP, reads(b"GET large%d\r\n"), read_size=1000),
    "slow": lambda: Kind(RESP, [encode(["SET", "slow", LARGE, "EX", 100])], send_size=100),
    "slow_memcached": lambda: Kind(MEMCACHED, [b"set slow 0 0 %d\r\n%s\r\n" % (len(LARGE), LARGE)], send_size=100),
    "unfinished": lambda: Kind(RESP, [b"MULTI\r\n" + encode(["SET", "open", MEDIUM]) * 3]),
    "deaf": lambda: Kind(RESP, [b"GET small\r\n" * 5000], repeats=True, read_size=0),
    "writers": lambda: Kind(RESP, [encode(["SET", f"w{key}", MEDIUM]) for key in range(50)], waits=True),
    "loops": lambda: Kind(RESP, [encode(["EVAL", LOOP, 0]) * 1000], repeats=True),
    "loops_on_keys": lambda: Kind(RESP, [b"".join(encode(["EVAL", LOOP, 1, key]) for key in range(1000))], repeats=True),
    "comparisons": lambda: Kind(RESP, [encode(["EVAL", COMPARE % 20, 0]) * 100], repeats=True),
    "transactions": lambda: Kind(RESP, [b"MULTI\r\n" + encode(["EVAL", COMPARE % 12, keys, "t"]) * 100 + b"EXEC\r\n" for keys in (1, 0)],
                                 repeats=True),
    "patterns": lambda: Kind(RESP, [encode(["KEYS", "*[" + "z" * 480 + "]"])], repeats=True),
    "uploads": lambda: Kind(HTTP, [b"PUT /v1/items/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1000000\r\n\r\n" + LARGE[:999_000]]),
}


class Crowd:
    def __init__(self, kind: Kind, address: tuple[str, int]) -> None:
        self.kind, self.address = kind, address
        self.requests = itertools.cycle(map(memoryview, kind.requests))
        self.epoll = select.epoll()
        self.sockets: dict[int, socket.socket] = {}
        self.unsent: dict[int, memoryview] = {}
        self.counts = {"closed": 0, "served": 0, "refused": 0}

    def events_of(self, fd: int) -> int:
        return ((select.EPOLLIN if self.kind.read_size is None else 0) |
                (select.EPOLLOUT if self.unsent[fd] and self.kind.send_size is None else 0))

    def connect(self) -> None:
        client = socket.socket()
        client.setblocking(False)
        client.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 65536)  # thousands of sockets share this host's memory with the node's
        client.connect_ex(self.address)
        fd = client.fileno()
        self.sockets[fd], self.unsent[fd] = client, next(self.requests)
        self.epoll.register(fd, self.events_of(fd))

    def serve(self, fd: int, read_size: int | None, send_size: int | None) -> None:
        try:
            if read_size and not (reply := self.sockets[fd].recv(read_size)):
                raise ConnectionError("the node has closed the connection")
            if read_size and self.kind.waits:
                self.counts["served" if reply == OK else "refused"] += 1
                self.unsent[fd] = next(self.requests)
            if send_size and self.unsent[fd]:
                self.unsent[fd] = self.unsent[fd][self.sockets[fd].send(self.unsent[fd][:send_size]):]
            if self.kind.repeats and not self.unsent[fd]:
                self.unsent[fd] = next(self.requests)
            self.epoll.modify(fd, self.events_of(fd))
        except BlockingIOError:
            pass
        except OSError:
            self.sockets.pop(fd).close()
            self.counts["closed"] += 1

    def tick(self, count: int) -> None:
        end = time.monotonic() + TICK_S
        for _ in range(min(count - len(self.sockets), CONNECTS_PER_TICK)):
            self.connect()
        for fd in list(self.sockets) if self.kind.read_size or self.kind.send_size else []:
            self.serve(fd, self.kind.read_size, self.kind.send_size)
        while True:
            for fd, events in self.epoll.poll(max(end - time.monotonic(), 0)):
                self.serve(fd, 65536 if events != select.EPOLLOUT else 0, len(LARGE) if events & select.EPOLLOUT else 0)
            if time.monotonic() >= end:
                return


def be_careless(name: str, count: int, end: float, host: str, http: str) -> dict[str, int]:
    kind, (http_host, _, http_port) = KINDS[name](), http.partition(":")
    crowd = Crowd(kind, (http_host, int(http_port)) if kind.port == HTTP else (host, kind.port))
    while time.monotonic() < end:
        crowd.tick(count)
    for client in crowd.sockets.values():
        client.close()
    return crowd.counts


def is_in_memcached(link: Link, key: str, value: bytes) -> bool:
    link.socket.sendall(b"mg %s v\r\n" % key.encode())
    return link.read() == b"VA %d\r\n" % len(value) and link.read() == value + b"\r\n"


def small_requests(link: Link, memcached: Link) -> Iterator[bool]:
    for key in itertools.cycle(f"good{number}" for number in range(100)):
        yield link.ask("SET", key, "mine") == OK
        yield link.ask("GET", key) == b"$4\r\nmine\r\n"
        yield is_in_memcached(memcached, key, b"mine")
        yield link.ask_all([["MULTI"], ["EXISTS", key], ["EXPIRE", key, 100], ["EXEC"]])[-1] == b"*2\r\n:1\r\n:1\r\n"
        yield link.ask("EVAL", RELEASE, 1, key, "mine") == b":1\r\n"


def medium_requests(link: Link, memcached: Link) -> Iterator[bool]:
    for key in itertools.cycle(f"page{number}" for number in range(10)):
        yield link.ask("SET", key, MEDIUM, "EX", 100) == OK
        yield link.ask("GET", key) == encode([MEDIUM])[4:]
        yield is_in_memcached(memcached, key, MEDIUM)


def behave(requests: Callable[[Link, Link], Iterator[bool]], end: float, host: str, pause_s: float, limit_s: float) -> dict[str, float]:
    results = requests(Link(f"{host}:{RESP}"), Link(f"{host}:{MEMCACHED}"))
    times_ms, failed = [], 0
    while (began := time.monotonic()) < end or not times_ms:
        failed += 1
        with contextlib.suppress(OSError):
            failed -= next(results, False) and time.monotonic() - began < limit_s
        times_ms.append(round((time.monotonic() - began) * 1000, 1))
        time.sleep(pause_s)
    times_ms.sort()
    return {"requests": len(times_ms), "failed": failed, "p99_ms": times_ms[len(times_ms) * 99 // 100], "max_ms": times_ms[-1]}


def main(name: str, count: str, seconds: str, host: str, http: str = "") -> None:
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    link = Link(f"{host}:{RESP}")
    if not link.number("EXISTS", "small"):
        assert all(link.ask("SET", f"large{number}", LARGE) == OK for number in range(LARGE_COUNT))
        assert set(link.ask_all([["SET", f"{number:0240}", 1] for number in range(1000)] + [["SET", "small", "s" * 100]])) == {OK}
    end = time.monotonic() + float(seconds)
    with ProcessPoolExecutor(3) as pool:
        small = pool.submit(behave, small_requests, end, host, 0.002, float(seconds) / 2)
        medium = pool.submit(behave, medium_requests, end, host, 0.02, math.inf)
        careless = pool.submit(be_careless, name, int(count), end, host, http)
        print(json.dumps({"small": small.result(), "medium": medium.result(), "careless": careless.result()}))


if __name__ == "__main__":
    main(*sys.argv[1:])
