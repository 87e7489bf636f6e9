#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Calls per second of one thread of Python: the package godwit beside pymemcache with memcached, both on loopback.

    tests/bench/bench_python.py [SECONDS]     needs build/, memcached and python3-pymemcache; SECONDS for each row, 1 by default

Starts a node and a memcached with one thread each, and ends them. Keys have 16 bytes, values 32.
"""
import asyncio
import os
import pathlib
import statistics
import subprocess
import sys
import time

TOP = pathlib.Path(__file__).resolve().parent.parent.parent
os.environ.setdefault("GODWIT_LIBRARY", str(TOP / "build/libgodwit.so"))
sys.path.insert(0, str(TOP / "dataplane/client/python"))

import godwit  # noqa: E402
import pymemcache  # noqa: E402

ADDRESS = "127.0.0.77"
KEYS = [f"key:{number:012}" for number in range(10000)]
VALUE = bytes(32)
NODE = [str(TOP / "build/godwitd"), "--set", "data.port.kind=socket", "--set", f"data.address={ADDRESS}/8", "--set", "data.workers=1",
        "--set", "storage.memory=64M", "--set", "storage.snapshot=none", "--set", f"admin.listen={ADDRESS}:7780"]
MEMCACHED = ["memcached", "-l", ADDRESS, "-p", "11277", "-U", "0", "-t", "1", "-u", "nobody"]


def rate(call, seconds, calls=1):
    """Calls per second, where call() makes several: the median of short rounds, so that other programs disturb little."""
    rates, end = [], time.perf_counter() + seconds
    while (start := time.perf_counter()) < end:
        for _ in range(20):
            call()
        rates.append(20 * calls / (time.perf_counter() - start))
    return statistics.median(rates)


def waited_for(connect):
    """A client, as soon as its server answers."""
    end = time.monotonic() + 20
    while True:
        try:
            return connect()
        except OSError:
            if time.monotonic() > end:
                raise
            time.sleep(0.1)


def connect_to_memcached():
    client = pymemcache.Client((ADDRESS, 11277), no_delay=True, default_noreply=False)
    client.version()
    return client


def gather_rate(seconds):
    """Calls per second of the client for asyncio."""
    loop = asyncio.new_event_loop()
    client = godwit.AsyncClient(ADDRESS)

    async def gather():
        await asyncio.gather(*[client.get(key) for key in KEYS[:100]])

    figure = rate(lambda: loop.run_until_complete(gather()), seconds, 100)
    client.close()
    loop.close()
    return figure


def async_cost(blocking, seconds):
    """The CPU time of get_many of 100 keys with asyncio, divided by that of the blocking call: the median of rounds that take turns."""
    async def measure():
        ratios, end = [], time.perf_counter() + seconds
        async with godwit.AsyncClient(ADDRESS) as client:
            while time.perf_counter() < end:
                start = time.process_time()
                for _ in range(20):
                    blocking.get_many(keys)
                middle = time.process_time()
                for _ in range(20):
                    await client.get_many(keys)
                ratios.append((time.process_time() - middle) / (middle - start))
        return statistics.median(ratios)

    keys = KEYS[:100]
    return asyncio.run(measure())


def main():
    seconds = float(sys.argv[1]) if sys.argv[1:] else 1
    servers = [subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) for command in (NODE, MEMCACHED)]
    try:
        clients = waited_for(lambda: godwit.Client(ADDRESS)), waited_for(connect_to_memcached)
        for client in clients:
            client.set_many({key: VALUE for key in KEYS})
        print(f"{'calls per second':24}{'godwit':>10}{'pymemcache':>12}")
        rows = [("get", 1, lambda client: client.get(KEYS[7])), ("set", 1, lambda client: client.set(KEYS[7], VALUE))]
        for count in (10, 100, 1000):
            keys = KEYS[:count]
            items = {key: VALUE for key in keys}
            rows.append((f"get_many of {count}", count, lambda client, keys=keys: client.get_many(keys)))
            rows.append((f"set_many of {count}", count, lambda client, items=items: client.set_many(items)))
        for name, calls, call in rows:
            figures = [rate(lambda client=client, call=call: call(client), seconds, calls) for client in clients]
            print(f"{name:24}{figures[0]:10,.0f}{figures[1]:12,.0f}", flush=True)
        print(f"{'asyncio.gather of 100':24}{gather_rate(seconds):10,.0f}")
        print(f"CPU time of get_many of 100, asyncio / blocking: {async_cost(clients[0], seconds):.2f}")
    finally:
        for server in servers:
            server.terminate()
            server.wait()


if __name__ == "__main__":
    main()
