# SPDX-License-Identifier: BSD-3-Clause
"""Keeps the order of an AsyncClient's batch for each key.

Operations that are in flight together may pass each other. So a batch is sent in stages, and each waits for the one before it. An
operation takes the earliest stage that its key allows.
"""
import bisect
from typing import Any

from godwit.native import Opcode, Status
from godwit.operation import Operation

READS = {Opcode.GET, Opcode.GET_FLAGS, Opcode.EXISTS, Opcode.TTL}
TIMED_OUT = {Status.UNKNOWN, Status.TIMEOUT, Status.NO_SERVER, Status.NOT_OWNER, Status.RETRY, Status.UNAVAILABLE, Status.TOO_FEW_COPIES}


def passing_kind(wanted: Operation[Any]) -> object:
    """Returns equal values for operations on one key whose order cannot change the item, and None if the order always matters."""
    native = wanted.native
    if native.opcode in READS:
        return "read"
    # The higher bits of an opcode only choose a variant.
    if native.opcode & 0xFF != Opcode.INCREMENT:
        return None
    return (native.opcode, native.delta, native.initial, native.ttl_ms) if native.has_initial else "increment"


class Stages:
    """The operations of a batch, in the order in which they are sent. Indexes refer to that order."""

    def __init__(self, operations: list[Operation[Any]]) -> None:
        uses: dict[bytes, tuple[int, object]] = {}
        stages: list[int] = []
        for wanted in operations:
            kind = passing_kind(wanted)
            stage, last_kind = uses.get(wanted.key, (-1, None))
            stage += kind is None or kind != last_kind
            uses[wanted.key] = stage, kind
            stages.append(stage)
        self._places = sorted(range(len(stages)), key=stages.__getitem__)
        self._stages = sorted(stages)
        self._timed_out: set[bytes] = set()
        self.operations = [operations[place] for place in self._places]

    def end_of_stage(self, index: int) -> int:
        return bisect.bisect_right(self._stages, self._stages[index])

    def note_failure(self, index: int, status: int) -> None:
        if status in TIMED_OUT:
            self._timed_out.add(self.operations[index].key)

    def first_too_late(self, start: int, end: int) -> int:
        """Returns the index of the first operation whose key has timed out, or 'end'.

        Such an operation is not sent. It would wait for a timeout of its own, and a write with an unknown outcome could pass it.
        """
        if not self._timed_out:
            return end
        return next((index for index in range(start, end) if self.operations[index].key in self._timed_out), end)

    def in_given_order(self, outcomes: list[Any]) -> list[Any]:
        given = outcomes.copy()
        for place, outcome in zip(self._places, outcomes):
            given[place] = outcome
        return given
