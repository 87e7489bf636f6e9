#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""What the benchmark of changes computes: its series, its table, and when the partitions count as placed."""
import contextlib
import io
import pathlib
import sys
import unittest

TOP = pathlib.Path(__file__).resolve().parents[5]
sys.dont_write_bytecode = True
sys.path += [str(TOP / "scripts"), str(TOP / "tests/unit/dataplane/client/python")]

import unit  # noqa: E402
from benchmark.changes import series_for, show_table, summary_of  # noqa: E402
from benchmark.godwit_operator import is_balanced  # noqa: E402
from benchmark.pair import Node  # noqa: E402


def one_round(seconds: float, failed: int = 0) -> dict[str, float]:
    return {"seconds": seconds, "p99_ms": 10 * seconds, "slow": 1000 * seconds, "repeated": 0, "failed": failed}


def printed_row(**by_server: list[dict[str, float]]) -> str:
    with contextlib.redirect_stdout(io.StringIO()) as output:
        show_table({"join": {server: summary_of(rounds) for server, rounds in by_server.items()}}, list(by_server))
    return output.getvalue().splitlines()[-1]


class SeeingNode(Node):
    """Each word of 'places' is a partition: its owner, and then its replicas."""

    def __init__(self, places: str, state: str = "owned") -> None:
        self.rows = [{"owner": word[0], "backups": list(word[1:]), "state": state} for word in places.split()]

    def partitions(self) -> list[dict[str, object]]:
        return self.rows


class Series(unittest.TestCase):
    def test_rows_of_other_parts_choose_all_changes(self) -> None:
        self.assertEqual(series_for(["v1000"]), [("join", "leave"), ("repair",), ("restart",)])

    def test_a_leave_needs_a_join_but_a_join_needs_no_leave(self) -> None:
        self.assertEqual(series_for(["leave"]), [("join", "leave")])
        self.assertEqual(series_for(["restart", "join"]), [("join",), ("restart",)])


class Table(unittest.TestCase):
    def test_it_has_medians_but_hides_no_failed_request(self) -> None:
        row = printed_row(Godwit=[one_round(1), one_round(9, failed=2), one_round(0.5)], Valkey=[one_round(4)] * 3)
        self.assertEqual(row, "| a join | 1.00; 4.00 | 0.25 | 10.0; 40.0 | 1,000; 4,000 | 0; 0 | 2; 0 |")

    def test_without_valkey_it_has_no_ratio(self) -> None:
        self.assertEqual(printed_row(Godwit=[one_round(1)]), "| a join | 1.00 |  | 10.0 | 1,000 | 0 | 0 |")


class Places(unittest.TestCase):
    def test_a_join_is_not_over_before_the_new_node_has_its_share(self) -> None:
        self.assertFalse(is_balanced(SeeingNode("ab ab bc ca"), "abcd"))
        self.assertTrue(is_balanced(SeeingNode("ab bc cd da ab"), "abcd"))

    def test_a_repair_is_not_over_while_a_copy_is_missing_or_on_the_dead_node(self) -> None:
        for places in "ab b", "ab bc", "ab ca":
            self.assertFalse(SeeingNode(places).sees_copies_on("ab"), places)
        self.assertFalse(SeeingNode("ab ba", state="fenced").sees_copies_on("ab"))
        self.assertTrue(SeeingNode("ab ba").sees_copies_on("ab"))


if __name__ == "__main__":
    unit.run()
