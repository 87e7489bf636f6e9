# SPDX-License-Identifier: BSD-3-Clause
"""The clients of test_slots.sh. Usage: slot_items.py FUNCTION [ARGUMENT...]"""
import binascii
import http.client
import itertools
import os
import random
import socket
import sys
import time

from resp_link import Link

KEYS = [b"", b"\xff", b"\xff\x03x", b"{}", b"a{}{b}", b"{\0\xfe}", b"k" * 250, b"k" * 400, b"{t}" + b"k" * 400, b"k" * 400 + b"{t}",
        *[b"key:%d" % n for n in range(150)], *[b"{user:%d}:cart" % n for n in range(50)]]


def bulk(value):
    return b"$%d\r\n%s\r\n" % (len(value), value)


def items():
    """Yields a write, the read that checks it, and that read's reply."""
    for database in 0, 1, 15:
        yield ("SELECT", database), ("SELECT", database), b"+OK\r\n"
        for at, key in enumerate(KEYS):
            value = random.Random(at + database).randbytes({2: 20_000, 7: 100_000, 9: 50_000, 200: 1_000_000}.get(at, 100))
            yield ("SET", key, value), ("GET", key), bulk(value)
            yield ("HSET", key + b"#", "f", value[:5000]), ("HGET", key + b"#", "f"), bulk(value[:5000])
        yield ("PING",), ("DBSIZE",), b":%d\r\n" % (2 * len(KEYS))


def store(host):
    replies = Link(f"{host}:6379").ask_all([write for write, _, _ in items()])
    assert set(replies) == {b"+OK\r\n", b":1\r\n", b"+PONG\r\n"}, set(replies)


def check(host):
    link = Link(f"{host}:6379")
    for _, read, expected in items():
        assert (reply := link.ask(*read)) == expected, (read, reply[:100])


def doors():
    """What libgodwit stores is at the owner of its slot, and all other ports find it."""
    import godwit
    client, web = godwit.Client("127.0.0.1", timeout=20), http.client.HTTPConnection("127.0.0.2", 7780)
    plain, owners = Link("127.0.0.2:6379"), [Link(f"127.0.0.{n}:7379") for n in (1, 2, 3)]
    memcached = socket.create_connection(("127.0.0.3", 11211), 60).makefile("rwb")
    for at, size in enumerate([100] * 40 + [5000, 40_000, 1_000_000] * 2):
        key, value = f"a{{{at}}}b" if at % 2 else str(at), random.randbytes(size)
        client.set(key, value)
        assert plain.ask("GET", key) == bulk(value)
        replies = [owner.ask("GET", key) for owner in owners]
        moved = b"-MOVED %d " % (binascii.crc_hqx(b"%d" % at, 0) % 16384)
        assert bulk(value) in replies and all(reply == bulk(value) or reply.startswith(moved) for reply in replies)
        memcached.write(b"get %s\r\nset %s 0 0 %d\r\n%s\r\n" % (key.encode(), key.encode(), size, value[::-1]))
        memcached.flush()
        assert memcached.readline().startswith(b"VALUE") and memcached.read(size + 15) == value + b"\r\nEND\r\nSTORED\r\n"
        path = "/v1/items/" + key.replace("{", "%7B").replace("}", "%7D")
        web.request("GET", path)
        assert web.getresponse().read() == value[::-1]
        web.request("PUT", path, value[1:], {"Content-Type": "application/octet-stream"})
        web.getresponse().read()
        assert client.get(key) == value[1:]

    def flush_by_http():
        web.request("POST", "/v1/flush", "{}", {"Content-Type": "application/json"})
        web.getresponse().read()

    def flush_by_memcached():
        memcached.write(b"flush_all\r\n")
        memcached.flush()
        memcached.readline()

    many = {f"many:{n}": b"x" for n in range(2000)}
    for flush in client.remove_all, flush_by_http, flush_by_memcached, lambda: plain.ask("FLUSHDB"), lambda: plain.ask("FLUSHALL"):
        client.set_many(many)
        assert client.get_many(many) == many
        assert plain.ask("KEYS", "many:*").startswith(b"*2000\r\n")
        flush()
        assert client.get_many(many) == {}, flush


def fill(pattern, count, size, *options):
    link = Link("127.0.0.1:6379")
    for first in range(0, int(count), 20):
        replies = link.ask_all([("SET", os.fsencode(pattern % n), bytes(int(size)), *options) for n in range(first, first + 20)])
        assert set(replies) == {b"+OK\r\n"}, set(replies)


def read(address, pattern, slot_end=16384):
    """Reads some thousand keys a second for ever. Each key is read too seldom to be hot."""
    link = Link(address)
    if (reply := link.ask("GET", pattern % 0)).startswith(b"-MOVED"):
        link = Link(reply.split()[2].decode())
    keys = itertools.cycle(pattern % n for n in range(20_000) if binascii.crc_hqx((pattern % n).encode(), 0) % 16384 < int(slot_end))
    while True:
        link.ask_all([("GET", next(keys)) for _ in range(200)])
        time.sleep(0.02)


globals()[sys.argv[1]](*sys.argv[2:])
