#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""What the benchmark of whole requests computes from known CPU times."""
import pathlib
import sys
import unittest

TOP = pathlib.Path(__file__).resolve().parents[5]
sys.dont_write_bytecode = True
sys.path += [str(TOP / "scripts"), str(TOP / "tests/unit/dataplane/client/python")]

import unit  # noqa: E402
from benchmark import applications  # noqa: E402
from benchmark.process import Failed  # noqa: E402


def one_round(application_us: float, servers_us: float) -> dict[str, list[float]]:
    return {"application_us": [application_us], "servers_us": [servers_us], "cost_us": [application_us + servers_us]}


class Applications(unittest.TestCase):
    def test_a_turn_counts_only_what_the_servers_spend_meanwhile(self) -> None:
        servers_us, asked = [5000.0], []

        def turn(line: float | str) -> dict[str, float]:
            asked.append(line)
            servers_us[0] += 700
            return {"requests": 100, "cpu_us": 300}

        with applications.load(turn, lambda: servers_us[0], "set_wait") as measure:
            self.assertEqual(measure(0.4), {"application_us": 3, "servers_us": 7, "cost_us": 10, "requests": 100})
        self.assertEqual(asked, ["set_wait 0.4"])

    def test_a_turn_without_a_request_fails(self) -> None:
        with applications.load(lambda _: {"requests": 0, "cpu_us": 1}, lambda: 0, "get") as measure:
            self.assertRaises(Failed, measure, 0.4)

    def test_a_set_is_compared_with_wait_first_and_then_without(self) -> None:
        costs = {"godwit": one_round(1, 3), "hiredis_cluster_port": one_round(2, 4), "hiredis_valkey": one_round(3, 5),
                 "hiredis_valkey_wait": one_round(4, 16)}
        self.assertEqual(list(applications.lines_of("C: SET", ["hiredis"], costs)), [
            ["C: SET", "hiredis", "1.0 + 3.0", "4.0 + 16.0", "0.20 (0.20 to 0.20)", "0.30 (0.30 to 0.30)"],
            ["the same, Valkey without `WAIT`", "hiredis", "1.0 + 3.0", "3.0 + 5.0", "0.50 (0.50 to 0.50)", "0.75 (0.75 to 0.75)"]])


if __name__ == "__main__":
    unit.run()
