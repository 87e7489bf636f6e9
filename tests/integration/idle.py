# SPDX-License-Identifier: BSD-3-Clause
"""Looks whether a node sleeps, and whether what comes wakes it.

Usage: idle.py CASE [ARGUMENT...]; see test_idle.sh.
"""

import binascii
import functools
import itertools
import os
import pathlib
import socket
import struct
import sys
import time
import urllib.request
from collections.abc import Callable, Iterator

# A thread that naps wakes 1,000 times a second or more. The rests after a request end after 20, 60, 140 and 300 ms.
WAKE_UPS_MAX = 300
LOOK_S, PAUSE_S, WOKEN_S = 0.4, 0.15, 0.05
IN_A_ROW, ATTEMPTS_MAX = 2, 30


def sleeps(pid: str) -> None:
    """Until the process has had a CPU seldom, and shortly, for a while."""
    def read() -> tuple[float, float, float]:
        stats = [(task / "schedstat").read_text().split() for task in pathlib.Path(f"/proc/{pid}/task").iterdir()]
        return sum(int(stat[0]) + int(stat[1]) for stat in stats) / 1e9, sum(int(stat[2]) for stat in stats), time.monotonic()

    for _ in range(ATTEMPTS_MAX * 3):
        before = read()
        time.sleep(LOOK_S)
        runnable_s, wake_ups, seconds = (after - then for after, then in zip(read(), before))
        if wake_ups < WAKE_UPS_MAX * seconds and runnable_s < seconds / 2:
            return
    raise AssertionError(f"{wake_ups} wake-ups in {seconds:.1f} s, and {runnable_s:.2f} s with or waiting for a CPU")


def is_woken(ask: Callable[[], object]) -> None:
    """Without a wake-up each request would wait for the end of a rest. On a busy machine only some are late."""
    quick = 0
    ask()
    for _ in range(ATTEMPTS_MAX):
        time.sleep(PAUSE_S)
        began = time.monotonic()
        ask()
        quick = quick + 1 if time.monotonic() - began < WOKEN_S else 0
        if quick == IN_A_ROW:
            return
    raise AssertionError("requests wait for the end of a sleep")


def datagrams_wake(address: str, workers: str) -> None:
    """The first step of a HELLO, at the port of each worker."""
    hello = struct.pack(">BBBB20x8s8xI44x", 0x47, 1, 1, 0, os.urandom(8), 2000)

    def ask(client: socket.socket) -> None:
        client.send(hello)
        client.recv(2048)

    for worker in range(int(workers)):
        with socket.socket(type=socket.SOCK_DGRAM) as client:
            client.settimeout(30)
            client.connect((address, 7700 + worker))
            is_woken(functools.partial(ask, client))


def http_wakes() -> None:
    def ask() -> None:
        with urllib.request.urlopen(urllib.request.Request("http://127.0.0.1:7780/v1/items/key", b"v", method="PUT"), timeout=30):
            pass
    is_woken(ask)


def memcached_wakes() -> None:
    """Some of the keys are another worker's."""
    request = b"".join(b"set key%d 0 0 1\r\nv\r\n" % number for number in range(8))
    with socket.create_connection(("127.0.0.1", 11211), timeout=30) as client, client.makefile("rb") as answers:
        def ask() -> None:
            client.sendall(request)
            assert all(answers.readline() == b"STORED\r\n" for _ in range(8))
        is_woken(ask)


def holders_wake() -> None:
    """Of 16 workers with a partition each, 15 take all 256 slabs of a new cache, each for one item. Then the remaining one gets a write."""
    def keys_of(worker: int) -> Iterator[bytes]:
        keys = (b"key%06d" % number for number in itertools.count())
        return (key for key in keys if binascii.crc_hqx(key, 0) % 16384 * 16 // 16384 == worker)

    def store(key: bytes, size: int) -> None:
        client.sendall(b"set %s 0 0 %d\r\n%s\r\n" % (key, size, bytes(size)))
        assert (answer := answers.readline()) == b"STORED\r\n", answer

    with socket.create_connection(("127.0.0.1", 11211), timeout=30) as client, client.makefile("rb") as answers:
        keys = [keys_of(worker) for worker in range(16)]
        for number in range(256):
            store(next(keys[1 + number % 15]), int(72 * 1.125 ** (number // 15)) - 64)
        time.sleep(LOOK_S)
        began = time.monotonic()
        store(next(keys[0]), 8)
        assert time.monotonic() - began < WOKEN_S, "the write waits for the end of a sleep"


def writes_are_light(*pids: str) -> None:
    """The way of a write needs five wake-ups at most, and the timers that it starts up to four more. Release 0.3.0 needed over 20.

    A busy machine lengthens the time in which timers count, so the best attempt decides."""
    def count() -> int:
        texts = [path.read_text() for pid in pids for path in pathlib.Path(f"/proc/{pid}/task").glob("*/status")]
        return sum(int(text.split("\nvoluntary_ctxt_switches:")[1].split()[0]) for text in texts
                   if "worker" in text.split()[1] or text.split()[1].startswith("grace"))

    writes, wake_ups = 300, 0.0
    with socket.create_connection(("127.0.0.1", 11211), timeout=30) as client, client.makefile("rb") as answers:
        for _ in range(ATTEMPTS_MAX):
            before, began = count(), time.monotonic()
            for number in range(writes):
                client.sendall(b"set key%d 0 60 100\r\n%0100d\r\n" % (number % 100, number))
                assert answers.readline() == b"STORED\r\n"
                time.sleep(0.003)
            wake_ups = count() - before - WAKE_UPS_MAX * (time.monotonic() - began)
            if 0 < wake_ups <= 9 * writes:
                return
    raise AssertionError(f"a write causes {wake_ups / writes:.1f} wake-ups")


CASES: tuple[Callable[..., None], ...] = (sleeps, datagrams_wake, http_wakes, memcached_wakes, holders_wake, writes_are_light)

if __name__ == "__main__":
    {case.__name__: case for case in CASES}[sys.argv[1]](*sys.argv[2:])
