# SPDX-License-Identifier: BSD-3-Clause
"""Operations as values: what they take, and what their results mean. Client and AsyncClient have a method for each."""
import ctypes
import enum
import math
from typing import Any, AnyStr, Callable, Generic, Iterable, Mapping, NamedTuple, Optional, TypeVar, Union

from godwit import native
from godwit.errors import error_of
from godwit.native import Opcode, Status

T = TypeVar("T")
Key = Union[str, bytes]
Value = Union[bytes, bytearray, memoryview]
VERSIONS = (1, native.NO_VERSION - 1)
NUMBERS = (-2**63, 2**63 - 1)
COUNTS = (0, 2**64 - 1)
FLAGS = (0, 2**32 - 1)
TAKE_A_VALUE = frozenset((Opcode.SET, Opcode.ADD, Opcode.REPLACE, Opcode.CAS, Opcode.APPEND, Opcode.PREPEND))


class Unchecked(enum.Enum):
    """The default version of delete(). None cannot serve for that, because a refused add() or cas() returns None."""
    ANY_VERSION = enum.auto()


ANY_VERSION = Unchecked.ANY_VERSION


class Item(NamedTuple):
    """A value, the version that cas() and delete() compare, and its client flags if they were asked for."""
    value: bytes
    version: int
    flags: Optional[int] = None


def check_type(is_right: bool, rule: str, argument: object) -> None:
    """Raises a TypeError that states the rule, unless the argument is right."""
    if not is_right:
        raise TypeError(f"{rule}, not {type(argument).__name__}")


def check_seconds(name: str, seconds: object) -> None:
    check_type(hasattr(seconds, "__float__") and not isinstance(seconds, bool), f"{name} is a number of seconds", seconds)


def list_keys(keys: Iterable[T]) -> list[T]:
    """Refuses a single key, whose letters would otherwise be taken for keys."""
    check_type(not isinstance(keys, (str, bytes, bytearray, memoryview)), "keys are a list, such as [key]", keys)
    return list(keys)


def pairs_of(items: Mapping[AnyStr, Value]) -> list[tuple[AnyStr, Value]]:
    check_type(hasattr(items, "items"), "items are a mapping from keys to values", items)
    return list(items.items())


def list_operations(operations: Iterable["Operation[Any]"]) -> list["Operation[Any]"]:
    listed = list(operations)
    for one in listed:
        check_type(isinstance(one, Operation), "an operation is what a function of godwit.operation returns", one)
    return listed


def encode_key(key: Key) -> bytes:
    """The key's bytes; text is UTF-8."""
    try:
        data = key.encode() if isinstance(key, str) else key
    except UnicodeEncodeError as error:  # Its repr() would show the key.
        error.object = "?" * len(error.object)
        error.args = (error.encoding, error.object, error.start, error.end, error.reason)
        raise
    if not isinstance(data, bytes):
        raise TypeError(f"a key is str or bytes, not {type(key).__name__}")
    if not 0 < len(data) <= native.KEY_SIZE_MAX:
        raise ValueError(f"a key has 1 to {native.KEY_SIZE_MAX} bytes, not {len(data)}")
    return data


def encode_value(value: Optional[Value]) -> bytes:
    """The value's bytes; there is no guess at how other types should be stored."""
    if isinstance(value, bytes):
        return value
    if value is None:
        raise TypeError('a value is bytes, not None; check whether the call that gave it has found an item, or pass b"" for no bytes')
    if not isinstance(value, (bytearray, memoryview)):
        raise TypeError(f"a value is bytes, not {type(value).__name__}; encode it first, for example with str(value).encode()")
    return bytes(value)


def encode_ttl(seconds: float) -> int:
    """Milliseconds to live, for calls that take 32 bits of them."""
    _check_ttl(seconds, native.TTL_MS_MAX / 1000)
    return math.ceil(seconds * 1000)


def is_long(ttl: float) -> bool:
    """Whether a time to live has to be sent in seconds."""
    check_seconds("a TTL", ttl)
    return ttl > native.TTL_MS_MAX / 1000


def _check_ttl(seconds: float, most: float) -> None:
    check_seconds("a TTL", seconds)
    if not 0 < seconds <= most:
        raise ValueError(f"a TTL is above 0 and at most {int(most)} seconds, or None for ever; not {seconds}")


def checked(name: str, number: int, least: int, most: int) -> int:
    """The number; ctypes would cut off what does not fit."""
    check_type(hasattr(number, "__index__"), f"{name} is an integer", number)
    if not least <= number <= most:
        raise ValueError(f"{name} is {least} to {most}, not {'less' if number < least else 'more'}")
    return number


def _checked_version(version: int) -> int:
    """Refuses the results that are no version: None of a refused write, and True or False of touch() and exists()."""
    if version is None or isinstance(version, bool):
        raise TypeError(f"a version is an integer, not {version}; pass that of get_item(), or of a write that has succeeded. "
                        "To delete any version, leave the argument out")
    return checked("a version", version, *VERSIONS)


class Operation(Generic[T]):
    """One operation that was not sent yet. 'read' makes its result; 'refusal' is the result when the item is not as it has to be."""
    __slots__ = ("native", "key", "read", "refusal")

    def __init__(self, opcode: Opcode, key: Key, read: Callable[[native.Result], T], refusal: T, value: Optional[Value] = None,
                 ttl: Optional[float] = None, version: int = 0, flags: Optional[int] = None) -> None:
        self.key = data = encode_key(key)
        self.read = read
        self.refusal = refusal
        self.native = native.Operation(opcode, data, len(data))
        if value is not None or opcode in TAKE_A_VALUE:
            self.native.value = data = encode_value(value)
            self.native.value_size = len(data)
        if version:
            self.native.version = version
        if flags is not None:
            self.native.opcode = Opcode[opcode.name + "_FLAGS"]
            self.native.delta = checked("flags", flags, *FLAGS)
        if ttl is not None:
            _check_ttl(ttl, native.TTL_SECONDS_MAX)
            native.LIBRARY.godwit_operation_set_ttl(ctypes.addressof(self.native), math.ceil(ttl * 1000))

    def outcome(self, result: native.Result) -> T:
        """What the caller gets for a result of the library, or an error. Copies the value."""
        status = result.status
        if not status:  # This is OK, and a number is faster than its name.
            return self.read(result)
        if status <= Status.VERSION_MISMATCH:
            return self.refusal
        raise error_of(status, self.name(), key=self.key)

    def name(self) -> str:
        """Names the operation for messages, which must not have its key."""
        return Opcode(self.native.opcode & ~native.OP_TTL_SECONDS).name.lower()


# ---- what is read from a result ----

def _value(result: native.Result) -> bytes:
    value: bytes = result.value[:result.value_size]
    return value


def _item(result: native.Result) -> Item:
    return Item(_value(result), result.version)


def _item_with_flags(result: native.Result) -> Item:
    return Item(_value(result), result.version, result.number)


def _version(result: native.Result) -> int:
    return int(result.version)


def _number(result: native.Result) -> int:
    return int(result.number)


def _count(result: native.Result) -> int:
    return int(result.number) % 2**64


def _seconds(result: native.Result) -> float:
    return math.inf if result.ttl_ms == native.TTL_NEVER else float(result.ttl_ms / 1000)


def _done(_: native.Result) -> bool:
    return True


# ---- the operations: Client has a method for each, which says what it does ----

def get(key: Key) -> Operation[Optional[bytes]]:
    return Operation(Opcode.GET, key, _value, None)


def get_item(key: Key, with_flags: bool = False) -> Operation[Optional[Item]]:
    return Operation(Opcode.GET, key, _item_with_flags, None, flags=0) if with_flags else Operation(Opcode.GET, key, _item, None)


def get_and_touch(key: Key, ttl: Optional[float]) -> Operation[Optional[bytes]]:
    return Operation(Opcode.GET_AND_TOUCH, key, _value, None, ttl=ttl)


def get_item_and_touch(key: Key, ttl: Optional[float]) -> Operation[Optional[Item]]:
    return Operation(Opcode.GET_AND_TOUCH, key, _item, None, ttl=ttl)


def set(key: Key, value: Value, ttl: Optional[float] = None, flags: Optional[int] = None) -> Operation[int]:
    return Operation(Opcode.SET, key, _version, 0, value=value, ttl=ttl, flags=flags)


def add(key: Key, value: Value, ttl: Optional[float] = None, flags: Optional[int] = None) -> Operation[Optional[int]]:
    return Operation(Opcode.ADD, key, _version, None, value=value, ttl=ttl, flags=flags)


def replace(key: Key, value: Value, ttl: Optional[float] = None, flags: Optional[int] = None) -> Operation[Optional[int]]:
    return Operation(Opcode.REPLACE, key, _version, None, value=value, ttl=ttl, flags=flags)


def cas(key: Key, value: Value, version: int, ttl: Optional[float] = None, flags: Optional[int] = None, *,
        keep_ttl: bool = False) -> Operation[Optional[int]]:
    if keep_ttl and ttl is not None:
        raise ValueError("give either 'ttl' or 'keep_ttl', not both")
    wanted = Operation(Opcode.CAS, key, _version, None, value=value, ttl=ttl, version=_checked_version(version), flags=flags)
    if keep_ttl:
        wanted.native.opcode = Opcode.CAS_KEEP_TTL
    return wanted


def append(key: Key, value: Value) -> Operation[Optional[int]]:
    return Operation(Opcode.APPEND, key, _version, None, value=value)


def prepend(key: Key, value: Value) -> Operation[Optional[int]]:
    return Operation(Opcode.PREPEND, key, _version, None, value=value)


def delete(key: Key, version: Union[int, Unchecked] = ANY_VERSION) -> Operation[bool]:
    return Operation(Opcode.DELETE, key, _done, False, version=0 if isinstance(version, Unchecked) else _checked_version(version))


def _with_numbers(wanted: Operation[T], delta: int, initial: Optional[int], initials: tuple[int, int]) -> Operation[T]:
    if wanted.native.ttl_ms and initial is None:
        raise ValueError("a TTL is for a new counter only: give 'initial' as well, or call touch()")
    wanted.native.delta = checked("delta", delta, *NUMBERS)
    if initial is not None:
        wanted.native.has_initial = True
        wanted.native.initial = checked("initial", initial, *initials)
    return wanted


def increment(key: Key, delta: int = 1, initial: Optional[int] = None, ttl: Optional[float] = None) -> Operation[Optional[int]]:
    return _with_numbers(Operation(Opcode.INCREMENT, key, _number, None, ttl=ttl), delta, initial, NUMBERS)


def count(key: Key, delta: int = 1, initial: Optional[int] = None, ttl: Optional[float] = None) -> Operation[Optional[int]]:
    return _with_numbers(Operation(Opcode.COUNT, key, _count, None, ttl=ttl), delta, initial, COUNTS)


def touch(key: Key, ttl: Optional[float]) -> Operation[bool]:
    return Operation(Opcode.TOUCH, key, _done, False, ttl=ttl)


def exists(key: Key) -> Operation[bool]:
    return Operation(Opcode.EXISTS, key, _done, False)


def ttl(key: Key) -> Operation[Optional[float]]:
    return Operation(Opcode.TTL, key, _seconds, None)
