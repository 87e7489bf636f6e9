# SPDX-License-Identifier: BSD-3-Clause
"""Fills a node through memcached's port, and compares what it tells with the kernel's count.

Usage: resident.py PID CASE [NUMBER...]; see test_resident.sh.
"""

import concurrent.futures
import contextlib
import json
import pathlib
import socket
import sys
import time
import urllib.request

MIB = 1 << 20
BATCH = 1000
PARTS = ("data", "overhead", "ready", "index", "packet", "program", "heap")


def kernel_bytes(name: str) -> int:
    lines = pathlib.Path(f"/proc/{sys.argv[1]}/status").read_text().splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith(name + ":")) * 1024


def told() -> dict:
    with urllib.request.urlopen("http://127.0.0.1:7780/v1/memory", timeout=20) as reply:
        return json.load(reply)["nodes"][0]


def connect() -> socket.socket:
    return socket.create_connection(("127.0.0.1", 11211), timeout=30)


def store(connection: socket.socket, first: int, size: int) -> int:
    """Stores BATCH items; returns how many were taken."""
    rest = b" 0 0 %d\r\n%s\r\n" % (size, b"v" * size)
    connection.sendall(b"".join(b"set %d:%d%s" % (size, i, rest) for i in range(first, first + BATCH)))
    answers = b""
    while answers.count(b"\n") < BATCH:
        more = connection.recv(65536)
        assert more, "the node has closed the connection"
        answers += more
    return answers.count(b"STORED\r\n")


def fill(count: int, size: int) -> None:
    with connect() as connection:
        stored = sum(store(connection, first, size) for first in range(0, count, BATCH))
    assert stored == count, f"a cache took {stored} of {count} items"


def fill_until_refused(size: int) -> None:
    with connect() as connection:
        for first in range(0, 20_000_000, BATCH):
            if store(connection, first, size) == 0:
                return
    raise AssertionError("the node refuses nothing")


def crowd(count: int) -> None:
    """Connections that stop within a large value, and others that ask for much and read nothing."""
    keys = b" ".join(b"%d:%d" % (size, i) for size in (100, 4000) for i in range(29_900, 30_000))
    asking = b"get %s\r\n" % keys * 20
    with contextlib.ExitStack() as stack:
        for i in range(count):
            connection = stack.enter_context(connect())
            connection.setblocking(False)
            with contextlib.suppress(BlockingIOError, ConnectionError):
                connection.send(asking if i % 2 else b"set large%d 0 0 900000\r\n%s" % (i, b"v" * 200_000))
        with connect() as connection:
            for _ in range(20):
                connection.sendall(b"version\r\n")
                assert connection.recv(100).startswith(b"VERSION")


def ask(said: bytes, expected: bytes) -> None:
    with connect() as connection:
        connection.sendall(said)
        answer = connection.makefile("rb").read(len(expected))
    assert answer == expected, f"{said[:20]!r}: {answer[:60]!r}"


def put(key: bytes, size: int) -> bytes:
    """Returns what a get tells of the item."""
    ask(b"set %s 0 0 %d\r\n%s\r\n" % (key, size, b"v" * size), b"STORED\r\n")
    return b"VALUE %s 0 %d\r\n%s\r\n" % (key, size, b"v" * size)


def unsent_bytes() -> list[int]:
    """In each of the node's sockets."""
    rows = [line.split() for line in pathlib.Path("/proc/net/tcp").read_text().splitlines()[1:]]
    return [int(row[4].split(":")[0], 16) for row in rows if row[1].endswith(f":{11211:04X}") and row[3] == "01"]


def stall(count: int, size: int) -> None:
    """Clients ask for 10 MB and read nothing. Others are served meanwhile, and nobody is disconnected."""
    keys = min(10_000_000 // size, 20_000)
    item = put(b"s", size)
    with contextlib.ExitStack() as stack:
        stalled = [stack.enter_context(connect()) for _ in range(count)]
        for connection in stalled:
            connection.sendall(b"get" + b" s" * keys + b"\r\n")
        for connection in stalled:
            assert connection.recv(1, socket.MSG_PEEK) == b"V", "a client that does not read was disconnected"
        for other in (10, 5000, 1_000_000):
            told_item = put(b"other", other)
            ask(b"get other\r\n", told_item + b"END\r\n")
        print(f"{max(unsent_bytes())} bytes at most wait in a socket")
        assert 0 < max(unsent_bytes()) <= 256 << 10
        for connection in stalled:
            assert connection.makefile("rb").read(len(item) * keys + 5) == item * keys + b"END\r\n"


def read_large_together(count: int) -> None:
    """Reads that wait for their turn hold as many datagrams as the node has.

    Each client has a thread, because the node may close one that does not read for a second while others wait.
    """
    reply = put(b"l", 3000) * 100 + b"END\r\n"
    with contextlib.ExitStack() as stack:
        readers = [stack.enter_context(connect()) for _ in range(count)]
        with concurrent.futures.ThreadPoolExecutor(count) as threads:
            replies = threads.map(lambda connection: connection.makefile("rb").read(len(reply)), readers)
            for connection in readers:
                connection.sendall(b"get" + b" l" * 100 + b"\r\n")
            assert all(received == reply for received in replies)


def has_items(count: int) -> None:
    items = sum(partition["items"] for partition in told()["partitions"])
    print(f"{items} items")
    assert items >= count


def is_at_most(mib: int) -> None:
    print(f"{kernel_bytes('VmRSS') / MIB:.1f} MiB are resident")
    assert kernel_bytes("VmRSS") <= mib * MIB


def is_told() -> None:
    """A table that is being built or destroyed is not counted exactly."""
    end = time.monotonic() + 10
    while True:
        node = told()
        known, resident = sum(node[part + "_bytes"] for part in PARTS), kernel_bytes("VmRSS")
        if abs(known - resident) <= resident / 20:
            print(f"{known / MIB:.1f} of {resident / MIB:.1f} MiB are told")
            return
        assert time.monotonic() < end, f"{resident} bytes are resident: { {part: node[part + '_bytes'] for part in PARTS} }"
        time.sleep(0.05)


def peak_is_within(least_mib: int, most_mib: int) -> None:
    print(f"{kernel_bytes('VmHWM') / MIB:.1f} MiB at most were resident")
    assert least_mib * MIB <= kernel_bytes("VmHWM") <= most_mib * MIB


CASES = (fill, fill_until_refused, crowd, stall, read_large_together, has_items, is_at_most, is_told, peak_is_within)

if __name__ == "__main__":
    {case.__name__: case for case in CASES}[sys.argv[2]](*map(int, sys.argv[3:]))
