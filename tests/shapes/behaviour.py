# SPDX-License-Identifier: BSD-3-Clause
"""What a store does for one client at a time. Each behaviour is written once, and gets a Trial: an empty store, its model, and a door."""
import os

from cluster import wait_until
from model import FLUSH, STORES, VALUE_SIZE_MAX, Failure, Request

HOUR = 3600
NUMBERS = (0, 1, 41, -5, 2**63 - 1, -2**63, 2**64 - 1)
LETTERS = bytes(range(0x21, 0x7f))


def text_key(rng, size):
    return bytes(rng.choices(LETTERS, k=size))


def draw_request(t, kind, key):
    rng, item = t.rng, t.model.seen_by(t.door, key)
    request = Request(kind, key)
    if kind in STORES + ("touch", "get_and_touch"):
        request = request._replace(ttl=rng.choice((0, 0, HOUR, 5 * HOUR)))
    if kind in STORES:
        value = rng.choice((b"", b"%d" % rng.choice(NUMBERS), b"%d" % rng.randrange(100), b"x" + rng.randbytes(rng.randrange(200)),
                            b"\r\nEND\r\n"))
        request = request._replace(value=value, flags=rng.choice((0, 0, 1, 2**32 - 1)))
    if kind in ("append", "prepend"):
        request = request._replace(value=rng.choice((b"7", b"x" + rng.randbytes(5))))
    if kind in ("cas", "delete_version"):
        request = request._replace(version=item.version if item and item.version and rng.random() < 0.7 else 2**63 + 5)
    if kind in ("increment", "count"):
        request = request._replace(delta=rng.choice((1, -1, 50, -50, 2**63 - 1)))
        if rng.random() < 0.3:
            request = request._replace(initial=rng.randrange(100), ttl=rng.choice((0, HOUR)))
    return request


def operations(t):
    """Every kind of request, on keys of every sort. Other doors see the same items."""
    # memcached's protocol takes any bytes in base64, which must fit 250 characters
    keys = [text_key(t.rng, size) for size in (1, 8, 249, 250)] + [b"a b\0\r\n/%?#\xff", b"..", t.rng.randbytes(180)]
    for kind in t.rng.sample(t.door.kinds * 8 * t.depth, len(t.door.kinds) * 8 * t.depth):
        key = t.rng.choice(keys)
        t.model.ask(t.door, draw_request(t, kind, key))
        if t.rng.random() < 0.4:
            other = t.other_door()
            t.model.ask(other, Request(t.rng.choice(("get", "ttl")) if "ttl" in other.kinds else "get", key))
    t.model.read(t.other_door(), keys)


def boundaries(t, key):
    """Sizes of a value at which something changes. docs/internals/protocol.md has the numbers."""
    sizes = []
    for mtu in {node.get("/v1/status")["data"]["port"]["mtu"] for node in t.cluster.nodes} | {int(os.environ["CLIENT_MTU"])}:
        datagram = min(mtu, 9000) - 76
        sizes += [min(datagram - 40, 8192)]  # the largest plain value
        sizes += [datagram - len(key) - headers for headers in (32, 36, 40, 44, 48)]  # a request, with ttl, flags and version
        for part in (datagram - len(key) - 48, datagram - 44, min(datagram - 40, 8192) - 16):  # written, read, and as a plain value
            sizes += [2 * part, 3 * part, 32 * part]
    return sorted({size + step for size in sizes + [65536] for step in (-1, 0, 1)})


def sizes(t):
    """Values around each boundary, with short and long keys, are stored, replaced and extended. Any door reads them."""
    keys = [text_key(t.rng, size) for size in (1, t.rng.randint(2, 40), 250)]
    cases = [(key, size) for key in keys for size in boundaries(t, key)]
    cases = t.rng.sample(cases, min(len(cases), 14 * t.depth))
    for key, size in cases + [(t.rng.choice(keys), VALUE_SIZE_MAX + step) for step in (0, 1)]:
        kind = t.rng.choice(STORES if size < VALUE_SIZE_MAX and key in t.model.items else ("set",))
        t.model.ask(t.door, draw_request(t, kind, key)._replace(value=b"x" + t.rng.randbytes(size - 1)))
        t.model.ask(t.door, Request("get", key))
        kind = t.rng.choice([kind for kind in t.door.kinds if kind not in STORES])
        may_refuse = kind in ("append", "prepend") and not t.door.appends_to_large_values
        t.model.ask(t.door, draw_request(t, kind, key), or_else=("too_large",) if may_refuse else ())
        t.model.ask(t.other_door(), Request("get", key))


def expiry(t):
    """Items that expire go, and stay away. The others stay. The simulation tests the exact time."""
    staying, going = [], []
    for door in t.doors():
        for size in (10, 20000):
            def store(name, ttl):
                key = f"{door.name}-{size}-{name}".encode()
                t.model.ask(door, Request("set", key, t.rng.randbytes(size), ttl))
                return key

            staying += [store("lasting", HOUR), store("lasting", 0), store("overwritten", 1), store("overwritten", 0)]
            going.append(store("short", 1))
            if "touch" in door.kinds:
                going.append(store("touched", 0))
                t.model.ask(door, Request("touch", going[-1], ttl=1))
    last = t.other_door()
    wait_until("items expire", lambda: all(answer.status == "missing" for answer in t.model.read(last, going, or_else=("missing",))))
    for door in t.doors():
        t.model.read(door, staying + going)
        t.model.ask(door, Request("add", going.pop(), b"again"))


def batches(t):
    """Thousands of requests at once: stores, reads that find few, most or large items, and all kinds mixed."""
    keys = [b"%d%s" % (i, b"-" * t.rng.choice((1, 1, 1, 20, 240))) for i in range(t.batch_size)]
    for _ in range(t.depth):
        t.model.flush(t.door)
        for share in (t.rng.choice((0.02, 0.1)), 0.5):
            stored = t.rng.sample(keys, int(share * len(keys)))
            size_max = t.rng.choice((4, 40, 400))
            t.model.ask_many(t.door, [Request("set", key, b"x" + t.rng.randbytes(t.rng.randrange(size_max))) for key in stored])
            t.model.read(t.door, keys)
        mixed = [draw_request(t, t.rng.choice(t.door.kinds), key) for key in keys[::4]]
        if t.door.keeps_order:
            mixed += [draw_request(t, t.rng.choice(("set", "get", "count", "delete")), t.rng.choice(keys[1:4])) for _ in range(200)]
        t.model.ask_many(t.door, mixed)
        large = t.rng.sample(keys, 40)
        t.model.ask_many(t.door, [Request("set", key, b"x" + t.rng.randbytes(t.rng.choice((1000, 4000, 20000)))) for key in large])
        t.model.read(t.door, large + keys[::4])


def flush(t):
    """When a flush is answered all items are gone, and what is stored after it stays."""
    keys = [b"f%d" % i for i in range(t.batch_size)]
    fill = [Request("set", key, b"flushed") for key in keys] + [Request("set", b"large", bytes(20000))]
    filler = t.open("python")
    # Memory is given back in the background, oldest items first. Each round is a chance to read the newest ones just when that ends.
    reads = [Request("get", key) for key in keys[-100:] * (t.batch_size // 400 + 1) + [b"large"]]
    for _ in range((30 if t.door.keeps_order else 2) * t.depth):
        t.model.ask_many(filler, fill[-400:])
        if t.door.keeps_order and t.shape["moving"] == "no":  # else a flush may have to be repeated
            t.model.ask_many(t.door, [FLUSH] + reads)
        else:
            t.model.flush(t.door)
            t.model.ask_many(t.door, reads)
    t.model.ask_many(filler, fill)
    t.model.flush(t.door)
    t.model.ask(t.door, Request("set", keys[0], b"new"))
    t.model.read(t.door, keys)


def thrift(t):
    """A client that is alone with a cluster at rest is not told to wait, and does not overrun its own socket.

    A busy machine can cause either, but never prevents it. So one clean round proves the property, and a fault spoils every round.
    """
    t.cluster.settle()
    for count, size in ((12, 20000), (100, 4000)):
        requests = [Request("set", text_key(t.rng, t.rng.randint(4, 12)), t.rng.randbytes(size)) for _ in range(count)]
        rounds = []
        while not rounds or any(rounds[-1]):
            if len(rounds) == 8:
                raise Failure(f"{t.door}: {count} values of {size} bytes: no round without waste; "
                              f"(answers RETRY, datagrams that the client's socket dropped) = {rounds}")
            retries, drops = t.cluster.counter("status_retry"), t.socket_drops()
            for request in requests[:12]:
                t.model.ask(t.door, request)
            retries = t.cluster.counter("status_retry") - retries
            t.model.ask_many(t.door, requests[12:] or requests[:1])
            t.model.read(t.door, [request.key for request in requests])
            rounds.append((retries, t.socket_drops() - drops))


def full(t):
    """A full cluster evicts, or else refuses writes and keeps what it has. After a flush it takes writes again."""
    evicts = t.shape["eviction"] == "on"
    refusal, loss = ((), ("missing",)) if evicts else (("full",), ())
    filler, value = t.open("python"), t.rng.randbytes(t.rng.choice((1200, 7000, 30000) if t.depth > 1 else (7000, 30000)))
    memory = sum(node.get("/v1/status")["memory"]["limit_bytes"] for node in t.cluster.nodes)
    room = memory // min(int(t.shape["copies"]), len(t.cluster.nodes)) // len(value)

    def write(door, count):
        requests = [Request("set", b"%d" % t.rng.getrandbits(60), value) for _ in range(count)]
        return [answer.status for answer in t.model.ask_many(door, requests, or_else=refusal)]

    batch = 500000 // len(value)
    for _ in range(room * 9 // 8 // batch + 1):
        if write(filler, batch).count("full") > batch // 2:
            break
    else:
        if not evicts and len(t.model.items) > room:
            raise Failure(f"{len(t.model.items)} values of {len(value)} bytes were stored, but only {room} fit")
    for door in t.doors():
        write(door, 12)
        if not evicts:
            wait_until(f"{door} finds the store full", lambda: "full" in write(door, 12))
        for key in t.rng.sample(sorted(t.model.items), 4):
            t.model.read(door, [key], or_else=loss)
            t.model.ask(door, Request("set", key, t.rng.randbytes(t.rng.choice((10, len(value), 100000)))), or_else=refusal)
            t.model.read(door, [key], or_else=loss)
    kept = t.model.read(filler, t.rng.sample(sorted(t.model.items), min(len(t.model.items), batch * 4 * t.depth)), or_else=loss)
    if not any(answer.status == "ok" for answer in kept):
        raise Failure(f"all of {len(kept)} items were evicted")
    t.model.flush(t.other_door())
    for door in t.doors():
        t.model.ask_many(door, [Request("set", b"%s-%d" % (door.name.encode(), i), value) for i in range(12)])
    t.model.read(filler, sorted(t.model.items), or_else=loss)
