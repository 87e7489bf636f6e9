#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Copies the strings of one database from Redis to Godwit, with their times to live. Keys that Godwit has already stay as they are.

    from_redis.py redis://OLD:6379/0 redis://NODE:6379/0

Each key that cannot be copied, such as a hash, is named, and makes the exit code 1.
"""
import itertools
import sys

import redis  # type: ignore[import]

BATCH = 100


def main(source_url: str, target_url: str) -> int:
    source, target = redis.Redis.from_url(source_url), redis.Redis.from_url(target_url)
    all_keys = source.scan_iter(count=BATCH)
    copied = failed = 0
    while keys := list(itertools.islice(all_keys, BATCH)):
        reads, writes = source.pipeline(), target.pipeline(transaction=False)
        for key in keys:
            reads.get(key).pttl(key)
        replies = reads.execute(raise_on_error=False)
        results, written = dict(zip(keys, replies[::2])), []
        for key, value, ttl_ms in zip(keys, replies[::2], replies[1::2]):
            if isinstance(value, bytes) and ttl_ms != 0:
                writes.set(key, value, px=ttl_ms if ttl_ms > 0 else None, nx=True)
                written.append(key)
        results.update(zip(written, writes.execute(raise_on_error=False)))
        for key, result in results.items():
            copied += result is True
            if isinstance(result, Exception):
                failed += 1
                print(f"{key!r}: {result}", file=sys.stderr)
    print(f"{copied} keys copied, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    try:
        sys.exit(main(*sys.argv[1:]))
    except (redis.RedisError, ValueError) as error:
        sys.exit(f"from_redis.py: {error}")
