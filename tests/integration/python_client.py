# SPDX-License-Identifier: BSD-3-Clause
"""Cases of the Python client against real nodes. Usage: python_client.py CASE ADDRESS [ARGUMENT...]; see test_python.sh."""
import asyncio
import math
import os
import random
import signal
import sys
import threading
import time

import godwit
from godwit import operation


def equal(what, actual, expected):
    assert actual == expected, f"{what}: expected {expected!r}, not {actual!r}"


def raises(kind, call):
    try:
        call()
    except kind as error:
        return error
    raise AssertionError(f"no {kind.__name__}")


def operations(address):
    """Every call and its results, with keys and values of any bytes."""
    with godwit.Client(address) as client:
        for key in ("name", "größe/鍵 🗝", b"\0\xff\0", "x" * 250):
            for value in (b"", b"v", bytes(range(256)) * 4):
                first = client.set(key, value)
                equal("get", client.get(key), value)
                equal("get_item", client.get_item(key), godwit.Item(value, first))
                second = client.append(key, b"\0+")
                equal("appended", client.get(key), value + b"\0+")
                equal("cas with an old version", client.cas(key, b"x", first), None)
                assert client.cas(key, b"x", second) > second > first
                equal("delete of an old version", client.delete(key, second), False)
                equal("add", client.add(key, b"y"), None)
                equal("delete", (client.delete(key), client.delete(key)), (True, False))
                equal("replace", client.replace(key, b"y"), None)
                assert client.add(key, b"y", ttl=100) > second
                assert client.replace(key, bytearray(b"z"), ttl=50)
                assert 40 < client.ttl(key) <= 50
                equal("get_and_touch", (client.get_and_touch(key, None), client.ttl(key)), (b"z", math.inf))
                equal("touch", (client.touch(key, 0.001), client.touch("absent", 5)), (True, False))
                time.sleep(0.01)
                equal("expired", (client.get(key), client.exists(key), client.ttl(key)), (None, False, None))
        equal("counter", [client.increment("n"), client.increment("n", initial=-2**63, ttl=60), client.increment("n", 2**63 - 1)],
              [None, -2**63, -1])
        assert client.ttl("n") <= 60 and client.exists("n")
        raises(godwit.NotANumberError, lambda: client.set("text", b"x") and client.increment("text"))
        error = raises(godwit.TooLargeError, lambda: client.set("large", bytes(2 << 20)))
        assert "set: the value is too large" in str(error) and error.key == b"large", error
        assert 0 < client.ping() < 1 and 0 < client.ping(address) < 1


def memcached_operations(address):
    """What items of memcached have as well: client flags, unsigned counters, and the end of all of them."""
    with godwit.Client(address) as client:
        version = client.set("k", b"v", flags=2**32 - 1)
        equal("flags", client.get_item("k", with_flags=True), godwit.Item(b"v", version, 2**32 - 1))
        equal("without them", client.get_item("k"), godwit.Item(b"v", version))
        equal("prepend", (client.prepend("k", b"\0") > version, client.prepend("absent", b"x")), (True, None))
        equal("value and flags", client.get_item("k", with_flags=True)[::2], (b"\0v", 2**32 - 1))
        equal("no flags", (client.set("k", b"") > version, client.get_item("k", with_flags=True).flags), (True, 0))
        equal("count", [client.count("c"), client.count("c", 1, initial=2**64 - 1), client.count("c", 2), client.count("c", -5)],
              [None, 2**64 - 1, 1, 0])
        client.remove_all()
        equal("what is left", client.get_many(["k", "c"]), {})


class AwaitingClient:
    """Runs each call of an AsyncClient to its end, so that the cases for Client also test AsyncClient."""

    def __init__(self, *arguments, **options):
        self.loop = asyncio.new_event_loop()
        self.client = godwit.AsyncClient(*arguments, **options)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.client.close()
        self.loop.close()

    def __getattr__(self, name):
        async def call(*arguments, **options):
            return await getattr(self.client, name)(*arguments, **options)
        return lambda *arguments, **options: self.loop.run_until_complete(call(*arguments, **options))


def with_asyncio(case, address):
    """Runs another case with AsyncClient in place of Client."""
    godwit.Client = AwaitingClient
    globals()[case](address)


def coroutines_and_futures(address):
    """Each kind of call works wherever asyncio takes a coroutine, and wherever it takes a future."""
    async def use(begin, expected):
        async with asyncio.TaskGroup() as group:
            task = group.create_task(begin())
        future, loop = begin(), asyncio.get_running_loop()
        equal("what wait() returns", await asyncio.wait([future]), ({future}, set()))
        from_thread = await asyncio.to_thread(lambda: asyncio.run_coroutine_threadsafe(begin(), loop).result())
        equal("results", [task.result(), future.result(), await future, from_thread, await asyncio.wait_for(begin(), 20)], [expected] * 5)

    client = godwit.AsyncClient(address, timeout=20)
    version = asyncio.run(client.set("k", b"v"))
    for begin, expected in ((lambda: client.get_item("k"), godwit.Item(b"v", version)), (lambda: client.get_many(["k"]), {"k": b"v"}),
                            (lambda: client.cas("k", b"", version + 1, keep_ttl=True), None), (client.remove_all, None)):
        equal("result of run()", asyncio.run(begin()), expected)
        asyncio.run(use(begin, expected))

    async def never_await():
        client.set("a", b"1")
        client.set_many({"b": b"2"})
        await asyncio.to_thread(lambda: client.set("c", b"3").done())
        while len(await client.get_many(["a", "b", "c"])) < 3:
            pass

    asyncio.run(asyncio.wait_for(never_await(), 20))
    client.close()


def cancellations(address: str, node_pid: str) -> None:
    """Writes that are cancelled before they have left are never executed, and the calls among them are."""
    async def run() -> None:
        async with godwit.AsyncClient(address, timeout=20) as client:
            await asyncio.gather(client.set("n", b"0"), client.delete("a"))
            calls = [client.increment("n", 100), client.increment("n"), client.set_many({"a": b"", "n": b"100"})]
            calls[0].cancel()
            calls[2].cancel()
            equal("the call that stays", await calls[1], 1)
            equal("items", await client.get_many(["a", "n"]), {"n": b"1"})

            keys, value = [f"large:{number}" for number in range(40)], bytes(500_000)
            os.kill(int(node_pid), signal.SIGSTOP)
            try:
                writes = [*(client.set(key, value) for key in keys[:20]), client.set_many(dict.fromkeys(keys[20:], value))]
                outcomes = await asyncio.gather(*(asyncio.wait_for(write, 0.05) for write in writes), return_exceptions=True)
            finally:
                os.kill(int(node_pid), signal.SIGCONT)
            equal("outcomes", {type(outcome) for outcome in outcomes}, {asyncio.TimeoutError})
            # These writes would wait behind the cancelled ones.
            await client.set_many({f"later:{number}": value for number in range(8)})
            # The first few writes had left before the cancellation.
            equal("queued writes that were stored", await client.delete_many(keys[10:]), 0)

    asyncio.run(run())


def slips(address):
    """The result of a failed call, or an argument of a wrong type, raises TypeError and changes no item."""
    with godwit.Client(address, timeout=20) as client:
        client.set_many({"1": b"one", "2": b"two", "12": b"twelve"})
        assert client.add("lock", b"ada", ttl=600)
        keys = ["1", "2", "12", "lock", "absent"]
        before = [client.get_item(key) for key in keys]
        refused, missed, version = client.add("lock", b"bob", ttl=600), client.get("absent"), before[0].version
        calls = [("set", "1", missed), ("add", "absent", missed), ("replace", "1", missed), ("cas", "1", missed, version),
                 ("append", "1", missed), ("prepend", "1", missed), ("set", "1", b"", True), ("touch", "1", True), ("touch", "1", False)]
        calls += [("set_many", {"1": b"", "2": missed}, ttl) for ttl in (None, 60, 400 * 86400)]
        calls += [call for wrong in (refused, True, False) for call in (("delete", "lock", wrong), ("cas", "lock", b"bob", wrong))]
        calls += [(name, key) for name in ("get_many", "delete_many") for key in ("12", b"12", bytearray(b"12"), "", b"", None)]
        calls += [("remove_all", delay) for delay in (None, "", [], False, True)]
        for name, *arguments in calls:
            raises(TypeError, lambda: getattr(client, name)(*arguments))
        raises(TypeError, lambda: client.execute([operation.delete("lock", refused)]))
        raises(godwit.UnavailableError, lambda: client.ping(""))
        equal("items", [client.get_item(key) for key in keys], before)
        equal("keys of a dictionary", client.delete_many(client.get_many(("1", "2"))), 2)
        equal("delete without a version", client.delete("lock"), True)


def versions_and_expiry(address):
    """get_item_and_touch() returns the new version, and cas() renews only its holder's lock and can keep the time to live."""
    with godwit.Client(address) as client:
        taken = client.add("lock", b"me", ttl=30)
        assert client.touch("lock", 60) is True
        renewed = client.get_item_and_touch("lock", 60).version
        equal("version after a touch", renewed, client.get_item("lock").version)
        equal("release with the earlier version", client.delete("lock", taken), False)
        assert client.cas("lock", b"still me", renewed, ttl=30)
        equal("release with get_item_and_touch", client.delete("lock", client.get_item_and_touch("lock", 60).version), True)

        held = client.cas("lock", b"me", client.add("lock", b"me", ttl=30), ttl=600)
        assert 540 < client.ttl("lock") <= 600
        equal("release after a renewal", client.delete("lock", held), True)
        equal("renewal of a lock that is gone", client.cas("lock", b"me", held, ttl=600), None)
        later = client.add("lock", b"another", ttl=30)
        equal("renewal of a later holder's lock", client.cas("lock", b"me", held, ttl=600), None)
        assert client.ttl("lock") <= 30
        equal("release by the later holder", client.delete("lock", later), True)

        for ttl in (3600, 400 * 86400, None):
            assert client.cas("session", b"new", client.set("session", b"old", ttl=ttl), flags=7, keep_ttl=True)
            left = client.ttl("session")
            assert ttl - 60 < left <= ttl + 1 if ttl else left == math.inf, (ttl, left)
            equal("value and flags", client.get_item("session", with_flags=True)[::2], (b"new", 7))
        version = client.set("session", b"old", ttl=3600)
        client.touch("session", 10)
        equal("cas after another's touch", client.cas("session", b"new", version, keep_ttl=True), None)
        equal("cas of an absent key", client.cas("absent", b"new", version, keep_ttl=True), None)
        raises(ValueError, lambda: client.cas("session", b"new", version, ttl=5, keep_ttl=True))


def batches(address):
    """Calls with many operations, and their failures."""
    with godwit.Client(address) as client:
        items = {f"schlüssel:{number}": os.urandom(random.choice((0, 8, 300))) for number in range(3000)}
        client.set_many(items, ttl=100)
        assert client.ttl("schlüssel:7") <= 100
        equal("get_many", client.get_many([*items, "absent"]), items)
        equal("get_many of bytes", client.get_many([b"absent", "schlüssel:7".encode()]), {"schlüssel:7".encode(): items["schlüssel:7"]})
        equal("none", (client.get_many([]), client.set_many({}), client.delete_many([]), client.execute([])), ({}, None, 0, []))
        equal("delete_many", client.delete_many(["schlüssel:1", "schlüssel:2", "absent"]), 2)
        equal("execute", client.execute([operation.get("schlüssel:1"), operation.increment("m", 1, 5), operation.delete("schlüssel:3"),
                                         operation.get("schlüssel:7")]), [None, 5, True, items["schlüssel:7"]])
        large, read = operation.set("k", bytes(900_000)), operation.get("k")
        equal("one key's order", client.execute([read, large, read, large, operation.delete("k"), read])[::2], [None, bytes(900_000), True])
        first, second = operation.increment("c", 1, 5), operation.increment("c", 10, 5)
        equal("the places of results", client.execute([first, second, operation.get("c"), operation.increment("d", 1, 7), first]),
              [5, 15, b"15", 7, 16])
        equal("its last write", client.get("k"), None)
        error = raises(godwit.TooLargeError, lambda: client.set_many({"a": b"1", "large": bytes(2 << 20), "b": b"2"}))
        equal("kinds", [type(result).__name__ for result in error.results], ["int", "TooLargeError", "int"])
        equal("the others", client.get_many(["a", "b", "large"]), {"a": b"1", "b": b"2"})


class Load:
    """Increments and swaps that are counted here as well. Any error ends the program that it happens in."""

    def __init__(self, client, name):
        self.client = client
        self.name = name
        self.counts = dict.fromkeys((f"{name}:{number}" for number in range(20)), 0)
        self.client.delete_many(self.counts)

    def turn(self):
        key = random.choice(list(self.counts))
        self.counts[key] += 1
        equal(key, self.client.increment(key, initial=1), self.counts[key])
        keys = random.sample(list(self.counts), 5)
        for key in keys:
            self.counts[key] += 1
        equal("execute", self.client.execute([operation.increment(key, initial=1) for key in keys]), [self.counts[key] for key in keys])
        expected = {key: str(count).encode() for key, count in self.counts.items() if count}
        equal("get_many", self.client.get_many(list(self.counts)), expected)
        item = self.client.get_item(f"{self.name}:swap") or godwit.Item(b"", self.client.set(f"{self.name}:swap", b""))
        assert self.client.cas(f"{self.name}:swap", item.value[-50:] + b"x", item.version)

    def run(self, stop):
        turns = 0
        while not os.path.exists(stop):
            self.turn()
            turns += 1
        assert turns > 10, turns
        return turns


async def load_asynchronously(address, stop):
    """The same with many calls in flight on one socket."""
    total = 0
    async with godwit.AsyncClient(address, timeout=20) as client:
        await client.delete("asynchronous")
        while not os.path.exists(stop):
            numbers = await asyncio.gather(*[client.increment("asynchronous", initial=1) for _ in range(50)])
            equal("numbers", sorted(numbers), list(range(total + 1, total + 51)))
            total += 50
            await asyncio.sleep(0.001)
    return total


def moving(address, stop):
    """Threads, a child process and an event loop use the cluster until the file 'stop' is there. Nothing may fail."""
    client = godwit.Client(address, timeout=20)
    client.set("before the fork", b"")
    child = os.fork()
    name = "parent" if child else "child"
    turns, errors = [], []

    def work(number):
        try:
            turns.append(Load(client, f"{name}:{number}").run(stop))
        except BaseException as error:
            errors.append(error)

    threads = [threading.Thread(target=work, args=(number,)) for number in range(3)]
    for thread in threads:
        thread.start()
    total = asyncio.run(load_asynchronously(address, stop)) if child else 0
    for thread in threads:
        thread.join()
    equal("errors", errors, [])
    client.close()
    print(f"{name}: {sum(turns)} turns of {len(turns)} threads, {total} asynchronous calls")
    if child:
        equal("exit code of the child", os.waitpid(child, 0)[1], 0)


def restart(address, ready):
    """Calls without end, while the node is killed and starts again: they fail at first, and then go on with the same client. Makes
    the file 'ready' when the node may be killed, and ends when it has answered again."""
    client = godwit.Client(address, timeout=0.2)
    client.set("k", b"old")
    open(ready, "w", encoding="ascii").close()
    failures = set()
    while True:
        try:
            if client.get("k") is None:  # a new node, which is empty
                break
            client.set("k", b"old")
        except (godwit.UnavailableError, godwit.OutcomeUnknownError) as error:
            failures.add(type(error).__name__)
    assert "UnavailableError" in failures, failures
    assert client.add("k", b"new")
    equal("value", client.get_many(["k"]), {"k": b"new"})


if __name__ == "__main__":
    globals()[sys.argv[1]](*sys.argv[2:])
