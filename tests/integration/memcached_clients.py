#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Programs as people have them, on Debian's client libraries: what they store comes back, whatever happens to the nodes meanwhile.

    memcached_clients.py pymemcache|pylibmc|pylibmc_binary|bmemcached|django|large SECONDS HOST:PORT...

Each process has one of the nodes. Exits 0 when no command failed and nothing was lost.
"""
import functools
import multiprocessing
import os
import sys
import time
import typing

import pylibmc
import pymemcache


def expect(what: str, value: typing.Any, expected: typing.Any) -> None:
    if value != expected:
        raise AssertionError(f"{what}: {value!r} instead of {expected!r}")


def use_pymemcache(address: str, number: int, until: float) -> int:
    host, port = address.split(":")
    client = pymemcache.Client((host, int(port)), timeout=10, no_delay=True)
    rounds = 0
    client.set(f"p{number}:count", 0)
    while time.monotonic() < until:
        rounds += 1
        keys = {f"p{number}:{rounds % 50}:{i}": b"value %d of %d" % (i, rounds) for i in range(20)}
        expect("set_many", client.set_many(keys), [])  # without replies: the next command must see them
        expect("get_many", client.get_many(list(keys)), keys)
        key = next(iter(keys))
        value, cas = client.gets(key)
        expect("cas", client.cas(key, value + b"!", cas), True)
        expect("cas with an old version", client.cas(key, b"?", cas), False)
        expect("append", client.append(key, b"?", noreply=False), True)
        expect("get", client.get(key), value + b"!?")
        expect("add", client.add(key, b"x", noreply=False), False)
        expect("delete", client.delete(key, noreply=False), True)
        expect("get after delete", client.get(key), None)
        expect("incr", client.incr(f"p{number}:count", 1), rounds)
        expect("touch", client.touch(f"p{number}:count", 1000, noreply=False), True)
    expect("count", int(client.get(f"p{number}:count")), rounds)
    return rounds


def use_pylibmc(address: str, number: int, until: float, binary: bool = False) -> int:
    client = pylibmc.Client([address], binary=binary, behaviors={"tcp_nodelay": True, "cas": True, "receive_timeout": 10_000_000})
    rounds = 0
    client.set(f"l{number}:count", 0)
    while time.monotonic() < until:
        rounds += 1
        # flags tell the type of each
        things = {f"l{number}:text": "text", f"l{number}:number": rounds, f"l{number}:list": [rounds, None, "x" * 100]}
        expect("set_multi", client.set_multi(things), [])
        expect("get_multi", client.get_multi(list(things)), things)
        value, cas = client.gets(f"l{number}:number")
        expect("gets", value, rounds)
        expect("cas", client.cas(f"l{number}:number", -1, cas), True)
        expect("incr", client.incr(f"l{number}:count"), rounds)
        expect("delete_multi", client.delete_multi(list(things)), True)
        expect("get", client.get(f"l{number}:text"), None)
    expect("count", client.get(f"l{number}:count"), rounds)
    return rounds


def use_bmemcached(address: str, number: int, until: float) -> int:
    import bmemcached

    client = bmemcached.Client([address], socket_timeout=20)
    rounds = 0
    client.delete(f"m{number}:count")
    while time.monotonic() < until:
        rounds += 1
        key = f"m{number}:text"
        things = {key: "text", f"m{number}:list": [rounds, None], f"m{number}:large": os.urandom(200000)}
        expect("set_multi", client.set_multi(things), [])
        expect("get_multi", client.get_multi([*things, "missing"]) == things, True)
        value, cas = client.gets(key)
        expect("cas", client.cas(key, value + "!", cas), True)
        expect("cas with an old version", client.cas(key, "?", cas), False)
        expect("add", client.add(key, "x"), False)
        expect("get", client.get(key), "text!")
        expect("incr with a first value", client.incr(f"m{number}:count", 1, default=1), rounds)
        expect("delete_multi", client.delete_multi(list(things)), True)
        expect("replace", client.replace(key, "x"), False)
    expect("stats", "curr_items" in client.stats()[address], True)
    return rounds


# As a site uses it, once on pymemcache and once on pylibmc.
def use_django(address: str, number: int, until: float) -> int:
    from django.conf import settings
    from django.core.cache import caches

    backends = {"pymemcache": "PyMemcacheCache", "pylibmc": "PyLibMCCache"}
    settings.configure(CACHES={name: {"BACKEND": f"django.core.cache.backends.memcached.{backend}", "LOCATION": address,
                                      "KEY_PREFIX": f"{name}{number}"} for name, backend in backends.items()})
    rounds = 0
    while time.monotonic() < until:
        rounds += 1
        for name in backends:
            cache = caches[name]
            things = {"user": {"id": rounds, "name": "Zoë"}, "page": "<p>" * 300, "count": rounds, "none": None}
            expect("set_many", cache.set_many(things, timeout=3600), [])
            expect("get_many", cache.get_many([*things, "missing"]), things)
            cache.set("for_two_months", rounds, timeout=60 * 86400)  # becomes a date
            expect("get of what expires at a date", cache.get("for_two_months"), rounds)
            cache.set("for_no_time", rounds, timeout=0)
            expect("get of what expired", cache.get("for_no_time", "gone"), "gone")
            expect("incr", cache.incr("count", 2), rounds + 2)
            expect("decr", cache.decr("count"), rounds + 1)
            expect("add", cache.add("count", 0), False)
            expect("touch", cache.touch("page", 10), True)
            expect("get_or_set", cache.get_or_set("page", "another"), things["page"])
            expect("delete", cache.delete("page"), True)
            expect("get_or_set after delete", cache.get_or_set("page", lambda: "another"), "another")
            cache.delete_many(things)
            expect("get_many after delete_many", cache.get_many(things), {})
    return rounds


# Values of 1 MB beside small ones. All processes overwrite one key that all of them read.
def use_large(address: str, number: int, until: float) -> int:
    host, port = address.split(":")
    client = pymemcache.Client((host, int(port)), timeout=20, no_delay=True)
    rounds = 0
    while time.monotonic() < until or rounds < 2:
        rounds += 1
        values = {f"b{number}:{i}": os.urandom(size) for i, size in enumerate((1 << 20, 10, 1 << 20, 1400, 50000))}
        for key, value in values.items():
            expect("set", client.set(key, value, noreply=False), True)
        expect("get_many", client.get_many([*values, "none"]) == values, True)
        key = f"b{number}:0"
        value, cas = client.gets(key)
        expect("gets", value == values[key], True)
        expect("cas", client.cas(key, value[1:], cas), True)
        expect("cas with an old version", client.cas(key, value, cas), False)
        expect("add", client.add(key, value, noreply=False), False)
        expect("replace", client.replace(key, value[2:], noreply=False), True)
        expect("get", client.get(key) == value[2:], True)
        expect("set of all", client.set("b:all", bytes([number]) * (1000000 + number), noreply=False), True)
        value = client.get("b:all")
        expect("get of all", (set(value), len(value)), ({value[0]}, 1000000 + value[0]))
        expect("delete", client.delete(key, noreply=False), True)
        expect("get after delete", client.get(key), None)
        client.add("b:log", b"." * 20000, noreply=False)
        for _ in range(5):
            expect("append of all", client.append("b:log", b"%d" % number, noreply=False), True)
    expect("own appends", client.get("b:log").count(b"%d" % number), 5 * rounds)
    return rounds


def run(use: typing.Callable[[str, int, float], int], address: str, number: int, until: float) -> None:
    try:
        print(f"{address}: {use(address, number, until)} rounds")
    except Exception as error:  # whatever a user of the library would see
        sys.exit(f"{address}: {type(error).__name__}: {error}")


def main() -> int:
    uses: dict[str, typing.Callable[[str, int, float], int]] = {
        "pymemcache": use_pymemcache, "pylibmc": use_pylibmc, "pylibmc_binary": functools.partial(use_pylibmc, binary=True),
        "bmemcached": use_bmemcached, "django": use_django, "large": use_large}
    use = uses[sys.argv[1]]
    until = time.monotonic() + float(sys.argv[2])
    # not threads: pylibmc mixes up what they get by gets()
    clients = [multiprocessing.Process(target=run, args=(use, *client, until)) for client in zip(sys.argv[3:], range(100))]
    for client in clients:
        client.start()
    for client in clients:
        client.join()
    return 1 if any(client.exitcode for client in clients) else 0


if __name__ == "__main__":
    sys.exit(main())
