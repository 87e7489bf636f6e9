# SPDX-License-Identifier: BSD-3-Clause
"""What Redis' clients rely on in a cluster. Each check ends with exit code 0 if it holds, and prints what it has measured.

    resp_checks.py CHECK WORK NODE...     each node is HOST:PORT

A check that runs beside faults makes WORK/CHECK.ready after its first round, and ends when WORK/stop exists. The last node may die once
WORK/killed exists.
"""
import itertools
import os
import pathlib
import select
import signal
import socket
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

from resp_link import Command, Link, encode

CHECK, WORK, NODES = sys.argv[1], pathlib.Path(sys.argv[2]), sys.argv[3:]
OK = b"+OK\r\n"
HIT = "local n = redis.call('incr', KEYS[1]) if n == 1 then redis.call('pexpire', KEYS[1], ARGV[1]) end return n"
RELEASE = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0"


def rounds() -> Iterator[int]:
    for number in itertools.count():
        is_last = (WORK / "stop").exists()
        yield number
        (WORK / f"{CHECK}.ready").touch()
        if is_last:
            return


def together(work: Callable[[Link], None]) -> bool:
    """Runs it on eight connections. Returns whether all of them lived."""
    def run(number: int) -> bool:
        address = NODES[number % len(NODES)]
        try:
            work(Link(address))
        except ConnectionError:
            assert address == NODES[-1] and (WORK / "killed").exists(), f"{address} has closed a connection"
            return False
        return True
    with ThreadPoolExecutor(8) as pool:
        return all(list(pool.map(run, range(8))))


def wait() -> None:
    """WAIT finds a replica after each write, and at the end for writes that preceded all faults."""
    busy, idle = Link(NODES[0]), Link(NODES[0])
    assert set(idle.ask_all([["SET", f"early{number}", 1] for number in range(200)])) == {OK}
    for number in rounds():
        replies = busy.ask_all([["SET", f"k{number % 200}", 1], ["WAIT", 1, 0]])
        assert replies[1] == b":1\r\n", replies
    assert idle.number("WAIT", 1, 0) == 1
    print(f"{number + 1} writes")


def limiter() -> None:
    """800 hits on a limit of 500. No two get the same count, so never more than 500 are admitted."""
    for number in rounds():
        counts: list[int] = []
        if together(lambda link: counts.extend(link.number("EVAL", HIT, 1, f"limit{number}", 600000) for _ in range(100))):
            assert sorted(counts) == list(range(1, 801)), "hits were lost"
        assert len(set(counts)) == len(counts) >= 500, "two hits have the same count"
    print(f"{number + 1} windows")


def window() -> None:
    """Hits must not move the end of a window. The quickest of 20 answers tells that end, also on a busy machine."""
    def end_ms() -> float:
        return link.number("PTTL", "window") + time.monotonic() * 1000
    link = Link(NODES[0])
    link.ask("EVAL", HIT, 1, "window", 600000)
    first = min(end_ms() for _ in range(20))
    for address in NODES:
        other = Link(address)
        assert all(other.number("EVAL", HIT, 1, "window", 1) > 1 for _ in range(800))
    moved = min(end_ms() for _ in range(20)) - first
    print(f"the window's end has moved by {moved:.1f} ms")
    assert abs(moved) < 50


def lock() -> None:
    def contend(link: Link) -> None:
        token = os.urandom(8)
        for _ in range(30):
            reply = link.ask("SET", f"lock{number}", token, "NX", "PX", 600000)
            assert reply in (OK, b"$-1\r\n"), reply
            if reply == OK:
                assert held.acquire(blocking=False), "the lock has two holders"
                holders.append(token)
                time.sleep(0.001)
                held.release()
            assert link.number("EVAL", RELEASE, 1, f"lock{number}", token) == (reply == OK)
    held = threading.Lock()
    holders: list[bytes] = []
    for number in rounds():
        together(contend)
    assert len(set(holders)) > 1
    print(f"held {len(holders)} times")


def spring() -> None:
    """Sends what Spring Session's RedisSessionRepository does for a visit, a login that changes the id, further requests and a logout."""
    def save(link: Link, key: str, delta: dict[str, bytes]) -> None:
        assert link.ask("HMSET", key, *words_of(delta)) == OK
        assert link.number("PEXPIREAT", key, int(time.time() * 1000) + 1800000) == 1

    def words_of(fields: dict[str, bytes]) -> list[bytes]:
        return [word for name, value in fields.items() for word in (name.encode(), value)]

    def visit(link: Link) -> None:
        key = "spring:session:sessions:" + os.urandom(16).hex()
        session = {name: os.urandom(82) for name in ("creationTime", "maxInactiveInterval", "lastAccessedTime")}
        save(link, key, session)
        for size in 100, 2000, 20000, 0:
            assert link.ask("HGETALL", key) == encode(words_of(session)) and link.number("EXISTS", key) == 1
            if size == 20000:
                assert link.ask("RENAME", key, key + "x") == OK and link.number("EXISTS", key) == 0
                key += "x"
            delta = {"lastAccessedTime": os.urandom(82), "sessionAttr:SPRING_SECURITY_CONTEXT": os.urandom(size)}
            save(link, key, delta)
            session |= delta
        assert link.number("DEL", key) == 1
    for number in rounds():
        together(visit)
    print(f"{number + 1} rounds")


def renames() -> None:
    """Clients count in one hash, and take it away by RENAME. Every count must be taken exactly once."""
    taken: list[int] = []

    def drain(link: Link) -> None:
        own = os.urandom(8).hex()
        for size in (100, 2000, 100000, 100) * 10:
            link.number("HSET", "counts", "padding", bytes(size))
            link.number("HINCRBY", "counts", "n", 1)
            if (reply := link.ask("RENAME", "counts", own)) == OK:
                taken.append(link.number("HINCRBY", own, "n", 0))
            else:
                assert reply == b"-ERR no such key\r\n", reply
            assert link.number("DEL", own) == (reply == OK)
    together(drain)
    assert sum(taken) == 8 * 40, sum(taken)
    print(f"{len(taken)} renames took {sum(taken)} counts")


def aspnet() -> None:
    """Sends what ASP.NET's RedisCache does. Its older releases store by a script, and newer ones by a pipeline."""
    def use(link: Link) -> None:
        key = os.urandom(16).hex()
        for by_script, size in itertools.product((True, False), (100, 2000, 100000)):
            data = os.urandom(size)
            if by_script:
                assert link.number("EVALSHA", digest, 1, key, -1, ticks, 1200, data) == 1
            else:
                assert link.ask_all([["HMSET", key, "absexp", -1, "sldexp", ticks, "data", data], ["EXPIRE", key, 1200]]) == [OK, b":1\r\n"]
            assert link.ask("HMGET", key, "absexp", "sldexp", "data") == encode([-1, ticks, data])
            assert link.ask("HMGET", key, "absexp", "sldexp") == encode([-1, ticks]) and link.number("EXPIRE", key, 1200) == 1
        assert link.number("UNLINK", key) == 1
    ticks = 1200 * 10**7
    script = ("local absolute, sliding, seconds, data = unpack(ARGV) "
              "redis.call('HSET', KEYS[1], 'absexp', absolute, 'sldexp', sliding, 'data', data) "
              "return seconds == '-1' or redis.call('EXPIRE', KEYS[1], seconds)")
    digest = Link(NODES[-1]).ask("SCRIPT", "LOAD", script).split()[1]
    for number in rounds():
        together(use)
    print(f"{number + 1} rounds")


def fill(link: Link, count: int) -> None:
    for first in range(0, count, 5000):
        keys = range(first, min(first + 5000, count))
        link.socket.sendall(b"".join(b"SET key:%d v\r\n" % key for key in keys))
        assert link.replies.read(len(OK) * len(keys)) == OK * len(keys)


def overfill() -> None:
    """Writes twice as much as three nodes of 32 MiB hold with two copies."""
    link = Link(NODES[0])
    for first in range(0, 50000, 100):
        link.ask_all([["SET", f"key:{key}", bytes(2000)] for key in range(first, first + 100)])


def scripts_when_full() -> None:
    """A full store shares the scripts that release locks, but not any number of them."""
    link, other = Link(NODES[0]), Link(NODES[1])
    assert set(link.ask_all([["SET", f"lock:{key}", 1] for key in range(8)])) == {OK}
    overfill()
    found = []
    for key in range(400):
        digest = link.ask("SCRIPT", "LOAD", f"return redis.call('del', KEYS[1]) -- {key:0300}").split()[1]
        found.append(other.ask("EVALSHA", digest, 1, f"lock:{key}")[:9])
    assert set(found[:8]) == {b":1\r\n"} and b"-NOSCRIPT" in found, found


def scan() -> None:
    link = Link(NODES[0])
    link.ask("SELECT", 9)
    fill(link, 3000)
    for number in rounds():
        cursor, found = b"", set()
        while cursor != b"0":
            lines = link.ask("SCAN", cursor or 0, "COUNT", 20).split()
            cursor = lines[2]
            found |= set(lines[5::2])
        assert found == {b"key:%d" % key for key in range(3000)}
        assert link.number("DBSIZE") == 3000 and link.ask("KEYS", "*").startswith(b"*3000\r\n")
    print(f"{number + 1} scans")


def flush() -> None:
    link, other = Link(NODES[0]), Link(NODES[-1])
    link.ask("SELECT", 1)
    fill(link, 1_000_000)
    fill(other, 1000)
    began = time.monotonic()
    assert link.ask("FLUSHDB") == OK
    print(f"FLUSHDB of a million keys took {time.monotonic() - began:.1f} s")
    assert (link.number("DBSIZE"), other.number("DBSIZE")) == (0, 1000)


def pipeline() -> None:
    fill(Link(NODES[0]), 3000)


def long_pipeline() -> None:
    """Commands and replies are more than the sockets hold, and the client reads only after it has sent all and closed its side."""
    link, values = Link(NODES[0]), [b"%010000d" % number for number in range(3000)]
    link.socket.sendall(b"".join(encode(["SET", "k", value]) + b"GET k\r\n" for value in values))
    link.socket.shutdown(socket.SHUT_WR)
    assert link.replies.read() == b"".join(OK + encode([value])[4:] for value in values)


def long_transactions() -> None:
    """Eight connections, which have different workers, take turns with a transaction and a pipeline of 30 MB each."""
    value = b"v" * 10000
    for link in [Link(NODES[0]) for _ in range(8)]:
        link.socket.sendall(b"MULTI\r\n" + encode(["SET", "k", value]) * 3000 + b"EXEC\r\n")
        assert [link.read() for _ in range(3002)][-1] == b"*3000\r\n" + OK * 3000
        link.socket.sendall((encode(["SET", "k", value]) + b"GET k\r\n") * 3000)
        assert all(link.read() + link.read() == OK + encode([value])[4:] for _ in range(3000))


def room_returns() -> None:
    """One client uses up the room for pipelines. It keeps that room until another one needs it."""
    def send_while_taken(link: Link, data: memoryview) -> memoryview:
        """The node has stopped reading if it answers another client ten times while this socket stays full."""
        while data and any(other.ask("PING") and select.select([], [link.socket], [], 0.05)[1] for _ in range(10)):
            data = data[link.socket.send(data):]
        return data
    first, second, other, value = Link(NODES[0]), Link(NODES[0]), Link(NODES[0]), b"v" * 10000
    pair = encode(["SET", "k", value]) + b"GET k\r\n"
    assert send_while_taken(first, memoryview(pair * 10000)), "the node has taken more than its room"
    end = select.poll()
    end.register(first.socket, select.POLLRDHUP)
    assert not end.poll(1500), "the first client was closed although nobody waited"
    second.socket.sendall(pair * 3000)
    assert end.poll(60000), "the first client is still connected"
    assert all(second.read() + second.read() == OK + encode([value])[4:] for _ in range(3000))


def frozen() -> None:
    """Freezes the process in WORK/victim. Unlimited, the wait is 2 s or more; the limit here leaves room for a busy machine."""
    link, longest = Link(NODES[0]), 0.0
    os.kill(int((WORK / "victim").read_text()), signal.SIGSTOP)
    is_refused = True
    while is_refused:
        is_refused = False
        for key in range(200):
            began = time.monotonic()
            replies = link.ask_all([["SET", key, 1], ["EVAL", HIT, 1, key, 1000], ["GET", key]])
            longest = max(longest, time.monotonic() - began)
            is_refused |= replies[0] != OK
            assert replies[2].startswith((b"$", b"-TRYAGAIN")), replies
            time.sleep(0.001)
    print(f"the longest wait was {longest * 1000:.0f} ms")
    assert 0.2 < longest < 1.5


def rude() -> None:
    """Clients that stall, do not read or vanish, beside those that together want more memory than the front has."""
    def use_large(link: Link) -> None:
        key = os.urandom(4)
        assert link.ask_all([["SET", key, value], ["GET", "large"], ["GET", key], ["GETDEL", key]]) == [OK] + 3 * [encode([value])[4:]]
    value = os.urandom(1 << 20)
    assert Link(NODES[0]).ask("SET", "large", value) == OK
    beginnings: list[list[Command]] = [[["GET", "large"]] * 50, [["MULTI"], ["SET", "a", value]], [["KEYS", "*"], ["GETSET", "b", 1]] * 50]
    links = []
    for number in range(12):
        link = Link(NODES[0])
        link.socket.sendall(b"".join(map(encode, beginnings[number % 3])) + b"*2\r\n$4\r\nECHO\r\n$1000000\r\n")
        if number % 2:
            links.append(link)
    together(use_large)
    many = 10000
    assert Link(NODES[0]).ask("EXISTS", *["large", "none"] * (many // 2)) == b":%d\r\n" % (many // 2)


if __name__ == "__main__":
    CHECKS = (limiter, window, lock, spring, aspnet, scan, flush, pipeline, long_pipeline, room_returns, frozen, rude,
              long_transactions, overfill, scripts_when_full, renames, wait)
    {check.__name__: check for check in CHECKS}[CHECK]()
