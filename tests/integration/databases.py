#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Flushes Redis' database 1 beside database 0. Usage: databases.py HOST rounds|once|full FOLDER

    rounds   fills, flushes and checks until FOLDER/stop exists
    once     does one such round
    full     fills a store, and writes right after the flush
"""
import itertools
import pathlib
import sys
import time

from resp_link import Link

FOLDER = pathlib.Path(sys.argv[3])
OK, KEYS = b"+OK\r\n", 500
KEPT, FLUSHED, EMPTY = (Link(f"{sys.argv[1]}:6379") for _ in range(3))


def insist(link: Link, *command: bytes | str | int) -> bytes:
    """A command may fail only around the death of a node."""
    deadline = time.monotonic() + 60
    while (reply := link.ask(*command)).startswith(b"-"):
        assert (FOLDER / "killed").exists() and time.monotonic() < deadline, reply
    return reply


def fill(link: Link, prefix: int) -> list[str]:
    keys = [f"{prefix}:{number}" for number in range(KEYS)]
    assert insist(link, "MSET", *(word for key in keys for word in (key, "v"))) == OK
    assert insist(link, "SET", keys[0], bytes(100000)) == OK
    return keys


def rounds() -> None:
    for number in itertools.count(1):
        keys = fill(FLUSHED, number % 50)
        assert insist(FLUSHED, "DBSIZE") == b":%d\r\n" % KEYS
        assert insist(FLUSHED, "FLUSHDB", "ASYNC") == OK
        assert insist(FLUSHED, "EXISTS", *keys) == b":0\r\n"
        assert insist(EMPTY, "FLUSHDB") == OK
        (FOLDER / "databases.ready").touch()
        if sys.argv[2] == "once" or (FOLDER / "stop").exists():
            print(f"{number} flushes")
            return


def full() -> None:
    for number in itertools.count():
        if FLUSHED.ask_all([("SET", f"{number}:{i}", bytes(1000)) for i in range(100)]).count(OK) < 50:
            break
    assert FLUSHED.ask("FLUSHDB") == OK
    assert set(replies := FLUSHED.ask_all([("SET", i, bytes(1000)) for i in range(1000)])) == {OK}, set(replies)


assert FLUSHED.ask("SELECT", 1) == EMPTY.ask("SELECT", 2) == OK
KEPT_KEYS = fill(KEPT, 0)
(full if sys.argv[2] == "full" else rounds)()
assert insist(KEPT, "EXISTS", *KEPT_KEYS) == b":%d\r\n" % KEYS
assert bytes(100000) in insist(KEPT, "GET", KEPT_KEYS[0])
