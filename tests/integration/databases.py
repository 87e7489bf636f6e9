#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Flushes Redis' database 1 beside database 0. Usage: databases.py HOST rounds|once|full|listings FOLDER

    rounds   fills, flushes and checks until FOLDER/stop exists
    once     does one such round
    full     fills a store, and writes right after the flush
    listings stores many long keys, and counts, lists and flushes them at each of three nodes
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


def listings() -> None:
    keys = {b"%0200d" % number for number in range(20000)}
    for node in (1, 2, 3):
        link = Link(f"127.0.0.{node}:6379")
        assert link.ask("SELECT", 1) == OK
        assert set(link.ask_all([("SET", key, 1) for key in keys])) == {OK}
        assert link.number("DBSIZE") == len(keys)
        assert sorted(link.ask("KEYS", "*").split()[2::2]) == sorted(keys)
        cursor, found = b"", set()
        while cursor != b"0":
            lines = link.ask("SCAN", cursor or 0, "COUNT", 1000).split()
            cursor = lines[2]
            found |= set(lines[5::2])
        assert found == keys
        assert link.ask("FLUSHDB") == OK and link.number("DBSIZE") == 0
        assert link.ask("SELECT", 0) == OK and link.number("DBSIZE") == KEYS


assert FLUSHED.ask("SELECT", 1) == EMPTY.ask("SELECT", 2) == OK
KEPT_KEYS = fill(KEPT, 0)
{"full": full, "listings": listings}.get(sys.argv[2], rounds)()
assert insist(KEPT, "EXISTS", *KEPT_KEYS) == b":%d\r\n" % KEYS
assert bytes(100000) in insist(KEPT, "GET", KEPT_KEYS[0])
