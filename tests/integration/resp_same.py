# SPDX-License-Identifier: BSD-3-Clause
"""Sends the same seeded pipelines to Redis and to a node, in both versions of the protocol, and compares the replies byte by byte.

    resp_same.py REDIS NODE SEED PIPELINES     each server is HOST:PORT; both may be nodes for cluster clients

It leaves out the differences in docs/reference/resp.md and docs/internals/tcp-ports.md.
Times to live are compared to 1,000 s, and KEYS in any order.
"""
import hashlib
import random
import sys
import time

from redis.crc import key_slot

from resp_link import Command, Link, read_slots

KEYS: list[bytes] = [b"a", b"b", b"user:1", b"user:22", b"", b"\xff\x01a", b"with blank\0", b"long" * 80]
VALUES: list[bytes | int] = [b"", b"x", b"a\r\nb\0", 0, 7, -3, b"1.5", b" 1", 2**63 - 1, -2**63, b"m" * 1390, b"l" * 20000]
TIME_UNITS: dict[bytes | str | int, int] = {"TTL": 1, "PTTL": 1000, "EXPIRETIME": 1, "PEXPIRETIME": 1000}
SCRIPTS = [
    "if redis.pcall('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) else return 0 end",
    "return {redis.call('set', KEYS[1], ARGV[1], 'NX'), redis.call('mget', KEYS[1]), redis.call('type', KEYS[1])['ok']}",
    "return {redis.pcall('incrby', KEYS[1], 'x'), redis.call('set', KEYS[1], 10 / 2), redis.call('incr', KEYS[1]) + '1'}",
    "return {1, -2.7, 'a', false, true, {{}}, redis.status_reply('FINE'), redis.error_reply('MY fault'), nil, 3}",
    "return redis.pcall('getset', KEYS[1], #ARGV[1] .. 'x')",
    "return {redis.pcall('hset', KEYS[1], 'f', ARGV[1]), redis.pcall('hmget', KEYS[1], 'f', 'no'), redis.pcall('hgetall', KEYS[1])}",
    "return {redis.pcall('append', KEYS[1], 'x' .. ARGV[1]), redis.pcall('getrange', KEYS[1], 1, -2), redis.pcall('hdel', KEYS[1], 'f')}",
    "return redis.pcall('hscan', KEYS[1], 0)",
    "redis.log(redis.LOG_DEBUG, 'x') local t = {string.sub(ARGV[1], 2, -2)} table.insert(t, 1, ARGV[1]:len()) "
    "return {redis.replicate_commands(), not ARGV[1].err, table.concat(t, ','), redis.call('msetnx', KEYS[1], 1)}",
]
FIELDS = [b"f", b"g", b"", b"$1\r\n", b"name" * 100]
FLOATS = ["1", "-0.1", "2.5e3", "1e-30", "-0", "nan", " 1", "1x", ""]


def hash_command_for(draw: random.Random, key: bytes) -> Command:
    field, fields = draw.choice(FIELDS), draw.choices(FIELDS, k=draw.choice([1, 2, 9]))
    pairs: list[Command] = [[each, draw.choice(VALUES)] for each in fields]
    store: Command = [draw.choice(["HSET", "HMSET"]), key, *(word for pair in pairs for word in pair)]
    commands: list[Command] = [
        store, store, store, store[:-1], [draw.choice(["HSETNX", "HINCRBY"]), key, *pairs[0]],
        ["HINCRBYFLOAT", key, field, draw.choice(FLOATS)],
        [draw.choice(["HGET", "HEXISTS", "HSTRLEN"]), key, field], [draw.choice(["HMGET", "HDEL"]), key, *fields],
        [draw.choice(["HGETALL", "HKEYS", "HVALS", "HLEN"]), key],
        ["HSCAN", key, draw.choice([0, 0, "x"]), "MATCH", draw.choice(["*", "[fn]*", "?"]), "COUNT", 1],
    ]
    return draw.choice(commands)


def command_for(draw: random.Random, keys: list[bytes]) -> Command:
    key, value = draw.choice(keys), draw.choice(VALUES)
    some = draw.choices(keys, k=draw.choice([1, 2, 12]))
    # Each time is new, so that GT and LT never compare two that differ only by the moment of their commands.
    seconds = draw.choice([0, -1, 2**62] + 6 * [draw.randrange(1, 10**5) * 10**4])
    times: list[Command] = [["EX", seconds], ["px", seconds * 1000], ["EXAT", 1], ["KEEPTTL"], ["PERSIST"], ["EX"], ["EX", "x"], [], []]
    flags = draw.sample(["NX", "XX", "GET"], draw.randrange(3))
    conditions = draw.sample(["NX", "XX", "GT", "LT", "no"], draw.choice([0, 1, 1, 2]))
    commands: list[Command] = [
        ["SET", key, value], ["SET", key, value, *flags, *draw.choice(times)], ["SETEX", key, seconds, value],
        ["PSETEX", key, seconds * 1000, value], [draw.choice(["SETNX", "MSETNX", "GETSET", "INCRBY", "DECRBY"]), key, value],
        [draw.choice(["GET", "INCR", "DECR", "STRLEN", "TYPE", "PERSIST", "GETDEL"]), key], ["get", key],
        [draw.choice(["MGET", "DEL", "UNLINK", "EXISTS"]), *some], ["MSET", *(word for each in some for word in (each, len(each)))],
        ["EXPIRE", key, seconds, *conditions], ["PEXPIRE", key, seconds * 1000, *conditions],
        [draw.choice(["EXPIREAT", "PEXPIREAT"]), key, 1],
        ["APPEND", key, draw.choice(["", "x", "y" * 1400])], ["INCRBYFLOAT", key, draw.choice(FLOATS)],
        ["GETRANGE", key, *draw.choices([0, 1, -1, -2, 1395, -30000, 2**63 - 1, -2**63], k=2)],
        ["GETEX", key, *draw.choice([["PERSIST"], ["NX"], ["EX", "50000"], ["PXAT", "1"], []])],
        ["EVAL", draw.choice(SCRIPTS), 1, key, value],
        ["EVAL_RO", "return redis.pcall(ARGV[1], KEYS[1])", 1, key, draw.choice(["get", "del"])],
        draw.choice([["PING"], ["PING", "a", "b"], ["ECHO", ""], ["GET"], ["MSET", key, "b", key], ["EVAL", "", "2", "a"],
                     ["EVALSHA", "0" * 40, "0"], ["SCRIPT", "LOAD", "return 1"], ["ROLE"], ["WAIT", 0, draw.choice([-1, "x"])]]),
    ]
    return hash_command_for(draw, key) if draw.random() < 0.35 else draw.choice(commands)


def pipeline(draw: random.Random, keys: list[bytes]) -> list[Command]:
    key = draw.choice(keys)
    is_watching = draw.random() < 0.5
    commands = [command_for(draw, keys) for _ in range(draw.randrange(12))]
    commands.insert(draw.randint(0, len(commands)), ["RENAME", *draw.choices(keys, k=2)])
    if is_watching:
        commands += [["WATCH", key], [draw.choice(["GET", "DEL", "INCR"]), key]]
    commands += [["MULTI"], *(command_for(draw, [key] if is_watching else keys) for _ in range(draw.randrange(5)))]
    commands += [[draw.choice(["EXEC"] * 5 + ["DISCARD"])], [draw.choice(list(TIME_UNITS)), key], ["EXISTS", *keys], ["DBSIZE"]]
    # No pattern may fit the long key, which a node lists under another name, and whose end it cannot match.
    others: list[Command] = [["KEYS", draw.choice(["user:*", "?", "[^a]", "[^l]*[0-2]2", "w*\\ *"])],
                             ["SELECT", draw.choice([0, 1, 15, 16])],
                             [draw.choice(["FLUSHDB", "FLUSHALL", "EXEC", "DISCARD", "UNWATCH"])]]
    script = draw.choice(SCRIPTS) + " "  # It differs from those in transactions, which load theirs even if WATCH stops them.
    digest = hashlib.sha1(script.encode()).hexdigest()
    others += [["SCAN", 0, "MATCH", "[^l]*", "COUNT", 1000, "TYPE", draw.choice(["string", "hash"])],
               ["SCRIPT", "FLUSH"], ["SCRIPT", "LOAD", script]]
    return commands + [draw.choice(others), ["SCRIPT", "EXISTS", digest], ["EVALSHA", digest, 1, key, 7]]


def cluster_pipeline(draw: random.Random, near: list[bytes], far: list[bytes]) -> list[Command]:
    """Begins with commands on any slots. The rest has one hash tag, and no SELECT, which Redis refuses in a cluster."""
    tag = b"{%s}" % draw.choice(near)
    commands = [command_for(draw, draw.choices(near + far, k=2)) for _ in range(draw.randrange(12))]
    commands += [["EXISTS", key] for key in near]  # Redis counts an expired key until it is read.
    return commands + [command for command in pipeline(draw, [key[:8] + tag + key[8:] for key in KEYS]) if command[0] != "SELECT"]


def find_keys(maps: dict[str, list[str]], is_near: bool) -> list[bytes]:
    """Returns three keys that both servers own, or neither."""
    keys = (b"user:%d" % number for number in range(1000))
    return [key for key in keys if all((slots[key_slot(key)] == server) == is_near for server, slots in maps.items())][:3]


def without_owner(reply: bytes, slots: list[str]) -> bytes:
    """Removes the node from a MOVED if it is the one in the server's own map."""
    return reply.replace(slots[int(reply.split()[1])].encode(), b"") if reply.startswith(b"-MOVED") else reply


def comparable(command: Command, reply: bytes) -> object:
    if command[0] in TIME_UNITS and int(reply[1:]) > 0:
        return round(int(reply[1:]) / TIME_UNITS[command[0]] - (0 if command[0] in ("TTL", "PTTL") else time.time()), -3)
    return sorted(reply.split(b"\r\n")) if command[0] in ("KEYS", "SCAN") else reply


def restore_all(link: Link, key: bytes) -> list[object]:
    """Returns the replies to RESTOREs of the server's own payloads, up to the largest value."""
    replies = []
    for store, read in (["SET", ""], "GET"), (["SET", "v" * 2**20], "GET"), (["HSET", "f", "v" * 5000, "", ""], "HGETALL"):
        payload = link.ask_all([["DEL", key], [store[0], key, *store[1:]], ["DUMP", key]])[2].split(b"\r\n", 1)[1][:-2]
        for ttl, *options in map(str.split, ["0", "5000000 REPLACE IDLETIME 5", "0 absttl replace", "1 ABSTTL REPLACE", "-1", "x",
                                             "0 FREQ 256", "0 IDLETIME -1", "0 FREQ 1 IDLETIME 1", "0 FREQ",
                                             f"{int(time.time() + 9000)}000 ABSTTL FREQ 1"]):
            commands: list[Command] = [["RESTORE", key, ttl, payload, *options], ["RESTORE", key, 0, payload[:-1], "REPLACE"],
                                       ["TTL", key], [read, key]]
            replies += list(map(comparable, commands, link.ask_all(commands)))
    return [*replies, *link.ask_all([["DEL", key], ["DUMP", key]])]


def main(redis: str, node: str, seed: str, pipelines: str) -> None:
    draw = random.Random(seed)
    links = Link(redis), Link(node)
    # Redis keeps the order of fields only in a hash that it packs too.
    links[0].ask("CONFIG", "SET", "hash-max-listpack-value", 100000)
    maps = {server: read_slots(server) for server in (redis, node) if b"cluster_enabled:1" in links[0].ask("INFO")}
    near, far = find_keys(maps, True), find_keys(maps, False)
    for pair in zip(*(restore_all(link, near[0]) for link in links)):
        assert pair[0] == pair[1], f"RESTORE: {pair[0]!r:.200} from Redis, but {pair[1]!r:.200}"
    for number in range(int(pipelines)):
        commands = cluster_pipeline(draw, near, far) if maps else pipeline(draw, KEYS)
        theirs, ours = (link.ask_all([["HELLO", 2 + number % 2], *commands])[1:] for link in links)
        for command, expected, reply in zip(commands, theirs, ours):
            if maps:
                expected, reply = without_owner(expected, maps[redis]), without_owner(reply, maps[node])
            if comparable(command, expected) != comparable(command, reply):
                shown = [[f"{word!r:.40}" for word in each] for each in commands]
                sys.exit(f"pipeline {number}: {shown}\n{command!r:.200}\nRedis: {expected!r:.400}\nnode:  {reply!r:.400}")


if __name__ == "__main__":
    main(*sys.argv[1:])
