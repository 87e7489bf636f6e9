# SPDX-License-Identifier: BSD-3-Clause
"""Checks of busy keys and of the order of pipelines, on both TCP ports. Each prints what it has counted, and fails by an assertion.

    busy_keys.py WORK HOST,HOST,... CHECK...

The checks run side by side, in rounds. WORK/ready appears when each has done one, and they end when WORK/stop exists.
"""
import itertools
import pathlib
import sys
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from resp_link import Command, Link

WORK, HOSTS, CHECKS = pathlib.Path(sys.argv[1]), sys.argv[2].split(","), sys.argv[3:]
RELEASE = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0"
TAKE = "local n = redis.call('get', KEYS[1]) redis.call('set', KEYS[1], 0) return n"


def redis(host: str) -> Link:
    return Link(f"{host}:6379")


def memcached(host: str) -> Link:
    return Link(f"{host}:11211")


def say(link: Link, commands: list[str]) -> list[str]:
    """Pipelines commands of memcached whose replies have one line."""
    link.socket.sendall("".join(command + "\r\n" for command in commands).encode())
    return [link.replies.readline().decode().strip() for _ in commands]


def value_of(reply: bytes) -> int:
    assert reply[:1] in b"$*", reply
    return int(reply.split()[-1])


def beside(connect: Callable[[str], Link], load: Callable[[Link], None], work: Callable[[str], None]) -> int:
    """Does the work at each host, while two clients of each host repeat the load. Returns how often they did."""
    is_done = threading.Event()

    def repeat(host: str) -> int:
        link, count = connect(host), 0
        while not is_done.is_set():
            load(link)
            count += 1
        return count
    with ThreadPoolExecutor(3 * len(HOSTS)) as pool:
        counts = pool.map(repeat, HOSTS * 2)
        try:
            list(pool.map(work, HOSTS))
        finally:
            is_done.set()
        return sum(counts)


def resets(key: str) -> None:
    """GETSET, a script and a transaction each empty a counter that others increment all the time. No increment is lost."""
    ways: list[list[Command]] = [[("GETSET", key, 0)], [("EVAL", TAKE, 1, key)],
                                 [("MULTI",), ("INCRBY", key, 0), ("GETSET", key, 0), ("EXEC",)]]
    taken: list[int] = []

    def count(link: Link) -> None:
        assert link.number("INCR", key) > 0

    def take(host: str) -> None:
        link = redis(host)
        taken.extend([value_of(link.ask_all(way)[-1]) for way in ways * 3])
    redis(HOSTS[0]).ask("SET", key, 0)
    total = beside(redis, count, take)
    assert sum(taken) + value_of(redis(HOSTS[0]).ask("GET", key)) == total, "increments were lost or repeated"


def appends(key: str) -> None:
    """Appends to a large value finish, although others touch it all the time."""
    def touch(link: Link) -> None:
        replies = say(link, [f"touch {key} 600"])
        assert replies == ["TOUCHED"], replies

    def append(host: str) -> None:
        replies = say(memcached(host), [f"append {key} 0 0 1\r\ny"] * 3)
        assert replies == ["STORED"] * 3, replies
    redis(HOSTS[0]).ask("SET", key, "x" * 20000)
    beside(memcached, touch, append)
    assert redis(HOSTS[0]).ask("GETDEL", key).split()[-1] == b"x" * 20000 + b"yyy" * len(HOSTS)


def pipelines(key: str) -> None:
    """Each command of a pipeline on one key sees all before it, and none behind it."""
    for host in HOSTS:
        link = redis(host)
        others: list[tuple[Command, Callable[[int], bytes]]] = [
            (("EXPIRE", key, 600), lambda n: b":1\r\n"), (("GET", key), lambda n: b"$3\r\n%d\r\n" % n)]
        for other, reply in others:
            replies = link.ask_all([("SET", key, 100), *[("INCR", key), other] * 50])
            assert replies[1:] == [one for n in range(101, 151) for one in (b":%d\r\n" % n, reply(n))], replies
        lines = say(memcached(host), [f"incr {key} 1"] * 100)
        assert lines == [str(n) for n in range(151, 251)], lines


def locks(key: str) -> None:
    """A client releases its own lock, and not the one that has replaced it."""
    for mine, other in itertools.permutations(map(redis, HOSTS), 2):
        replies = mine.ask_all([("SET", key, "a", "NX"), ("EVAL", RELEASE, 1, key, "a"), ("SET", key, "a", "NX")])
        assert replies == [b"+OK\r\n", b":1\r\n", b"+OK\r\n"]
        other.ask("SET", key, "b")
        assert [mine.number("EVAL", RELEASE, 1, key, token) for token in "ab"] == [0, 1]


def order(key: str) -> None:
    """Whoever sees a write of a memcached connection also sees its earlier writes of other keys."""
    def write(host: str) -> None:
        replies = say(memcached(host), [f"set {key}{host}-{i} 0 60 {size}\r\n{'x' * size}" for i, size in enumerate([20000, 1, 1, 1] * 5)])
        assert replies == ["STORED"] * 20, replies

    def read(link: Link) -> None:
        for host in HOSTS:
            found = [link.number("EXISTS", f"{key}{host}-{i}") for i in reversed(range(20))]
            assert found == sorted(found), f"a later write was seen before an earlier one: {found}"
    beside(redis, read, write)
    redis(HOSTS[0]).ask("DEL", *[f"{key}{host}-{i}" for host in HOSTS for i in range(20)])


def run(check: str) -> str:
    rounds, is_last = 0, False
    try:
        while not is_last:
            is_last = (WORK / "stop").exists()
            globals()[check](f"{check}{rounds}:")
            rounds += 1
            begun.add(check)
            if len(begun) == len(CHECKS):
                (WORK / "ready").touch()
    finally:
        (WORK / "stop").touch()
        (WORK / "ready").touch()
    return f"{rounds} rounds of {check}"


begun: set[str] = set()
with ThreadPoolExecutor(len(CHECKS)) as checks:
    print(", ".join(checks.map(run, CHECKS)))
