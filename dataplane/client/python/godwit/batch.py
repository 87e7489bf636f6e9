# SPDX-License-Identifier: BSD-3-Clause
"""Many operations in one call of libgodwit. Arrays are filled and read whole: an object for each field would take most of the time."""
import ctypes
import itertools
from array import array
from typing import Any, AnyStr, Mapping, Optional

from godwit import native, operation
from godwit.errors import failure_of
from godwit.handle import Handle
from godwit.native import LIBRARY, Status
from godwit.operation import Operation, Value


def _results(count: int) -> "array[int]":
    """Room for so many struct godwit_result."""
    return array("L", bytes(native.RESULT.size * count))


def spans_of(pieces: list[bytes]) -> tuple["array[int]", bytes]:
    """Pointer and size of each piece: an array of struct godwit_key, or of struct godwit_pair if keys and values take turns. It
    points into the bytes that come with it."""
    joined = b"".join(pieces)
    sizes = array("L", map(len, pieces))
    start = ctypes.cast(ctypes.c_char_p(joined), ctypes.c_void_p).value or 0
    spans = sizes + sizes
    spans[0::2] = array("L", itertools.accumulate(sizes, initial=start))[:-1]
    spans[1::2] = sizes
    return spans, joined


def _outcomes(handle: Handle, operations: list[Operation[Any]], results: "array[int]") -> list[Any]:
    """What each operation gave. Raises if some failed."""
    outcomes = []
    for number, wanted in enumerate(operations):
        try:
            outcomes.append(handle.outcome(wanted, native.Result.from_buffer(results, number * native.RESULT.size)))
        except Exception as error:
            outcomes.append(error)
    failure = failure_of(outcomes)
    if failure:
        raise failure
    return outcomes


def execute(handle: Handle, operations: list[Operation[Any]]) -> list[Any]:
    """What each operation gave."""
    results = _results(len(operations))
    packed = b"".join([wanted.native for wanted in operations])  # points to keys and values that the operations keep
    LIBRARY.godwit_execute(handle.pointer, packed, len(operations), results.buffer_info()[0])
    return _outcomes(handle, operations, results)


def get_many(handle: Handle, keys: list[AnyStr]) -> dict[AnyStr, bytes]:
    """The values of those keys that there are."""
    results = _results(len(keys))
    spans, _joined = spans_of([operation.encode_key(key) for key in keys])
    LIBRARY.godwit_get_many(handle.pointer, spans.buffer_info()[0], len(keys), results.buffer_info()[0])
    copy = ctypes.string_at
    found = {key: copy(value, size) for key, (status, value, size, _, _, _) in zip(keys, native.RESULT.iter_unpack(results)) if not status}
    if len(found) < len(keys) and any(status > Status.NOT_FOUND for status, *_ in native.RESULT.iter_unpack(results)):
        _outcomes(handle, [operation.get(key) for key in keys], results)
    return found


def set_many(handle: Handle, items: Mapping[AnyStr, Value], ttl: Optional[float]) -> None:
    """Stores a value for each key."""
    pairs = operation.pairs_of(items)
    if ttl is not None and operation.is_long(ttl):
        execute(handle, [operation.set(key, value, ttl) for key, value in pairs])
        return
    results = _results(len(items))
    pieces = [piece for key, value in pairs for piece in (operation.encode_key(key), operation.encode_value(value))]
    spans, _joined = spans_of(pieces)
    stored = LIBRARY.godwit_set_many(handle.pointer, spans.buffer_info()[0], len(items), 0 if ttl is None else operation.encode_ttl(ttl),
                                     results.buffer_info()[0])
    if stored < len(items):
        _outcomes(handle, [operation.set(key, value) for key, value in pairs], results)
