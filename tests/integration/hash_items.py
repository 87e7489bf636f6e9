# SPDX-License-Identifier: BSD-3-Clause
"""hash_items.py store|check|full HOST:PORT: stores hashes of all sizes, each beside a string with the same bytes, or checks them."""
import itertools
import random
import sys

from resp_link import Link, encode

SIZES = [0, 100, *range(1300, 1460, 5), *range(8100, 8300, 20), 20000, (1 << 20) - 19]


def value_of(size: int) -> bytes:
    return random.Random(size).randbytes(size)


def store(link: Link) -> None:
    for size in SIZES:
        assert link.number("HSET", f"hash{size}", "f", value_of(size)) == link.number("EXPIRE", f"hash{size}", 7200) == 1
        assert link.ask("SET", f"twin{size}", encode(["f", value_of(size)])[4:]) == b"+OK\r\n"


def check(link: Link) -> None:
    for size in SIZES:
        assert link.ask("HGETALL", f"hash{size}") == encode(["f", value_of(size)]), size
        assert 6000 < link.number("TTL", f"hash{size}") < 7300
        assert link.ask("GET", f"hash{size}").startswith(b"-WRONGTYPE") and link.ask("TYPE", f"twin{size}") == b"+string\r\n", size


def full(link: Link) -> None:
    """Fills the store. Writes that enlarge nothing still work, and refused ones change nothing."""
    store(link)
    link.ask_all([["HSET", "counters", "a", 1, "b", "1.5", "c", 1], ["SET", "float", "1.5"]])
    numbers = itertools.count()
    for size in 100000, 1000, 10:
        while b"+OK\r\n" in link.ask_all([["SET", next(numbers), bytes(size)] for _ in range(50)]):
            pass
    for size in SIZES:
        assert link.number("HSET", f"hash{size}", "f", bytes(size)) == link.number("HSET", f"hash{size}", "f", value_of(size)) == 0
    replies = link.ask_all([["HINCRBY", "counters", "a", 1], ["HINCRBYFLOAT", "counters", "b", 1], ["HDEL", "counters", "c"],
                            ["INCRBYFLOAT", "float", 1], ["APPEND", "float", ""]])
    assert not any(reply.startswith(b"-") for reply in replies), replies
    assert link.ask("HSET", "hash100", "g", bytes(1000000)).startswith(b"-OOM")
    assert link.ask("RENAME", f"hash{SIZES[-1]}", "new").startswith(b"-OOM")
    check(link)


if __name__ == "__main__":
    {"store": store, "check": check, "full": full}[sys.argv[1]](Link(sys.argv[2]))
