# SPDX-License-Identifier: BSD-3-Clause
"""Loads for full caches, by memcached's protocol: eviction_load.py hits | fill USED UNUSED | count USED | flood NEW, at 127.0.0.1:11211."""
import itertools
import random
import socket
import sys
from collections.abc import Callable, Iterable

VALUE = "v" * 1000
STEP = 100
LINK = socket.create_connection(("127.0.0.1", 11211), 60)
REPLIES = LINK.makefile("rb")


def ask(commands: Iterable[str]) -> list[bytes]:
    """The lines of the replies."""
    LINK.sendall("".join(commands).encode() + b"mn\r\n")
    lines = []
    while (line := REPLIES.readline()) != b"MN\r\n":
        if line not in (b"HD\r\n", b"EN\r\n"):
            sys.exit(f"the node answered {line!r}")
        lines.append(line)
    return lines


def store(keys: Iterable[str]) -> None:
    ask(f"ms {key} {len(VALUE)}\r\n{VALUE}\r\n" for key in keys)


def absent(keys: list[str]) -> list[str]:
    return [key for key, line in zip(keys, ask(f"mg {key}\r\n" for key in keys)) if line == b"EN\r\n"]


def hits() -> int:
    """Of 10,000 reads of 150,000 keys by zipf 0.8. What is missed is stored."""
    weights = list(itertools.accumulate(rank**-0.8 for rank in range(1, 150001)))
    numbers = random.Random(1).choices(range(len(weights)), cum_weights=weights, k=400000)
    missed = 0
    for first in range(0, len(numbers), STEP):
        keys = absent([f"key{number}" for number in numbers[first:first + STEP]])
        store(dict.fromkeys(keys))
        missed += len(keys) if first >= 200000 else 0
    return 10000 - missed // 20


def used_keys(first: int, used: int) -> list[str]:
    return [f"used{number % used}" for number in range(first, first + STEP)]


def count(used: int) -> int:
    return used - sum(len(absent(used_keys(first, used))) for first in range(0, used, STEP))


def fill(used: int, unused: int) -> int:
    """Stores keys that nobody reads. Meanwhile it reads the others in turn, three for each of those. Returns how many of them are there."""
    for first in range(0, unused, STEP):
        store(f"unused{number}" for number in range(first, first + STEP))
        for turn in range(3):
            store(absent(used_keys(3 * first + turn * STEP, used)))
    return count(used)


def flood(new: int) -> int:
    for first in range(0, new, STEP):
        store(f"new{number}" for number in range(first, first + STEP))
    return new


if __name__ == "__main__":
    LOADS: dict[str, Callable[..., int]] = {"hits": hits, "fill": fill, "count": count, "flood": flood}
    print(LOADS[sys.argv[1]](*map(int, sys.argv[2:])))
