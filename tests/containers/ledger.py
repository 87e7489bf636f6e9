# SPDX-License-Identifier: BSD-3-Clause
"""Writes at a steady, low rate through several doors, and checks every write that was acknowledged.

    ledger.py PREFIX COUNT_FILE DOOR...

A DOOR is redis=ADDRESSES, memcached=ADDRESSES, godwit=ADDRESSES, or cluster=ADDRESSES for redis-py's cluster client.
After a failure, a TCP door connects to the next of its addresses.
With LOGIN_SECRET, the doors use TLS with LOGIN_CA_FILE and log in as LOGIN_USER; libgodwit does that at LOGIN_ADMIN.

A key is read before it is overwritten or deleted, so no write hides the loss of an earlier one. A write that fails may have been executed
or not: both values are right from then on, and the key is not written again. COUNT_FILE has each door's number of acknowledged writes.
On SIGTERM all keys are read once more. There is a line for each door then, and a last one for all:

    all: N acknowledged, N failed, N lost, N wrong, N unread, N ms without a write

Lost keys are absent, wrong ones have another value, and unread ones got no answer at the end. With any of these the exit code is 1.
"""
import collections
import itertools
import logging
import os
import pathlib
import random
import signal
import ssl
import sys
import threading
import time

import godwit
import pymemcache
import redis

PAUSE_S = 0.02
TIMEOUT_S = 8  # a node waits up to 6 s for a failover
LAST_READS_S = 60
TOLD_MAX = 10
ERRORS = (OSError, godwit.GodwitError, redis.RedisError, redis.exceptions.RedisClusterException, pymemcache.MemcacheError)
USER, SECRET, CA_FILE, ADMIN = (os.environ.get(f"LOGIN_{name}") for name in ("USER", "SECRET", "CA_FILE", "ADMIN"))


def connect_redis(address, kind=redis.Redis):
    host, port = address.rsplit(":", 1)
    return kind(host, int(port), socket_timeout=TIMEOUT_S, socket_connect_timeout=2, username=USER, password=SECRET,
                ssl=bool(SECRET), ssl_ca_certs=CA_FILE, ssl_check_hostname=True)


def connect_cluster(address):
    return connect_redis(address, redis.RedisCluster)


def connect_memcached(address):
    context = ssl.create_default_context(cafile=CA_FILE) if SECRET else None
    client = pymemcache.Client(address, timeout=TIMEOUT_S, connect_timeout=2, default_noreply=False, no_delay=True, tls_context=context)
    if SECRET:
        client.set("login", f"{USER} {SECRET}")
    return client


def connect_godwit(addresses):
    return godwit.Client(addresses, timeout=TIMEOUT_S, login=godwit.Login(ADMIN, ca_file=CA_FILE, secret=SECRET) if SECRET else None)


class Door(threading.Thread):
    def __init__(self, prefix, text, stopping):
        super().__init__(daemon=True)
        self.kind, addresses = text.split("=")
        self.connect = {"redis": connect_redis, "cluster": connect_cluster, "memcached": connect_memcached,
                        "godwit": connect_godwit}[self.kind]
        self.addresses = itertools.cycle([addresses] if self.kind == "godwit" else addresses.split(","))
        self.prefix = f"{prefix}:{self.kind}"
        self.stopping = stopping
        self.client = None
        self.keys = []
        self.possible = {}  # the values that each key may have; None stands for its absence
        self.counts = collections.Counter()
        self.last_write = None
        self.longest_s = 0
        self.has_finished = False

    def count(self, what, text):
        self.counts[what] += 1
        if self.counts[what] <= TOLD_MAX:
            print(f"{time.strftime('%T')} {self.kind}: {what}: {text}", flush=True)

    def call(self, method, *arguments):
        """Whether the request was answered, and the answer."""
        try:
            self.client = self.client or self.connect(next(self.addresses))
            return True, getattr(self.client, method)(*arguments)
        except ERRORS as error:
            self.count("failed", f"{method} {arguments[0]}: {error!r}")
            # libgodwit's handle has to find the nodes again by itself.
            if self.client and self.kind != "godwit":
                self.client.close()
                self.client = None
            time.sleep(0.1)
            return False, None

    def check(self, key):
        """Whether the key could be read."""
        is_answered, value = self.call("get", key)
        if is_answered and value not in self.possible[key]:
            self.count("lost" if value is None else "wrong", f"{key} has {value!r:.30}, not {self.possible[key]!r:.30}")
            self.possible[key].add(value)  # it counts once, and a cache may have the item again after a miss
        return is_answered

    def write(self, key, value):
        is_answered, answer = self.call("delete", key) if value is None else self.call("set", key, value)
        if not is_answered or (value is not None and answer is False):
            self.possible[key].add(value)
            return
        now = time.monotonic()
        self.longest_s = max(self.longest_s, now - (self.last_write or now))
        self.last_write = now
        self.possible[key] = {value}
        self.counts["acknowledged"] += 1

    def step(self, number):
        value = b"%d " % number * random.randint(1, 100)
        if not self.keys or random.random() < 0.5:
            key = f"{self.prefix}:{number}"
            self.keys.append(key)
            self.possible[key] = {None}
            self.write(key, value)
            return
        key = random.choice(self.keys)
        if self.check(key) and len(self.possible[key]) == 1:
            self.write(key, None if random.random() < 0.2 else value)

    def run(self):
        for number in itertools.count():
            if self.stopping.wait(PAUSE_S):
                break
            self.step(number)
        deadline = time.monotonic() + LAST_READS_S
        for key in self.keys:
            while time.monotonic() < deadline:
                if self.check(key):
                    break
            else:
                self.count("unread", key)
        self.has_finished = True


def report(name, doors):
    counts = sum((door.counts for door in doors), collections.Counter())
    numbers = ", ".join(f"{counts[what]} {what}" for what in ("acknowledged", "failed", "lost", "wrong", "unread"))
    print(f"{name}: {numbers}, {max(door.longest_s for door in doors) * 1000:.0f} ms without a write")
    return counts["lost"] + counts["wrong"] + counts["unread"]


def main():
    prefix, count_file, *texts = sys.argv[1:]
    logging.getLogger("redis.cluster").disabled = True  # It logs a traceback for each redirection.
    stopping = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stopping.set())
    doors = [Door(prefix, text, stopping) for text in texts]
    for door in doors:
        door.start()
    while not stopping.is_set() and all(door.is_alive() for door in doors):
        draft = pathlib.Path(f"{count_file}.new")
        draft.write_text(" ".join(str(door.counts["acknowledged"]) for door in doors) + "\n")
        draft.replace(count_file)
        time.sleep(0.2)
    stopping.set()
    for door in doors:
        door.join()
        if not door.has_finished:
            sys.exit(f"the door {door.kind} has crashed")
        report(door.kind, [door])
    return 1 if report("all", doors) else 0


if __name__ == "__main__":
    sys.exit(main())
