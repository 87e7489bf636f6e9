#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Copies the strings and hashes of one database from Redis to Godwit, with their TTLs.

Keys that the target has already are skipped and counted. Only --delete-missing removes keys that the source lacks.
Each key that cannot be copied, such as a list, is named, and makes the exit code 1. So does a cluster whose slots move meanwhile.
Other databases with keys are named too. It also copies back from Godwit. For the way in, godwitctl import --from does more.
"""
import argparse
import collections
import ctypes
import functools
import itertools
import os
import pathlib
import re
import sys
from collections.abc import Iterator
from typing import Any, NoReturn

import redis  # type: ignore[import]

BATCH = 100
DATABASES = 16
FIELDS_MAX = 1000
PREFIX_SIZE_MAX = 215
VALUE_SIZE_MAX = 1 << 20


@functools.cache
def knows_field_times(source: Any) -> bool:
    try:
        source.execute_command("HPTTL", "", "FIELDS", 1, "")
    except redis.ResponseError as error:
        return "unknown command" not in str(error)
    return True


def judge_hash(source: Any, key: bytes, fields: dict[bytes, bytes]) -> Exception | None:
    """Returns an error if a field expires. A field that has just gone counts too."""
    try:
        if knows_field_times(source) and source.execute_command("HPTTL", key, "FIELDS", len(fields), *fields) != [-1] * len(fields):
            return ValueError("Godwit cannot hold a field with its own TTL")
    except redis.ResponseError as error:
        return ValueError(str(error))
    return None


def is_shortened(key: bytes) -> bool:
    """Godwit lists a long key as its beginning, the byte 0xff and a digest of 32 bytes."""
    return len(key) in (248, 250) and key[-33] == 0xff


def read(source: Any, keys: list[bytes]) -> Iterator[tuple[bytes, Any, int]]:
    """Yields each key with its value or an error, and its time to live. A hash that is too large is not fetched."""
    sizes, reads = source.pipeline(transaction=False), source.pipeline(transaction=False)
    for key in keys:
        sizes.type(key).hlen(key)
    replies, wanted = sizes.execute(raise_on_error=False), []
    for key, kind, fields in zip(keys, replies[::2], replies[1::2]):
        if isinstance(kind, Exception):
            yield key, kind, -1
        elif kind == b"string" or (kind == b"hash" and (isinstance(fields, Exception) or fields <= FIELDS_MAX)):
            reads.pttl(key)  # A cluster has no transaction for several keys, so the time is read before and after the value.
            (reads.get if kind == b"string" else reads.hgetall)(key).pttl(key)
            wanted.append(key)
        elif kind != b"none":
            what = f"hash of over {FIELDS_MAX} fields" if kind == b"hash" else kind.decode()
            yield key, ValueError(f"Godwit cannot hold a {what}"), -1
    replies = reads.execute(raise_on_error=False)
    for key, before, value, after in zip(wanted, replies[::3], replies[1::3], replies[2::3]):
        if errors := [reply for reply in (before, value, after) if isinstance(reply, Exception)]:
            yield key, errors[0], -1
        elif value in (None, {}) or {before, after} & {0, -2}:
            continue
        elif isinstance(value, dict) and (obstacle := judge_hash(source, key, value)):
            yield key, obstacle, -1
        else:
            yield key, value, min({before, after} - {-1}, default=-1)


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


def ask(server: Any, section: str) -> dict[str, Any]:
    """Returns a section of INFO. A user who may not ask for it can still copy."""
    try:
        return dict(server.info(section))
    except redis.ResponseError as error:
        print(f"INFO {section} is refused, so other databases, other primaries or evictions may go unnoticed: {error}", file=sys.stderr)
        return {}


@functools.cache
def is_godwit(server: Any) -> bool:
    return "godwit_version" in ask(server, "server")


def client_like(source: Any, **changes: Any) -> Any:
    """Returns another client with the source's login and TLS."""
    pool = source.connection_pool
    options = {**pool.connection_kwargs, **changes}
    return redis.Redis(connection_pool=redis.ConnectionPool(connection_class=pool.connection_class, **options))


def find_primaries(source: Any) -> list[Any]:
    """Returns a client for each primary of the cluster."""
    owners = {(row[2][0] or b"", row[2][1]) for row in source.execute_command("CLUSTER", "SLOTS")}
    first_host = source.connection_pool.connection_kwargs.get("host")
    return [client_like(source, host=host.decode() or first_host, port=port) for host, port in sorted(owners)]


def read_slots(primaries: list[Any]) -> list[bytes]:
    """Returns the epoch and the slots of each primary. A moving slot stands in brackets."""
    lines = [line for server in primaries for line in server.execute_command("CLUSTER", "NODES").splitlines()]
    return [line.split(maxsplit=6)[6] for line in lines if b"myself" in line]


def count_keys(source: Any) -> dict[int, int]:
    """Returns the number of keys in each database. Godwit's INFO would count them all as database 0."""
    if not is_godwit(source):
        return {int(name[2:]): row["keys"] for name, row in ask(source, "keyspace").items() if name[2:].isdigit()}
    try:
        return {number: client_like(source, db=number).dbsize() for number in range(DATABASES)}
    except redis.ResponseError as error:
        print(f"other databases may go unnoticed: {error}", file=sys.stderr)
        return {}


def list_keys(server: Any, prefixes: list[bytes]) -> Iterator[list[bytes]]:
    all_keys = (key for key in server.scan_iter(count=BATCH) if not prefixes or key.startswith(tuple(prefixes)))
    while keys := list(itertools.islice(all_keys, BATCH)):
        yield keys


def stored_size(value: bytes | dict[bytes, bytes]) -> int:
    if isinstance(value, bytes):
        return len(value)
    return sum(len(f"${len(word)}\r\n\r\n") + len(word) for pair in value.items() for word in pair)


def delete_missing(source: Any, target: Any, prefixes: list[bytes]) -> int:
    """Deletes the keys that the source says it lacks. One that Godwit cannot hold, such as a list, has never moved, and stays."""
    count = 0
    for keys in list_keys(target, prefixes):
        questions = source.pipeline(transaction=False)
        for key in keys:
            questions.exists(key)
        missing = [key for key, exists in zip(keys, questions.execute()) if not exists]
        for key, value, _ in read(target, missing):
            if is_shortened(key):
                print(f"{key!r} stays, because the source may have it under its whole name", file=sys.stderr)
            elif isinstance(value, Exception) or stored_size(value) > VALUE_SIZE_MAX:
                print(f"{key!r} stays, because it may never have been in Godwit", file=sys.stderr)
            else:
                count += target.delete(key)
    return count


def copy_server(source: Any, target: Any, prefixes: list[bytes], replaces: bool, counts: collections.Counter[str]) -> None:
    for number, count in count_keys(source).items():
        if count and number != int(source.connection_pool.connection_kwargs.get("db", 0)):
            print(f"database {number} has {count} keys, which this run does not copy", file=sys.stderr)
    loses_names = is_godwit(source) and not is_godwit(target)
    for keys in list_keys(source, prefixes):
        lost = {key: ValueError("Godwit does not store the whole name of this key") for key in keys if loses_names and is_shortened(key)}
        for key, result in itertools.chain(lost.items(), copy(source, target, [key for key in keys if key not in lost], replaces)):
            counts["failed" if isinstance(result, Exception) else "copied" if result else "skipped"] += 1
            if isinstance(result, Exception):
                print(f"{key!r}: {result}", file=sys.stderr)


def hide_logins(text: bytes) -> bytes:
    return re.sub(rb"(?<=://)[^\0]*(?=@)|(?<=password=)[^\0&]*", lambda login: b"*" * len(login[0]), text)


def hide_command_line() -> None:
    """Other accounts can read the arguments. On Linux, fields 48 and 49 of this file say where they are."""
    if (stat := pathlib.Path("/proc/self/stat")).exists():
        start, end = map(int, stat.read_bytes().rpartition(b")")[2].split()[45:47])
        ctypes.memmove(start, hide_logins(ctypes.string_at(start, end - start)), end - start)


class Parser(argparse.ArgumentParser):
    def error(self, message: str) -> NoReturn:
        super().error(os.fsdecode(hide_logins(os.fsencode(message))))


def connect(url: str) -> Any:
    try:
        return redis.Redis.from_url(url)
    except ValueError:  # Its text may have a part of the password.
        raise ValueError("expected a URL like redis://USER:PASSWORD@HOST:PORT/0, with %2F for a / in the password") from None


def read_arguments() -> argparse.Namespace:
    parser = Parser(description=__doc__)
    parser.add_argument("source", help="such as redis://OLD:6379/0")
    parser.add_argument("target", help="such as redis://NODE:6379/0")
    parser.add_argument("--replace", action="store_true", help="also copy the keys that the target has already")
    parser.add_argument("--prefix", action="append", default=[], type=os.fsencode, help="only keys that begin so; may be repeated")
    parser.add_argument("--delete-missing", action="store_true", help="delete the target's keys of these prefixes that the source lacks")
    arguments = parser.parse_args()
    if arguments.delete_missing and not arguments.prefix:
        parser.error("--delete-missing needs a --prefix for the keys that have moved, or --prefix '' if all have")
    if any(len(prefix) > PREFIX_SIZE_MAX for prefix in arguments.prefix):
        parser.error(f"--prefix may have at most {PREFIX_SIZE_MAX} bytes, because Godwit stores no more of a long key")
    return arguments


def main() -> int:
    hide_command_line()
    arguments = read_arguments()
    source, target = connect(arguments.source), connect(arguments.target)
    primaries = find_primaries(source) if ask(source, "cluster").get("cluster_enabled") else []
    if primaries and arguments.delete_missing:
        raise ValueError("--delete-missing needs a source that answers for all keys, such as Godwit's port without cluster mode")
    slots, evicted = read_slots(primaries), ask(target, "stats").get("evicted_keys")
    counts: collections.Counter[str] = collections.Counter()
    for server in primaries or [source]:
        copy_server(server, target, arguments.prefix, arguments.replace, counts)
    print(f"{counts['copied']} keys copied, {counts['failed']} failed")
    if counts["skipped"]:
        print(f"{counts['skipped']} keys skipped, because Godwit has them, with older or newer values: --replace overwrites them")
    if slots != read_slots(primaries) or any(b"[" in line for line in slots):
        raise ValueError("slots have moved meanwhile, so keys may be missing: use godwitctl import --from")
    if ask(target, "stats").get("evicted_keys") != evicted:
        raise ValueError("the target is full, and has evicted keys meanwhile")
    if arguments.delete_missing:
        if counts["failed"] or not counts["copied"] + counts["skipped"]:
            raise ValueError("nothing was deleted, because keys have failed, or the source has none with such a prefix")
        print(f"{delete_missing(source, target, arguments.prefix)} keys deleted")
    return 1 if counts["failed"] else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (redis.RedisError, ValueError) as error:
        sys.exit(f"from_redis.py: {error}")
