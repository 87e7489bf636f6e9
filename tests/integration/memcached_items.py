#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""memcached_items.py store|check|fill MEGABYTES: items for tests of copies, through the memcached port of this host.

store  leaves items of every kind behind, and some that were flushed, deleted, or expire in a second
check  expects exactly what `store` has left, once that second is over
fill   offers so much in values of several sizes, and prints how many were stored and how many refused
"""
import random
import socket
import sys

COUNT = 200
LARGE_COUNT = 12
BATCH = 100
SIZES = 700, 1200, 30_000, 30_000


class Client:
    def __init__(self):
        self.connection = socket.create_connection(("127.0.0.1", 11211), timeout=30)
        self.answers = self.connection.makefile("rb")

    def expect(self, command, wanted):
        self.connection.sendall(command)
        answer = self.answers.readline()
        if wanted.startswith(answer):
            answer += self.answers.read(len(wanted) - len(answer))
        if answer != wanted:
            sys.exit(f"{command[:40]!r}: expected {wanted[:60]!r}, got {answer[:60]!r}")

    def store(self, *item, **attributes):
        self.expect(storing(*item, **attributes), b"STORED\r\n")

    def expect_item(self, key, value, flags=0):
        self.expect(b"get %s\r\n" % key, b"VALUE %s %d %d\r\n%s\r\nEND\r\n" % (key, flags, len(value), value))


def storing(key, value, flags=0, seconds=0, verb=b"set"):
    return b"%s %s %d %d %d\r\n%s\r\n" % (verb, key, flags, seconds, len(value), value)


def large(number):
    return random.Random(number).randbytes(2000 + number * 90_000)


def store(client):
    for n in range(COUNT):
        client.store(b"flushed-%d" % n, b"x")
    client.expect(b"flush_all\r\n", b"OK\r\n")
    for n in range(COUNT):
        client.store(b"expired-%d" % n, b"x", seconds=1)
        client.store(b"touched-%d" % n, b"x")
        client.expect(b"touch touched-%d 1\r\n" % n, b"TOUCHED\r\n")
        client.store(b"deleted-%d" % n, b"x")
        client.expect(b"delete deleted-%d\r\n" % n, b"DELETED\r\n")
        client.store(b"kept-%d" % n, b"%d" % n, flags=4_000_000_000 + n, seconds=3600)
        client.store(b"kept-%d" % n, b"+", verb=b"append")
    for n in range(LARGE_COUNT):
        client.store(b"large-%d" % n, large(LARGE_COUNT - 1 - n))
        client.store(b"large-%d" % n, large(n), flags=n)


def check(client):
    for n in range(COUNT):
        client.expect(b"get flushed-%d expired-%d touched-%d deleted-%d\r\n" % (n, n, n, n), b"END\r\n")
        client.expect_item(b"kept-%d" % n, b"%d+" % n, 4_000_000_000 + n)
    for n in range(LARGE_COUNT):
        client.expect_item(b"large-%d" % n, large(n), n)


def fill(client, megabytes):
    stored = offered = size = 0
    while size < int(megabytes) << 20:
        commands = b"".join(storing(b"fill-%d" % n, bytes(SIZES[n % len(SIZES)])) for n in range(offered, offered + BATCH))
        client.connection.sendall(commands)
        answers = [client.answers.readline() for _ in range(BATCH)]
        if wrong := [answer for answer in answers if answer != b"STORED\r\n" and b"out of memory" not in answer]:
            sys.exit(f"a set is answered {wrong[0]!r}")
        stored += answers.count(b"STORED\r\n")
        offered += BATCH
        size += len(commands)
    print(stored, offered - stored)


if __name__ == "__main__":
    {"store": store, "check": check, "fill": fill}[sys.argv[1]](Client(), *sys.argv[2:])
