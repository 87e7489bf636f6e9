# SPDX-License-Identifier: BSD-3-Clause
"""full_store.py GODWITCTL DATA_ADDRESS fills the store on this host, and then renews and replaces its items through every port."""
import http.client
import itertools
import socket
import subprocess
import sys
from collections.abc import Sequence

from resp_link import Command, Link

COUNTS = {100: 200, 400: 200, 1400: 50, 2000: 50, 10_000: 20, 100_000: 5, 1_000_000: 4}
EXTEND = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('pexpire', KEYS[1], 900000) end"
RELEASE = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end"
OK = b"+OK\r\n"
ONE = b":1\r\n"
numbers = itertools.count()


def expect(link: Link, commands: Sequence[Command], wanted: bytes) -> None:
    for command, reply in zip(commands, link.ask_all(commands)):
        assert reply == wanted, (str(command)[:150], reply[:100])


def bulk(value: bytes) -> bytes:
    return b"$%d\r\n%s\r\n" % (len(value), value)


def fill(link: Link) -> int:
    """Stores new keys of several sizes until none fits, and returns the bytes of their values."""
    total = 0
    for size in 1000, 400, 100:
        while stored := link.ask_all([("SET", f"other{next(numbers)}", b"f" * size) for _ in range(200)]).count(OK):
            total += stored * size
    return total


def renew_by_redis(link: Link, keys: list[str], size: int) -> None:
    expect(link, [("EXPIRE", key, 700) for key in keys], ONE)
    expect(link, [("GETEX", key, "EX", 1800) for key in keys], bulk(b"v" * size))
    assert link.number("TTL", keys[-1]) > 900
    expect(link, [("EVAL", "return redis.call('expire', KEYS[1], 800)", 1, key) for key in keys], ONE)
    expect(link, [("SET", key, b"w" * size, "EX", 600) for key in keys], OK)
    replies = link.ask_all([("MULTI",), ("GET", keys[0]), ("EXPIRE", keys[0], 600), ("EXEC",)])
    assert replies[-1] == b"*2\r\n" + bulk(b"w" * size) + ONE, replies[-1][:100]


def renew_by_memcached(link: Link, key: bytes, size: int) -> None:
    value = b"m" * size
    with socket.create_connection(("127.0.0.1", 11211), timeout=60) as connection:
        connection.sendall(b"set %s 0 600 %d\r\n%s\r\ntouch %s 700\r\nmg %s T800\r\ngat 1800 %s\r\nquit\r\n" % (key, size,
                                                                                                                value, key, key, key))
        replies = connection.makefile("rb").read()
    assert replies == b"STORED\r\nTOUCHED\r\nHD\r\nVALUE %s 0 %d\r\n%s\r\nEND\r\n" % (key, size, value), replies[:100]
    assert link.number("TTL", key) > 900


def replace_by_http(link: Link, key: str, size: int) -> None:
    connection = http.client.HTTPConnection("127.0.0.1", 7780, timeout=60)
    connection.request("PUT", f"/v1/items/{key}", b"h" * size)
    assert connection.getresponse().status < 300, key
    expect(link, [("GET", key)], bulk(b"h" * size))


def renew_by_data_port(link: Link, key: str, size: int) -> None:
    for words in ["set", key, "-"], ["touch", key, "30m"]:
        subprocess.run([sys.argv[1], "--timeout", "20s", "--server", sys.argv[2], *words], input=b"n" * size,
                       stdout=subprocess.DEVNULL, check=True)
    expect(link, [("GET", key)], bulk(b"n" * size))
    assert link.number("TTL", key) > 900


def main() -> None:
    link = Link("127.0.0.1:6379")
    sessions = {size: [f"session:{size}:{i}" for i in range(count)] for size, count in COUNTS.items()}
    locks = [f"lock{i}" for i in range(200)]
    for size, keys in sessions.items():
        expect(link, [("SET", key, b"v" * size, "EX", 600) for key in keys], OK)
    expect(link, [("SET", key, "10", "EX", 600) for key in locks], OK)
    filled, grown = fill(link), 0
    expect(link, [("EVAL", EXTEND, 1, key, "10") for key in locks], ONE)
    expect(link, [("INCR", key) for key in locks], b":11\r\n")
    expect(link, [("SET", key, "12", "NX") for key in locks], b"$-1\r\n")
    for size, keys in sessions.items():
        renew_by_redis(link, keys, size)
        renew_by_memcached(link, keys[1].encode(), size)
        replace_by_http(link, keys[2], size)
        renew_by_data_port(link, keys[3], size)
        grown += fill(link)
    assert grown < filled / 10, (filled, grown)
    assert link.ask("SET", locks[0], b"v" * 1_000_000).startswith(b"-OOM")
    for size, keys in sessions.items():
        expect(link, [("SET", key, b"s" * (size * 3 // 4)) for key in keys], OK)
    expect(link, [("EVAL", RELEASE, 1, key, "11") for key in locks], ONE)


if __name__ == "__main__":
    main()
