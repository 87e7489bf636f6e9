# SPDX-License-Identifier: BSD-3-Clause
"""Fills a store with values of mixed sizes, replaces each by one of its size, and compares every byte.

Usage: full_sizes.py FILE fill|check HOST...

FILE keeps the numbers of the keys that were stored.
"""
import sys
from pathlib import Path

from mixed_sizes import SIZES, Redis, Refused, value_of

REFUSALS = 50


def main() -> None:
    file, links = Path(sys.argv[1]), [Redis(f"{host}:{Redis.PORT}") for host in sys.argv[3:]]
    if sys.argv[2] == "fill":
        stored: list[int] = []
        number = 0
        while (number := number + 1) < len(stored) + REFUSALS:
            try:
                links[number % len(links)].store([(b"%d" % number, value_of(b"old", number))])
                stored.append(number)
            except Refused as error:
                assert "OOM" in str(error), error
        assert len(stored) > 10 * len(SIZES), stored
        for number in stored:
            links[number % len(links)].store([(b"%d" % number, value_of(b"new", number + len(SIZES)))])
        file.write_text(" ".join(map(str, stored)), encoding="ascii")
    for number in map(int, file.read_text(encoding="ascii").split()):
        assert links[number % len(links)].fetch([b"%d" % number]) == [value_of(b"new", number + len(SIZES))], number


if __name__ == "__main__":
    main()
