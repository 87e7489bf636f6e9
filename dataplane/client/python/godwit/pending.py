# SPDX-License-Identifier: BSD-3-Clause
"""The calls of an AsyncClient that wait for results, and the collecting of those results from libgodwit.

A signal handler can raise between any two lines here. So each step may be repeated, and a call is forgotten only when it has ended.
"""
import ctypes
import itertools
from array import array
from asyncio import Future
from typing import Any, Callable

from godwit import native, operation
from godwit.batch import spans_of
from godwit.call import Call
from godwit.errors import error_of, failure_of
from godwit.handle import Handle
from godwit.native import LIBRARY, Status
from godwit.operation import Operation
from godwit.stages import Stages

# A call with more operations submits them in parts of this size, so that none waits its time-out away behind the others.
PART_SIZE_MAX = 4096
COMPLETIONS_MAX = 1024
# The tag of an operation has the number of its call above these bits, and its index in the call in them.
INDEX_BITS = 28
INDEX_MASK = (1 << INDEX_BITS) - 1


def is_awaited(future: Future[Any]) -> bool:
    return not future.done() and not future.get_loop().is_closed()


class Work:
    """The operations of a batch, or the keys that it reads. 'combine' makes the call's result from their outcomes."""
    __slots__ = ("future", "operations", "keys", "combine", "count", "submitted", "outcomes", "has_failed", "stages")

    def __init__(self, future: Call[Any], operations: list[Operation[Any]], keys: list[bytes],
                 combine: Callable[[list[Any]], Any]) -> None:
        self.future, self.operations, self.keys, self.combine = future, operations, keys, combine
        self.count = len(operations or keys)
        self.submitted = 0
        self.outcomes: dict[int, Any] = {}
        self.has_failed = False
        self.stages = Stages(operations) if len(operations) > 1 else None
        if self.stages:
            self.operations = self.stages.operations

    def operation_at(self, index: int) -> Operation[Any]:
        return operation.get(self.keys[index]) if self.keys else self.operations[index]

    def fail(self, index: int, error: Exception) -> None:
        self.has_failed = True
        self.outcomes[index] = error

    def finish(self) -> None:
        outcomes = [*map(self.outcomes.__getitem__, range(self.count))]
        if self.stages:
            outcomes = self.stages.in_given_order(outcomes)
        if self.has_failed and (failure := failure_of(outcomes)):
            self.future.set_exception(failure)
        else:
            self.future.set_result(self.combine(outcomes))


class Pending:
    """The calls that wait on one handle."""

    def __init__(self, handle: Handle, part_size: int) -> None:
        self._handle = handle
        self._part_size = min(part_size, PART_SIZE_MAX)
        # Calls of one operation are found by its tag, and batches by their number.
        self._singles: dict[int, tuple[Future[Any], Operation[Any]]] = {}
        self._works: dict[int, Work] = {}
        # The library has yet to be told that the operations with these tags are cancelled.
        self._cancelled: set[int] = set()
        self._numbers = itertools.count(1)
        # The latest call was a single operation, and found no other call waiting.
        self._was_alone = False
        self._refusal = ctypes.c_int()
        self._completions = (native.Completion * COMPLETIONS_MAX)()
        self._refusal_address, self._completions_address = ctypes.addressof(self._refusal), ctypes.addressof(self._completions)
        self._first = self._completions[0]
        self._bytes = memoryview(self._completions).cast("B")
        # The array may have results that no call has got, because an exception came between.
        self._has_unread = False
        self._is_closing = False

    def follows_lone_call(self) -> bool:
        """Returns whether the latest call was alone, and has ended."""
        return self._was_alone and not self._singles

    def add_one(self, wanted: Operation[Any], future: Call[Any]) -> None:
        """Submits the operation of a call, or raises if the library refuses it."""
        future._tag = tag = next(self._numbers) << INDEX_BITS
        self._was_alone = not self._singles and not self._works
        self._singles[tag] = future, wanted
        if not LIBRARY.godwit_enqueue(self._handle.pointer, ctypes.addressof(wanted.native), 1, tag, self._refusal_address):
            del self._singles[tag]
            raise error_of(self._refusal.value, wanted.name(), key=wanted.key)

    def add_batch(self, work: Work) -> None:
        """Submits the first part of a batch. An operation that the library refuses fails alone."""
        number = next(self._numbers)
        work.future._tag = number << INDEX_BITS
        self._was_alone = False
        self._works[number] = work
        self._go_on(number, work)

    def note_cancelled(self, tag: int) -> None:
        """Has the next collect() withdraw the call whose first operation has this tag. Only a batch's latest part is in the library."""
        work = self._works.get(tag >> INDEX_BITS)
        end = work.submitted if work else 1
        self._cancelled.update(range(tag + max(end - self._part_size, 0), tag + end))

    def collect(self) -> int:
        """Lets the library send and receive, and ends the calls that have all their results. Returns the number of new results."""
        if self._cancelled:
            self._withdraw_cancelled()
        if self._has_unread:
            self._deliver(COMPLETIONS_MAX)
        self._has_unread = True
        count: int = LIBRARY.godwit_collect(self._handle.pointer, self._completions_address, COMPLETIONS_MAX)
        if count == 1 and not self._works:
            self._end_single(self._first.tag, self._first.result)
        elif count:
            self._deliver(count)
        self._has_unread = False
        return count

    def close(self) -> None:
        """Ends all calls. Each operation says whether it may have been executed."""
        self._is_closing = True
        LIBRARY.godwit_cancel(self._handle.pointer)
        while self.collect():
            pass

    def _withdraw_cancelled(self) -> None:
        """Ends all cancelled operations in one pass of the library, and collects their results, which count for pending_max."""
        tags = array("Q", sorted(self._cancelled))
        LIBRARY.godwit_cancel_tags(self._handle.pointer, *tags.buffer_info())
        self._cancelled.difference_update(tags)  # A signal handler may have cancelled another call meanwhile.
        for _ in range(0, len(tags), COMPLETIONS_MAX):
            self.collect()

    def _deliver(self, count: int) -> None:
        """Skips the results that have been delivered before, because their values may be gone."""
        find, copy, results = self._works.get, ctypes.string_at, self._bytes[:count * native.COMPLETION.size]
        for place, (tag, status, value, size) in enumerate(native.COMPLETION.iter_unpack(results)):
            work, index = find(tag >> INDEX_BITS), tag & INDEX_MASK
            if work is None:
                self._end_single(tag, self._completions[place].result)
                continue
            outcomes = work.outcomes
            if index in outcomes:
                pass
            elif work.keys and status < 2:  # This is OK or NOT_FOUND, and numbers are faster than their names.
                outcomes[index] = None if status else copy(value, size)
            else:
                try:
                    outcomes[index] = self._handle.outcome(work.operation_at(index), self._completions[place].result)
                except Exception as error:
                    if work.stages:
                        work.stages.note_failure(index, status)
                    work.fail(index, error)
            if len(outcomes) >= work.submitted:
                self._go_on(tag >> INDEX_BITS, work)

    def _end_single(self, tag: int, result: native.Result) -> None:
        """Ends the call of one operation, unless it has ended before."""
        if tag not in self._singles:
            return
        future, wanted = self._singles[tag]
        if is_awaited(future):
            try:
                outcome = self._handle.outcome(wanted, result)
            except Exception as error:
                future.set_exception(error)
            else:
                future.set_result(outcome)
        del self._singles[tag]

    def _go_on(self, number: int, work: Work) -> None:
        """Submits the next part of a call that waits for no result, or ends the call."""
        is_wanted = is_awaited(work.future)
        while is_wanted and len(work.outcomes) >= work.submitted < work.count:
            try:
                self._submit_part(number, work)
            except BaseException:  # It is not known how much of the part has been submitted.
                work.future.cancel()
                self._works.pop(number)
                raise
        if len(work.outcomes) < work.submitted:
            return
        if is_wanted:
            work.finish()
        del self._works[number]

    def _submit_part(self, number: int, work: Work) -> None:
        start, end = work.submitted, min(work.submitted + self._part_size, work.count)
        if work.keys:
            spans, _joined = spans_of(work.keys[start:end])
            enqueue, address, size = LIBRARY.godwit_enqueue_gets, spans.buffer_info()[0], 2 * spans.itemsize
        else:
            end = min(end, work.stages.end_of_stage(start)) if work.stages else end
            packed = bytearray().join([wanted.native for wanted in work.operations[start:end]])
            enqueue, address = LIBRARY.godwit_enqueue, ctypes.addressof(ctypes.c_char.from_buffer(packed))
            size = ctypes.sizeof(native.Operation)
        index, stop, work.submitted = start, -1, end
        while index < end:
            if index > stop:
                stop = work.stages.first_too_late(index, end) if work.stages and not self._is_closing else end
            self._refusal.value = Status.CLOSED
            if index < stop and not self._is_closing:
                index += enqueue(self._handle.pointer, address + (index - start) * size, stop - index, number << INDEX_BITS | index,
                                 self._refusal_address)
            if index < end:
                refused = work.operation_at(index)
                work.fail(index, error_of(self._refusal.value if index < stop else Status.TIMEOUT, refused.name(), key=refused.key))
                index += 1
