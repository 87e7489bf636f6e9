# SPDX-License-Identifier: BSD-3-Clause
"""Runs careless clients of one kind against a test's node, and prints as JSON how well-behaved clients fare beside them.

    careless.py KIND COUNT SECONDS HOST [FOLDER]

The node has its usual ports. With the FOLDER of 'godwitctl secure init', all clients use TLS and log in as its admin.
The seconds begin when all careless clients have connected, and the well-behaved ones are measured from the start. A careless client whose
connection is closed connects again. A small request also counts as failed if it takes over a second, times TIME_FACTOR. The
failures are also counted by their reasons: "late", "full" for a write that a full store has refused, or the beginning of a wrong reply.
WITHOUT_MEMCACHED=1 says that the node has no memcached port, like a store from 'godwitctl init'.
"""
import collections
import dataclasses
import http.client
import itertools
import json
import math
import multiprocessing
import os
import pathlib
import resource
import select
import socket
import ssl
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor

from resp_link import Link, encode

HOST = sys.argv[4]
SECRET = pathlib.Path(sys.argv[5], "admin.secret").read_bytes().strip() if sys.argv[5:] else b""
TLS = ssl.create_default_context(cafile=f"{sys.argv[5]}/ca.pem") if SECRET else None
RESP, MEMCACHED, HTTP = (6380, 11212, 7781) if TLS else (6379, 11211, 7780)
LOGINS = {RESP: encode(["AUTH", "admin", SECRET]), MEMCACHED: b"set auth 0 0 %d\r\nadmin %s\r\n" % (6 + len(SECRET), SECRET)} if TLS else {}
HEADERS = {"Host": HOST} | ({"Authorization": f"Bearer {SECRET.decode()}"} if TLS else {})
PROCESSES = multiprocessing.get_context("fork")
OVER = PROCESSES.Event()
STARVED_S = float(os.environ.get("TIME_FACTOR", "1"))
HAS_MEMCACHED = not os.environ.get("WITHOUT_MEMCACHED")
CONNECTING_S_MAX = 30
OK = b"+OK\r\n"
LARGE, MEDIUM, SMALL = b"l" * (1 << 20), b"m" * 100_000, b"s" * 100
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


def by_http(method: str, key: str, body: bytes = b"") -> bytes:
    lines = [f"{method} /v1/items/{key} HTTP/1.1", *map(": ".join, HEADERS.items()), f"Content-Length: {len(body)}", "", ""]
    return "\r\n".join(lines).encode() + body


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
    "idle": lambda: Kind(RESP, [b"PING\r\n"]),
    "uploads": lambda: Kind(HTTP, [by_http("PUT", "a", LARGE)[:-1000]]),
    "unfinished_heads": lambda: Kind(HTTP, [b"GET / HTTP/1.1\r\nLong: " + b"h" * 16000]),
    "stalled_http": lambda: Kind(HTTP, [by_http("GET", "medium") * 50], read_size=0),
    "writers_http": lambda: Kind(HTTP, [by_http("PUT", f"w{key}", MEDIUM) for key in range(50)], repeats=True),
}


class Crowd:
    def __init__(self, kind: Kind) -> None:
        self.kind = kind
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)  # It checks no certificate, so that one process connects as fast as many.
        self.tls.check_hostname, self.tls.verify_mode = False, ssl.CERT_NONE
        self.arriving: dict[int, bytes | None] = {}  # the login that is still to be sent; None: its reply is awaited
        self.requests = itertools.cycle(map(memoryview, kind.requests))
        self.epoll = select.epoll()
        self.sockets: dict[int, socket.socket] = {}
        self.unsent: dict[int, memoryview] = {}
        self.counts = {"connected": 0, "at_once": 0, "closed": 0, "served": 0, "refused": 0}

    def events_of(self, fd: int) -> int:
        return ((select.EPOLLIN if self.kind.read_size is None else 0) |
                (select.EPOLLOUT if self.unsent[fd] and self.kind.send_size is None else 0))

    def connect(self) -> None:
        client = socket.socket()
        client.setblocking(False)
        client.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 65536)  # thousands of sockets share this host's memory with the node's
        if TLS:
            client = self.tls.wrap_socket(client, do_handshake_on_connect=False)
            client.settimeout(60)
        client.connect_ex((HOST, self.kind.port))
        client.setblocking(False)
        fd = client.fileno()
        self.sockets[fd], self.unsent[fd] = client, next(self.requests)
        self.arriving[fd] = LOGINS.get(self.kind.port, b"")
        self.epoll.register(fd, select.EPOLLOUT)

    def arrive(self, fd: int) -> None:
        """Goes on with the handshake and the login, and raises an exception if it has to wait."""
        client = self.sockets[fd]
        self.epoll.modify(fd, select.EPOLLIN)
        if isinstance(client, ssl.SSLSocket):
            client.do_handshake()
        if login := self.arriving[fd]:
            client.send(login)
            self.arriving[fd] = None
        if self.arriving[fd] is None and client.recv(100) not in (OK, b"STORED\r\n"):
            raise ConnectionError("the login has failed")
        del self.arriving[fd]
        self.counts["connected"] += 1
        self.counts["at_once"] = max(self.counts["at_once"], len(self.sockets) - len(self.arriving))

    def serve(self, fd: int, read_size: int | None, send_size: int | None) -> None:
        try:
            if fd in self.arriving:
                self.arrive(fd)
                read_size = send_size = 0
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
        except (BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError):
            pass
        except OSError:
            self.sockets.pop(fd).close()
            self.arriving.pop(fd, None)
            self.counts["closed"] += 1

    def tick(self, count: int) -> None:
        end = time.monotonic() + TICK_S
        for _ in range(min(count - len(self.sockets), CONNECTS_PER_TICK - len(self.arriving))):
            self.connect()
        for fd in list(self.sockets) if self.kind.read_size or self.kind.send_size else []:
            self.serve(fd, self.kind.read_size, self.kind.send_size)
        while True:
            for fd, events in self.epoll.poll(max(end - time.monotonic(), 0)):
                self.serve(fd, 65536 if events != select.EPOLLOUT else 0, len(LARGE) if events & select.EPOLLOUT else 0)
            if time.monotonic() >= end:
                return


def be_careless(name: str, count: int, seconds: float) -> dict[str, int]:
    crowd, end = Crowd(KINDS[name]()), time.monotonic() + CONNECTING_S_MAX + seconds
    while time.monotonic() < end:
        crowd.tick(count)
        if crowd.counts["connected"] >= count:
            end = min(end, time.monotonic() + seconds)
    for client in crowd.sockets.values():
        client.close()
    return crowd.counts


def fault_of(reply: bytes, expected: bytes) -> str:
    """Returns why the request has failed, or nothing."""
    if reply == expected:
        return ""
    return "full" if b"-OOM " in reply or reply.startswith(b"507 ") else repr(reply[:60])


def read_by_memcached(link: Link, key: str, value: bytes) -> str:
    link.socket.sendall(b"mg %s v\r\n" % key.encode())
    return fault_of(link.read(), b"VA %d\r\n" % len(value)) or fault_of(link.read(), value + b"\r\n")


def link_to(port: int) -> Link:
    link = Link(f"{HOST}:{port}", TLS)
    if TLS:
        link.socket.sendall(LOGINS[port])
        assert link.read() in (OK, b"STORED\r\n")
    return link


def http_requests() -> Iterator[str]:
    client = http.client.HTTPSConnection(HOST, HTTP, timeout=60, context=TLS) if TLS else http.client.HTTPConnection(HOST, HTTP, 60)

    def ask(method: str, number: int, body: bytes | None) -> bytes:
        client.request(method, f"/v1/items/web{number}", body, HEADERS)
        reply = client.getresponse()
        return b"%d %s" % (reply.status, reply.read())

    for number in itertools.cycle(range(100)):
        yield (fault := fault_of(ask("PUT", number, b"mine")[:4], b"200 "))
        if not fault:
            yield fault_of(ask("GET", number, None), b"200 mine")


def small_requests() -> Iterator[str]:
    link, memcached = link_to(RESP), link_to(MEMCACHED) if HAS_MEMCACHED else None
    for key in itertools.cycle(f"good{number}" for number in range(100)):
        yield (fault := fault_of(link.ask("SET", key, "mine"), OK))
        if fault:
            yield fault_of(link.ask("GET", "small"), encode([SMALL])[4:])  # A full store still serves what it has.
            continue
        yield fault_of(link.ask("GET", key), b"$4\r\nmine\r\n")
        if memcached:
            yield read_by_memcached(memcached, key, b"mine")
        yield fault_of(link.ask_all([["MULTI"], ["EXISTS", key], ["EXPIRE", key, 100], ["EXEC"]])[-1], b"*2\r\n:1\r\n:1\r\n")
        yield fault_of(link.ask("EVAL", RELEASE, 1, key, "mine"), b":1\r\n")


def medium_requests() -> Iterator[str]:
    link, memcached = link_to(RESP), link_to(MEMCACHED) if HAS_MEMCACHED else None
    for key in itertools.cycle(f"page{number}" for number in range(10)):
        yield (fault := fault_of(link.ask("SET", key, MEDIUM, "EX", 100), OK))
        if fault:
            continue
        yield fault_of(link.ask("GET", key), encode([MEDIUM])[4:])
        if memcached:
            yield read_by_memcached(memcached, key, MEDIUM)


def behave(requests: Callable[[], Iterator[str]], pause_s: float, limit_s: float) -> dict[str, object]:
    faults = requests()
    times_ms: list[float] = []
    reasons: collections.Counter[str] = collections.Counter()
    while not OVER.is_set() or not times_ms:
        began = time.monotonic()
        try:
            fault = next(faults)
        except OSError as error:
            fault, faults = repr(error), requests()
        took_s = time.monotonic() - began
        if fault or took_s >= limit_s:
            reasons[fault or "late"] += 1
        times_ms.append(round(took_s * 1000, 1))
        time.sleep(pause_s)
    times_ms.sort()
    return {"requests": len(times_ms), "failed": reasons.total(), "p99_ms": times_ms[len(times_ms) * 99 // 100], "max_ms": times_ms[-1],
            "reasons": reasons}


def main(name: str, count: str, seconds: str) -> None:
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    link = link_to(RESP)
    if not link.number("EXISTS", "small"):
        assert all(link.ask("SET", f"large{number}", LARGE) == OK for number in range(LARGE_COUNT))
        assert link.ask("SET", "medium", MEDIUM) == OK
        assert set(link.ask_all([["SET", f"{number:0240}", 1] for number in range(1000)] + [["SET", "small", SMALL]])) == {OK}
    with ProcessPoolExecutor(3, PROCESSES) as pool:
        good = {"small": pool.submit(behave, small_requests, 0.002, STARVED_S),
                "http": pool.submit(behave, http_requests, 0.005, STARVED_S),
                "medium": pool.submit(behave, medium_requests, 0.02, math.inf)}
        try:
            time.sleep(TICK_S)
            careless = be_careless(name, int(count), float(seconds))
        finally:
            OVER.set()
        print(json.dumps({kind: each.result() for kind, each in good.items()} | {"careless": careless}))


if __name__ == "__main__":
    main(*sys.argv[1:4])
