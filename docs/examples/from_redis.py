#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Copies the strings and hashes of one database from Redis to Godwit, with their times to live.

Keys that Godwit has already are skipped and counted. No run removes a key that Redis has lost since an earlier run.
Each key that cannot be copied, such as a list, is named, and makes the exit code 1.
"""
import argparse
import collections
import itertools
import sys
from collections.abc import Iterator
from typing import Any

import redis  # type: ignore[import]

BATCH = 100
FIELDS_MAX = 1000


def read(source: Any, keys: list[bytes]) -> Iterator[tuple[bytes, Any, int]]:
    """Yields each key with its value or an error, and its time to live. A hash that is too large is not fetched."""
    sizes, reads = source.pipeline(), source.pipeline()
    for key in keys:
        sizes.type(key).hlen(key)
    replies, wanted = sizes.execute(raise_on_error=False), []
    for key, kind, fields in zip(keys, replies[::2], replies[1::2]):
        if kind == b"string" or (kind == b"hash" and fields <= FIELDS_MAX):
            (reads.get if kind == b"string" else reads.hgetall)(key).pttl(key)
            wanted.append(key)
        elif kind != b"none":
            what = f"hash of over {FIELDS_MAX} fields" if kind == b"hash" else kind.decode()
            yield key, ValueError(f"Godwit cannot hold a {what}"), -1
    replies = reads.execute(raise_on_error=False)
    yield from (item for item in zip(wanted, replies[::2], replies[1::2]) if item[2] not in (0, -2))


def store_hash(target: Any, key: bytes, fields: dict[bytes, bytes], date_ms: int | None, replaces: bool) -> bool | Exception:
    def store(pipe: Any) -> None:
        if replaces or not pipe.exists(key):
            pipe.multi()
            pipe.delete(key).hset(key, mapping=fields)
            if date_ms:
                pipe.pexpireat(key, date_ms)
    try:
        return bool(target.transaction(store, key))
    except redis.ResponseError as error:
        return ValueError(str(error).rpartition("caused error: ")[2])  # The rest repeats the whole hash.


def copy(source: Any, target: Any, keys: list[bytes], replaces: bool) -> Iterator[tuple[bytes, object]]:
    """Yields each key with an error, or with whether it was stored."""
    writes, strings = target.pipeline(transaction=False), []
    # Godwit's clock is read before the times to live, so no wait and no difference of the clocks lets a copy outlive its original.
    seconds, microseconds = target.time()
    for key, value, ttl_ms in read(source, keys):
        date_ms = seconds * 1000 + microseconds // 1000 + ttl_ms if ttl_ms > 0 else None
        if isinstance(value, bytes):
            writes.set(key, value, pxat=date_ms, nx=not replaces)
            strings.append(key)
        else:
            yield key, store_hash(target, key, value, date_ms, replaces) if isinstance(value, dict) else value
    yield from zip(strings, writes.execute(raise_on_error=False))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("source", help="such as redis://OLD:6379/0")
    parser.add_argument("target", help="such as redis://NODE:6379/0")
    parser.add_argument("--replace", action="store_true", help="also copy the keys that Godwit has already")
    arguments = parser.parse_args()
    source, target = redis.Redis.from_url(arguments.source), redis.Redis.from_url(arguments.target)
    all_keys = source.scan_iter(count=BATCH)
    counts: collections.Counter[str] = collections.Counter()
    while keys := list(itertools.islice(all_keys, BATCH)):
        for key, result in copy(source, target, keys, arguments.replace):
            counts["failed" if isinstance(result, Exception) else "copied" if result else "skipped"] += 1
            if isinstance(result, Exception):
                print(f"{key!r}: {result}", file=sys.stderr)
    print(f"{counts['copied']} keys copied, {counts['failed']} failed")
    if counts["skipped"]:
        print(f"{counts['skipped']} keys skipped, because Godwit has them, perhaps with older values: --replace copies them too")
    return 1 if counts["failed"] else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (redis.RedisError, ValueError) as error:
        sys.exit(f"from_redis.py: {error}")
