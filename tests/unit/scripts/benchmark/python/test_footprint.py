#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""What the benchmark of memory computes, against a cache whose figures are known."""
import contextlib
import io
import pathlib
import sys
import types
import unittest
from collections.abc import Iterator, Sequence
from unittest import mock

TOP = pathlib.Path(__file__).resolve().parents[5]
sys.dont_write_bytecode = True
sys.path += [str(TOP / "scripts"), str(TOP / "tests/unit/dataplane/client/python")]

import unit  # noqa: E402
from benchmark import footprint  # noqa: E402
from benchmark.process import Failed  # noqa: E402

RUN = types.SimpleNamespace(fewer_keys=1000)


class Keeper:
    """Evicts nothing. It takes 'fixed_mb', and 10 bytes beside each key and value, or 14 with a TTL."""

    def __init__(self, fixed_mb: int = 0) -> None:
        self.sizes: dict[int, int] = {}
        self.fixed_mb = fixed_mb
        self.server = self

    def store(self, keys: Sequence[int], sizes: Sequence[int], ttl_s: int = 0) -> None:
        self.sizes.update((key, size + 4 * (ttl_s > 0)) for key, size in zip(keys, sizes))

    def missing(self, keys: Sequence[int]) -> list[int]:
        return [key for key in keys if key not in self.sizes]

    def count(self) -> int:
        return len(self.sizes)

    def settled_resident_bytes(self, _poll_s: float) -> int:
        return self.fixed_mb * footprint.MB + sum(footprint.KEY_SIZE + size + 10 for size in self.sizes.values())


@contextlib.contextmanager
def caches(limit_factor: int, fixed_mb: int) -> Iterator[None]:
    def start(_run: object, _name: str, limit_mb: int) -> contextlib.nullcontext[Keeper]:
        return contextlib.nullcontext(Keeper(limit_factor * limit_mb + fixed_mb))
    with mock.patch.object(footprint, "cache", start), contextlib.redirect_stdout(io.StringIO()):
        yield


class Figures(unittest.TestCase):
    def test_key_and_value_do_not_count(self) -> None:
        with caches(0, 0):
            self.assertEqual(footprint.bytes_per_item(RUN, "any"), [10] * 5)
            self.assertEqual(footprint.bytes_per_item(RUN, "any", footprint.TTL_S), [14] * 5)

    def test_only_the_last_third_of_requests_counts(self) -> None:
        self.assertEqual(footprint.replay([[1, 2, 3, 4], [5, 6, 7, 8], [1, 5, 8, 9]], Keeper()), 0.25)

    def test_a_limit_is_set_anew_until_the_memory_is_right(self) -> None:
        with caches(1, 25):
            found = footprint.full_at(RUN, "any", 70, lambda _: None)
        self.assertAlmostEqual(found.resident_mb, 70, delta=1)
        self.assertEqual(found.limit_mb, found.resident_mb - 25)

    def test_unequal_memory_is_not_compared(self) -> None:
        with caches(0, 80), self.assertRaisesRegex(Failed, "no limit brings any within 1.5% of 70 MB"):
            footprint.full_at(RUN, "any", 70, lambda _: None)


if __name__ == "__main__":
    unit.run()
