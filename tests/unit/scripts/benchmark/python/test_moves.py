#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""What the benchmark of moves computes: its layout, quantiles of histograms, and medians."""
import pathlib
import sys
import unittest

TOP = pathlib.Path(__file__).resolve().parents[5]
sys.dont_write_bytecode = True
sys.path += [str(TOP / "scripts"), str(TOP / "tests/unit/dataplane/client/python")]

import unit  # noqa: E402
from benchmark.layout import Layout, choose_layout  # noqa: E402
from benchmark.move_round import medians, quantile_us  # noqa: E402


def histogram(*counts):
    return {f'waits_bucket{{le="{limit}"}}': count for limit, count in zip(("1e-06", "0.0001", "0.002", "+Inf"), counts)}


class Layouts(unittest.TestCase):
    def test_up_to_five_cpus_the_data_plane_takes_turns_on_one(self):
        for cpus in ({3, 7}, {3, 7, 8, 9, 10}):
            self.assertEqual(choose_layout(cpus), Layout(generator=3, workers=(3, 3), controls=((7,), (7,)), script=7))
            self.assertTrue(choose_layout(cpus).takes_turns)

    def test_from_six_cpus_on_no_cpu_is_shared_or_left_out(self):
        for count in 6, 7, 16:
            layout = choose_layout(range(count))
            used = [layout.generator, *layout.workers, *layout.controls[0], *layout.controls[1], layout.script]
            self.assertEqual(sorted(used), list(range(count)))
            self.assertTrue(all(layout.controls))
            self.assertFalse(layout.takes_turns)

    def test_one_cpu_has_everything(self):
        self.assertEqual(choose_layout({5}).cpus, [5])


class Figures(unittest.TestCase):
    def test_a_quantile_is_of_what_came_in_between(self):
        before, after = histogram(1000, 1000, 1000, 1000), histogram(1001, 1006, 1010, 1010)
        self.assertEqual(quantile_us("waits", 0.5, before, after), 100)
        self.assertEqual(quantile_us("waits", 0.999, before, after), 2000)

    def test_beyond_all_buckets_it_is_the_last_limit(self):
        self.assertEqual(quantile_us("waits", 0.5, {}, histogram(0, 0, 0, 4)), 2000)

    def test_there_is_none_without_a_histogram_or_without_counts(self):
        self.assertIsNone(quantile_us("other", 0.5, {}, histogram(1, 1, 1, 1)))
        self.assertIsNone(quantile_us("waits", 0.5, histogram(1, 1, 1, 1), histogram(1, 1, 1, 1)))

    def test_medians_leave_out_rounds_without_the_figure(self):
        found = medians([{"a": 1, "b": None, "c": None}, {"a": 9, "b": 4, "c": None}, {"a": 2, "b": 6, "c": None}])
        self.assertEqual((found["a"], found["b"], found["c"]), (2, 5, None))


if __name__ == "__main__":
    unit.run()
