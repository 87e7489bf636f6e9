# SPDX-License-Identifier: BSD-3-Clause
"""Checks the port for cluster clients of a cluster at rest, whose first node is 127.0.0.1:7379.

    resp_cluster_checks.py GODWITCTL CHECK...
"""
import os
import signal
import subprocess
import sys
import time

import redis
from redis.crc import key_slot

from resp_link import Link, read_slots

FIRST = "127.0.0.1:7379"
OK, QUEUED = b"+OK\r\n", b"+QUEUED\r\n"
KEYS = [b"key%d" % number for number in range(300)]
SLOTS = read_slots(FIRST)
LINKS = {node: Link(node) for node in set(SLOTS)}


def node_of(key):
    return SLOTS[key_slot(key)]


NEAR = next(key for key in KEYS if node_of(key) == FIRST)
FAR = next(key for key in KEYS if node_of(key) != FIRST)


def moved(key):
    return b"-MOVED %d %s\r\n" % (key_slot(key), node_of(key).encode())


def expect(actual, expected):
    assert actual == expected, f"expected {expected!r:.500}, not {actual!r:.500}"


def wait_for_redirection(node, key):
    deadline = time.monotonic() + 60
    while (reply := LINKS[node].ask("GET", key)) != moved(key):
        assert time.monotonic() < deadline, (node, key, reply)
        time.sleep(0.02)


def maps():
    for node, link in LINKS.items():
        for key in KEYS:
            if node_of(key) != node:
                wait_for_redirection(node, key)
        expect(read_slots(node), SLOTS)
        members = redis.Redis.from_url(f"redis://{node}").cluster("nodes")
        expect({slot: name for name, member in members.items() for first, last in member["slots"]
                for slot in range(int(first), int(last) + 1)}, dict(enumerate(SLOTS)))
        shards = redis.Redis.from_url(f"redis://{node}", decode_responses=True).execute_command("CLUSTER", "SHARDS")
        expect({slot: f"{primary[7]}:{primary[3]}" for _, ends, _, (primary,) in shards for first, last in zip(ends[::2], ends[1::2])
                for slot in range(first, last + 1)}, dict(enumerate(SLOTS)))
        expect(link.ask("COMMAND", "GETKEYS", "EVALSHA_RO", "digest", 1, "k", "v"), b"*1\r\n$1\r\nk\r\n")
        expect([name for name, member in members.items() if "myself" in member["flags"]], [node])
        expect(link.ask("CLUSTER", "MYID").decode(), f"$40\r\n{members[node]['node_id']}\r\n")
        assert b"cluster_known_nodes:%d\r" % len(LINKS) in link.ask("CLUSTER", "INFO")


def redirections():
    link, large = LINKS[FIRST], b"v" * 1000000
    tagged = [b"{%s}%d" % (FAR, number) for number in range(20)]
    expect(LINKS[node_of(FAR)].ask("SET", FAR, 1), OK)
    for command in (["SET", FAR, 2], ["SET", FAR, large], ["DEL", FAR], ["MGET", *tagged[:2]], ["MGET", *tagged],
                    ["HSET", FAR, *KEYS], ["EVAL", "return 1", 1, FAR], ["EVAL", "return 1", 1, FAR, *KEYS], ["RENAME", *tagged[:2]]):
        expect(link.ask_all([command, ["PING"]]), [moved(FAR), b"+PONG\r\n"])
    neighbour = next(key for key in KEYS if node_of(key) == FIRST and key != NEAR)
    for command in (["MGET", NEAR, neighbour], ["MGET", *[NEAR] * 20, neighbour], ["DEL", *tagged, NEAR], ["MSET", NEAR, 1, FAR, 2],
                    ["RENAME", NEAR, FAR], ["EVAL", "return 1", 2, NEAR, FAR]):
        expect(link.ask(*command), b"-CROSSSLOT Keys in request don't hash to the same slot\r\n")
    expect(LINKS[node_of(FAR)].ask("MGET", FAR, *tagged), b"*21\r\n$1\r\n1\r\n" + b"$-1\r\n" * 20)
    expect(link.ask_all([["SET", NEAR, large], ["GET", NEAR]]), [OK, b"$1000000\r\n%s\r\n" % large])


def listings():
    keys = KEYS + [b"", b"\xff\x01a", b"{}a", b"{a}{b}"]
    long_keys = [name for key in KEYS[:20] for name in (key * 100, b"x" * 300 + b"{%s}" % key, b"{%s}" % (key * 100))]
    expect(LINKS[FIRST].ask("FLUSHALL"), OK)
    for database in 0, 3:
        for node in LINKS:
            client = redis.Redis.from_url(f"redis://{node}/{database}")
            own = sorted(key for key in keys if node_of(key) == node)
            assert all(client.set(key, database, nx=True) for key in own)
            expect(sorted(client.scan_iter(count=7)), own)
            expect(sorted(client.keys()), own)
            expect(client.dbsize(), len(own))
        expect(redis.Redis(db=database).mget(keys), [b"%d" % database] * len(keys))
    expect(LINKS[FIRST].ask("FLUSHDB"), OK)
    expect([redis.Redis(db=database).dbsize() for database in (0, 3)], [0, len(keys)])
    for key in long_keys:
        expect(LINKS[node_of(key)].ask_all([["SET", key, 1], ["GET", key]]), [OK, b"$1\r\n1\r\n"])
    expect(sum(link.number("DBSIZE") for link in LINKS.values()), len(long_keys))
    expect(LINKS[FIRST].ask("FLUSHALL"), OK)
    expect([redis.Redis(db=database).dbsize() for database in (0, 3)], [0, 0])


def counting(key):
    return [["MULTI"], ["SET", key, 1], ["INCR", key], ["EXEC"]]


def transactions():
    link, done = Link(FIRST), [OK, QUEUED, QUEUED, b"*2\r\n+OK\r\n:2\r\n"]
    expect(link.ask_all(counting(NEAR)), done)
    expect(link.ask_all(counting(FAR)),
           [OK, moved(FAR), moved(FAR), b"-EXECABORT Transaction discarded because of previous errors.\r\n"])
    expect([link.ask(*command) for command in counting(FAR)], done)
    for declined, error in (["SADD", NEAR, 1], b"--1 EXECA"), (["MSET", NEAR, 1, b"{%s}" % NEAR, 2], b"--1 CROSS"):
        expect([link.ask(*command)[:9] for command in (["MULTI"], declined, ["EXEC"], ["DISCARD"])], [OK, QUEUED, error, OK])
    watcher = Link(FIRST)
    expect(watcher.ask("WATCH", NEAR), OK)
    subprocess.run([sys.argv[1], "migrate", str(key_slot(NEAR) // 256), "n2"], check=True)
    SLOTS[key_slot(NEAR)] = "127.0.0.2:7379"
    wait_for_redirection(FIRST, NEAR)
    expect(watcher.ask_all(counting(NEAR)), done)
    expect(link.ask_all(counting(NEAR)), done)
    expect(link.ask_all([["SET", NEAR, 5], ["GET", FAR], *counting(NEAR)])[:4], [moved(NEAR), moved(FAR), OK, moved(NEAR)])
    expect([watcher.ask("WATCH", NEAR), LINKS[node_of(NEAR)].ask("SET", NEAR, 7)], [OK, OK])
    expect(watcher.ask_all(counting(NEAR))[-1], b"*-1\r\n")
    assert b"EXECABORT" in watcher.ask_all([["WATCH", NEAR, FAR], *counting(NEAR)])[-1]


def circles():
    began = time.monotonic()
    while (reply := LINKS[FIRST].ask("INCR", FAR)) == moved(FAR) and time.monotonic() < began + 30:
        time.sleep(0.02)
    expect(reply, b":1\r\n")
    assert time.monotonic() > began + 4
    expect([LINKS[FIRST].number("EXISTS", key) for key in KEYS], [key == FAR for key in KEYS])
    expect(Link(FIRST).ask("GET", FAR), moved(FAR))


def stop():
    os.kill(int(os.environ["VICTIM"]), signal.SIGTERM)
    rounds = 0
    while rounds < 10:
        rounds += all(reply.startswith(b"-MOVED") for reply in LINKS[FIRST].ask_all([["GET", key] for key in KEYS]))
        time.sleep(0.1)
    assert FIRST not in read_slots(FIRST)


for check in sys.argv[2:]:
    globals()[check]()
