# SPDX-License-Identifier: BSD-3-Clause
"""ageing.py MIB store|cache|busy: ages the node at 127.0.0.1:6379, whose items have about so much memory, and judges it."""
import random
import re
import sys
import time

from resp_link import Link, encode

ADDRESS = "127.0.0.1:6379"
MEMORY = int(sys.argv[1]) << 20
BLOCK = 500
# Each season has a prefix, which may be a hash tag, a size of values, and a TTL in ms or none.
SEASONS = [("a", 8, 0), ("{b}", 3000, 3000), ("{c}", 8, 0), ("d", 100_000, 0), ("e", 40, 5000), ("f", 8, 0)]
link = Link(ADDRESS)


def for_blocks(name, prefix, count, *words, first=0):
    """Returns a function that sends the command for all keys of a block, and returns the replies' lines."""
    commands = b"".join(encode((name, f"{prefix}@@@@@@{key:03}", *words)) for key in range(first, count))

    def send(block):
        link.socket.sendall(commands.replace(b"@@@@@@", b"%06d" % block))
        return [link.replies.readline() for _ in range(first, count)]
    return send


def live_season(prefix, size, ttl_ms, deletes=True):
    """Stores up to the memory's size, and returns how many keys fitted. One small key of each block is never deleted."""
    count = min(BLOCK, 1_000_000 // size)
    store = for_blocks("SET", prefix, count, b"v" * size, *(("PX", ttl_ms) if ttl_ms else ()))
    blocks = stored = 0
    while stored == blocks * count and stored * (size + 32) < MEMORY:
        stored += store(blocks).count(b"+OK\r\n")
        blocks += 1
    if deletes and not ttl_ms:
        delete = for_blocks("DEL", prefix, count, first=int(size < 100))
        for block in range(blocks - 1):
            assert set(delete(block)) == {b":1\r\n"}, f"a key of {prefix} is missing"
        delete(blocks - 1)
    return stored


def count_items():
    """Unlike DBSIZE, this includes the expired items that the node has not freed."""
    return sum(map(int, re.findall(rb"keys=(\d+)", link.ask("INFO", "keyspace"))))


def store():
    new = live_season("new", 1000, 0)
    for prefix, size, ttl_ms in SEASONS:
        before = count_items()
        stored = live_season(prefix, size, ttl_ms)
        assert stored * (size + 100) > MEMORY / 2, f"only {stored} keys of {prefix} have fitted"
        deadline = time.monotonic() + 30
        while ttl_ms and count_items() > before:
            assert time.monotonic() < deadline, "expired items stay"
            time.sleep(0.1)
    old = live_season("old", 1000, 0)
    print(f"# the old store holds {old} items, and the new one held {new}")
    assert old >= 0.95 * new


def measure_hits(prefix):
    """Reads by about Zipf 0.8 from four times the keys that fit, and stores what is missing. Returns the last hits in percent."""
    size, draw, hits = 4000, random.Random(1), []
    for _ in range(16 * MEMORY // size // BLOCK):
        keys = [f"{prefix}{int(draw.random() ** 5 * 4 * MEMORY / size)}" for _ in range(BLOCK)]
        missing = [key for key, reply in zip(keys, link.ask_all([("GET", key) for key in keys])) if reply == b"$-1\r\n"]
        assert set(link.ask_all([("SET", key, b"v" * size) for key in missing])) <= {b"+OK\r\n"}
        hits.append(100 - 100 * len(missing) / BLOCK)
    last = hits[len(hits) * 3 // 4:]
    return sum(last) / len(last)


def cache():
    new = measure_hits("new")
    for season in SEASONS:
        assert live_season(*season, deletes=False) * (season[1] + 32) >= MEMORY, "the cache has refused a write"
    old = measure_hits("old")
    print(f"# the old cache hits {old:.1f} %, and the new one hit {new:.1f} %")
    assert old >= new - 2


def busy():
    """Deep pipelines leave the worker no idle turn. In 24 s they store twice its memory, in items that live for 0.1 s."""
    lasting = for_blocks("SET", "lasting", BLOCK, b"v")
    for block in range(MEMORY // 160 // BLOCK):
        lasting(block)
    reads = b"".join(encode(("EXISTS", f"lasting000000{key:03}")) for key in range(BLOCK)) * 2
    clients, began, writes = {Link(ADDRESS): 0 for _ in range(64)}, time.monotonic(), 0
    while writes * 4000 < 2 * MEMORY:
        for client, awaited in clients.items():
            due = min(int((time.monotonic() - began) * MEMORY / 12 / 4000) - writes, 20)
            client.socket.sendall(reads + b"".join(encode(("SET", writes + n, b"v" * 4000, "PX", 100)) for n in range(due)))
            assert b"-" not in client.replies.read(awaited), f"a write was refused after {writes}"
            clients[client] = 2 * BLOCK * len(b":1\r\n") + due * len(b"+OK\r\n")
            writes += due


{"store": store, "cache": cache, "busy": busy}[sys.argv[2]]()
