# SPDX-License-Identifier: BSD-3-Clause
"""What an item takes of a server's resident memory, and what a cache makes of a given amount: a node, memcached, Redis and Valkey.

All are asked over TCP, a node through its memcached port. Nothing here is a time, so other load on the machine matters little.
"""
import dataclasses
import functools
import itertools
import math
import random
import statistics
from collections.abc import Callable, Sequence

from benchmark.peers import GODWIT, MEMCACHED, Cache, cache, installed_peers
from benchmark.process import Failed
from benchmark.run import KEY_SIZE, VALUE_SIZE, Run

MB = 1 << 20
POLL_S = 0.1
SMALL_BATCH, MIXED_BATCH = 5000, 100
MILLIONS = (4, 5, 6, 7, 8)
ROOMY_MB = 2048
TTL_S = 3600
LIMITS_MB, KEYS_PER_MB = (160, 240, 320, 480), 13_000
RESIDENT_MB = (70, 280)
# Values of 20 to 2,000 bytes, as many in each doubling. A key has the size at its number modulo the count, a prime.
SIZES = [int(math.exp(size)) for size in map(random.Random(1).uniform, [math.log(20)] * 9973, [math.log(2000)] * 9973)]
ITEM_MEAN = KEY_SIZE + statistics.mean(SIZES)
# A server's own limit is set anew until its resident memory is this close.
CLOSE, ATTEMPTS_MAX = 0.015, 5
# The skewed load has so many times the keys that its memory could hold, and so many requests for each key. The last third counts.
KEYS_FACTOR, REQUESTS_PER_KEY, ZIPF = 4, 3, 0.9

Load = Callable[[Cache], float | None]  # returns its miss ratio, if it reads


def row_of(figure: str, name: str) -> str:
    return figure if name == GODWIT else f"{figure}_{name}"


def store_small(peer: Cache, start: int, end: int, ttl_s: int = 0) -> None:
    for first in range(start, end, SMALL_BATCH):
        keys = range(first, min(first + SMALL_BATCH, end))
        peer.store(keys, [VALUE_SIZE] * len(keys), ttl_s)


def bytes_per_item(run: Run, name: str, ttl_s: int = 0) -> list[float]:
    """Beside key and value, with all of the process, at each of MILLIONS."""
    found, stored = [], 0
    with cache(run, name, ROOMY_MB) as peer:
        for millions in MILLIONS:
            count = millions * 1_000_000 // run.fewer_keys
            store_small(peer, stored, count, ttl_s)
            stored = count
            if peer.count() != count:
                raise Failed(f"{name} holds {peer.count()} of {count} items")
            found.append(peer.server.settled_resident_bytes(POLL_S) / count - KEY_SIZE - VALUE_SIZE)
    return found


def compare_bytes(run: Run, ttl_s: int) -> None:
    counts = ", ".join(f"{count / run.fewer_keys:g}" for count in MILLIONS)
    suffix = "_with_ttl" if ttl_s else ""
    print(f"bytes per item{' with a TTL' if ttl_s else ''} beside key and value, at {counts} million")
    found = run.others[f"bytes_by_million{suffix}"] = {}
    for name in (GODWIT, *installed_peers()):
        found[name] = bytes_per_item(run, name, ttl_s)
        print(f"  {name:10s} {' '.join(f'{size:6.1f}' for size in found[name])}", flush=True)
        if run.fewer_keys == 1:
            run.efficiency[row_of(f"bytes_per_item{suffix}", name)] = statistics.mean(found[name])


def measure_bytes(run: Run) -> None:
    compare_bytes(run, 0)


def measure_bytes_with_ttl(run: Run) -> None:
    compare_bytes(run, TTL_S)


@dataclasses.dataclass
class Full:
    limit_mb: int  # its own option
    resident_mb: float
    items: int
    miss_ratio: float | None

    def items_per_mb(self) -> float:
        return self.items / self.resident_mb


def store_mixed(peer: Cache, keys: Sequence[int]) -> None:
    peer.store(keys, [SIZES[key % len(SIZES)] for key in keys])


def fill(resident_mb: int, peer: Cache) -> None:
    """With one and a half times as much."""
    for first in range(0, int(1.5 * resident_mb * MB / ITEM_MEAN), MIXED_BATCH):
        store_mixed(peer, range(first, first + MIXED_BATCH))


def skewed_requests(resident_mb: int) -> list[list[int]]:
    keys = range(int(KEYS_FACTOR * resident_mb * MB / ITEM_MEAN))
    weights = list(itertools.accumulate((key + 1) ** -ZIPF for key in keys))
    draw = random.Random(2)
    return [draw.choices(keys, cum_weights=weights, k=MIXED_BATCH) for _ in range(REQUESTS_PER_KEY * len(keys) // MIXED_BATCH)]


def replay(batches: Sequence[Sequence[int]], peer: Cache) -> float:
    """Asks for keys, and stores those that are missing."""
    misses = []
    for keys in batches:
        missing = list(dict.fromkeys(peer.missing(keys)))
        store_mixed(peer, missing)
        misses.append(len(missing) / len(keys))
    return statistics.mean(misses[-len(misses) // 3:])


def first_limit_mb(name: str, resident_mb: int) -> int:
    """A guess that saves attempts."""
    return round({GODWIT: 0.925 * resident_mb - 11.5, MEMCACHED: 0.985 * resident_mb - 5}.get(name, 0.975 * resident_mb - 11))


def full_at(run: Run, name: str, resident_mb: int, load: Load) -> Full:
    limit_mb = first_limit_mb(name, resident_mb)
    for _ in range(ATTEMPTS_MAX):
        with cache(run, name, limit_mb) as peer:
            miss_ratio = load(peer)
            found = Full(limit_mb, peer.server.settled_resident_bytes(POLL_S) / MB, peer.count(), miss_ratio)
        misses = "" if miss_ratio is None else f", {100 * miss_ratio:.2f} % misses"
        print(f"  {name:10s} limit {limit_mb:3d} MB, resident {found.resident_mb:5.1f} MB: {found.items:7,d} items{misses}", flush=True)
        if abs(found.resident_mb / resident_mb - 1) <= CLOSE:
            return found
        limit_mb += round((resident_mb - found.resident_mb) * limit_mb / found.resident_mb)
    raise Failed(f"no limit brings {name} within {CLOSE:.1%} of {resident_mb} MB")


def compare(run: Run, kind: str, resident_mb: int, load: Load) -> dict[str, Full]:
    print(f"{kind} at {resident_mb} MB, values of 20 to 2,000 bytes")
    found = {name: full_at(run, name, resident_mb, load) for name in (GODWIT, *installed_peers())}
    run.others[f"{kind}_{resident_mb}mb"] = {name: dataclasses.asdict(full) for name, full in found.items()}
    return found


def measure_full(run: Run) -> None:
    found = [compare(run, "full", resident_mb, functools.partial(fill, resident_mb)) for resident_mb in RESIDENT_MB]
    if MEMCACHED in found[0]:
        run.efficiency["items_to_memcached"] = min(each[GODWIT].items_per_mb() / each[MEMCACHED].items_per_mb() for each in found)


def measure_limit(run: Run) -> None:
    """The limits span more than one doubling of the index."""
    found = run.others["small_items_by_limit"] = {}
    for limit_mb in LIMITS_MB:
        with cache(run, GODWIT, limit_mb, "node.memory_max") as peer:
            store_small(peer, 0, limit_mb * KEYS_PER_MB)
            full = Full(limit_mb, peer.server.settled_resident_bytes(POLL_S) / MB, peer.count(), None)
        print(f"  node.memory_max={limit_mb}M: {full.items:9,d} small items, resident {full.resident_mb:.0f} MB", flush=True)
        found[limit_mb] = dataclasses.asdict(full)
    run.efficiency["million_items_in_320m"] = found[320]["items"] / 1e6


def measure_misses(run: Run) -> None:
    """Every server gets the same requests."""
    load = functools.partial(replay, skewed_requests(RESIDENT_MB[0]))
    for name, full in compare(run, "misses", RESIDENT_MB[0], load).items():
        if full.miss_ratio is not None:
            run.efficiency[row_of("miss_ratio", name)] = full.miss_ratio
