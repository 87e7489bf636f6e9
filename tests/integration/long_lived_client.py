# SPDX-License-Identifier: BSD-3-Clause
"""The Python clients of test_long_lived_client.sh: long_lived_client.py FOLDER. They are given only the first node.

All of them count numbers up, and check each outcome against what their number can be. Each line of the input is an order, which is
answered with "done ORDER" when all clients have made progress after it.
"""
import asyncio
import collections
import concurrent.futures
import os
import pathlib
import sys
import threading
import time
import traceback

import godwit

FILES = pathlib.Path(sys.argv[1])
FIRST = "10.77.0.1"
THREADS = 8
SHORT_LIFETIME_S = int(os.environ.get("SHORT_LIFETIME_S", 6))


def login(lifetime):
    return godwit.Login(ca_file=FILES / "ca.pem", secret_file=os.environ["LOGIN_SECRET_FILE"], lifetime=lifetime)


def give_up(*_):
    traceback.print_exc()
    print("failed", flush=True)
    os._exit(1)


class Steady:
    """Threads that share a client. No call may fail, and each is executed once."""

    def __init__(self, name, lifetime):
        self.name, self.turns = name, 0
        self.client = godwit.Client(FIRST, timeout=20, connect_timeout=20, login=login(lifetime))
        self.numbers = collections.Counter()

    def count(self, part):
        key = f"{self.name}:{part}"
        self.numbers[key] += 1
        assert self.client.increment(key, initial=1) == self.numbers[key], key

    def crowd(self, threads):
        """New threads call at the same time. Most of their handles are idle until the next crowd."""
        with concurrent.futures.ThreadPoolExecutor(threads) as pool:
            list(pool.map(self.count, range(1, 4 * threads)))

    def run(self):
        while True:
            self.count(0)
            self.turns += 1
            time.sleep(0.02)

    def fork(self):
        child = os.fork()
        if child == 0:
            try:
                self.count(f"child {os.getpid()}")
                self.client.close()
            except BaseException:
                give_up()
            os._exit(0)
        assert os.waitpid(child, 0)[1] == 0


class Tasks:
    """Tasks that share an AsyncClient, with the same demands."""

    def __init__(self, name, lifetime):
        self.name, self.lifetime, self.turns = name, lifetime, 0

    async def count(self):
        client = godwit.AsyncClient(FIRST, timeout=20, login=login(self.lifetime))
        await client.ping()  # This opens a second handle, which then stays idle.
        keys = [f"task:{self.name}:{number}" for number in range(20)]
        while True:
            numbers = await asyncio.gather(*[client.increment(key, initial=1) for key in keys])
            self.turns += 1
            assert numbers == [self.turns] * len(keys), numbers
            assert await client.get_many(keys) == dict.fromkeys(keys, str(self.turns).encode())
            await asyncio.sleep(0.1)

    def run(self):
        asyncio.run(self.count())


async def flood(reader):
    """Offers more than the link carries, until many calls have failed, and closes the client in the middle. Each call has its own key."""
    client, calls = godwit.AsyncClient(FIRST, timeout=2, login=login(6)), {}
    failed = 0

    def note(call):
        nonlocal failed
        failed += call.exception() is not None

    while failed < 2000:
        assert len(calls) < 200000, "there is no overload"
        for _ in range(5000):  # A burst overloads the link however slowly this program runs.
            key = f"flood:{len(calls):0240}"
            calls[key] = client.increment(key, initial=1)
            calls[key].add_done_callback(note)
        await asyncio.sleep(1)
    client.close()
    outcomes = dict(zip(calls, await asyncio.gather(*calls.values(), return_exceptions=True)))
    print("flooded", flush=True)
    sys.stdin.readline()
    stored = reader.get_many(outcomes)
    allowed = {int: [b"1"], godwit.UnavailableError: [None], godwit.OutcomeUnknownError: [None, b"1"]}
    for key, outcome in outcomes.items():
        assert stored.get(key) in allowed[type(outcome)], (key, outcome, stored.get(key))
    kinds = collections.Counter(type(outcome).__name__ for outcome in outcomes.values())
    print("#", dict(kinds), flush=True)
    assert kinds["int"] and kinds["UnavailableError"]


def main():
    threading.excepthook = give_up
    # The second client renews its ticket only when something happens to the cluster.
    steady = [Steady("short", SHORT_LIFETIME_S), Steady("long", 3600)]
    loads = [*steady, Tasks("short", SHORT_LIFETIME_S), Tasks("long", 3600)]
    for load in loads:
        threading.Thread(target=load.run, daemon=True).start()
    threads = THREADS
    while order := sys.stdin.readline().strip():
        if order == "flood":
            asyncio.run(flood(steady[0].client))
        for load in steady if order.startswith("crowd") else []:
            load.crowd(threads)
            load.fork()
            threads += THREADS
        for load in loads:
            enough = load.turns + 10
            while load.turns < enough:
                time.sleep(0.05)
        print("done", order, flush=True)


main()
