# SPDX-License-Identifier: BSD-3-Clause
"""What the store should answer, whichever door a request takes: a dictionary."""
import re
from typing import NamedTuple

VALUE_SIZE_MAX = 1 << 20  # the default of storage.value_size_max
PADDED = re.compile(rb"\s*\+?(\d{1,20})(\s.*)?", re.DOTALL)  # a number, as memcached reads it

READS = ("get", "exists", "ttl")
STORES = ("set", "add", "replace", "cas")
KINDS = READS + STORES + ("delete", "delete_version", "append", "prepend", "increment", "count", "touch", "get_and_touch")


class Failure(Exception):
    """The product did not do what it should."""


class Request(NamedTuple):
    kind: str
    key: bytes
    value: bytes = b""
    ttl: int = 0  # seconds; 0 = for ever
    flags: int = 0
    version: int = 0
    delta: int = 0
    initial: int | None = None

    def __str__(self):
        details = "".join(f" {name}={brief(field)}" for name, field in zip(self._fields[2:], self[2:]) if field)
        return f"{self.kind} {brief(self.key)}{details}"


class Answer(NamedTuple):
    """A field is None if the door does not tell it.

    status: ok, missing, conflict (the key exists, or has another version), refused (missing or conflict), not_a_number, too_large,
    full; or busy, which means that nothing was done and that the request may be sent again.
    """
    status: str
    value: bytes | None = None
    flags: int | None = None
    version: int | None = None
    number: int | None = None
    ttl: float | None = None  # seconds; 0 = for ever

    def __str__(self):
        return self.status + "".join(f" {name}={brief(field)}" for name, field in zip(self._fields[1:], self[1:]) if field is not None)


FLUSH = Request("flush", b"all")
MISSING = Answer("missing")
CONFLICT = Answer("conflict")
OK = Answer("ok")


class Item(NamedTuple):
    value: bytes
    flags: int
    ttl: int
    version: int | None = None  # None: no door has told it yet
    has_xmeta: bool = False  # memcached's door has touched it, and tells 'cas' instead of the version
    cas: int | None = None


def brief(field):
    return f"{field[:24]!r}...({len(field)} bytes)" if isinstance(field, bytes) and len(field) > 32 else repr(field)


def calculate(request, item):
    if item is None:
        if request.initial is None:
            return MISSING, None
        return Answer("ok", number=request.initial), Item(b"%d" % request.initial, 0, request.ttl)
    is_signed = request.kind == "increment"
    valid = range(-2**63, 2**63) if is_signed else range(2**64)
    if not re.fullmatch(rb"-?\d+" if is_signed else rb"\d+", item.value) or len(item.value) > 20 or int(item.value) not in valid:
        return Answer("not_a_number"), item
    number = int(item.value) + request.delta
    if not is_signed:
        number = max(number, 0) % 2**64
    if number not in valid:
        return Answer("not_a_number"), item
    return Answer("ok", number=number), Item(b"%d" % number, item.flags, item.ttl)


def execute(request, item):
    """The answer, and the item afterwards. None is no item."""
    kind = request.kind
    if kind in ("increment", "count"):
        return calculate(request, item)
    if kind == "flush":
        return OK, None
    if len(request.value) > VALUE_SIZE_MAX:
        return Answer("too_large"), item
    if item is None and kind not in ("set", "add"):
        return MISSING, None
    if item is not None and (kind == "add" or kind in ("cas", "delete_version") and request.version != item.version):
        return CONFLICT, item
    if kind in STORES:
        return OK, Item(request.value, request.flags, request.ttl)
    if kind in ("append", "prepend"):
        value = item.value + request.value if kind == "append" else request.value + item.value
        return (OK, Item(value, item.flags, item.ttl)) if len(value) <= VALUE_SIZE_MAX else (Answer("too_large"), item)
    if kind in ("touch", "get_and_touch"):
        return Answer("ok", None if kind == "touch" else item.value, item.flags), item._replace(ttl=request.ttl, version=None)
    if kind in READS:
        return Answer("ok", item.value if kind == "get" else None, item.flags, item.version, ttl=item.ttl), item
    return OK, None


def agrees(answer, expected):
    if answer.status != expected.status:
        return answer.status == "refused" and expected.status in ("missing", "conflict")
    if answer.status != "ok":
        return True
    return (answer.value == expected.value and answer.number == expected.number and
            (answer.flags is None or expected.flags in (None, answer.flags)) and
            (answer.version is None or expected.version in (None, answer.version)) and
            # Times to live that a test looks at are whole hours, and no behaviour takes half an hour.
            (answer.ttl is None or round(answer.ttl / 3600) * 3600 == expected.ttl))


class Model:
    def __init__(self):
        self.items = {}

    def seen_by(self, door, key):
        """The item, with the version that this door tells. None is no item."""
        item = self.items.get(key)
        return item._replace(version=item.cas) if item and item.has_xmeta and door.tells_cas else item

    def check(self, door, request, answer, or_else=()):
        """Raises a Failure unless the answer is right. 'or_else' has statuses that are right as well, and change nothing; but
        'missing' says that the item was evicted.
        """
        if request.kind == "flush" and answer == OK:  # in a pipeline
            self.items.clear()
            return
        before = self.seen_by(door, request.key)
        expected, after = execute(request, before)
        padded = door.counts_padded_numbers and request.kind == "count" and before and PADDED.fullmatch(before.value)
        if padded and int(padded[1]) < 2**64:
            expected, after = execute(request, before._replace(value=b"%d" % int(padded[1])))
        stamps = door.tells_cas and request.kind in ("touch", "get_and_touch") and answer.status == expected.status == "ok"
        if stamps:
            expected = expected._replace(version=before.version)
            after = after._replace(version=before.version, has_xmeta=True)
        if not agrees(answer, expected):
            if answer.status not in or_else:
                raise Failure(f"{door}: {request}: expected {expected}, not {answer}")
            after = None if answer.status == "missing" else before
        if after is None:
            self.items.pop(request.key, None)
            return
        if answer.status == "ok" and answer.version is not None and after.version is None:
            if before is not None and after is not before and answer.version == before.version and after.value != before.value:
                raise Failure(f"{door}: {request}: another value has the same version {answer.version}")
            after = after._replace(version=answer.version)
        if after.has_xmeta and door.tells_cas:
            after = after._replace(cas=after.version, version=None if stamps else self.items[request.key].version)
        self.items[request.key] = after

    def ask(self, door, request, or_else=()):
        answer = door.ask(request)
        self.check(door, request, answer, or_else)
        return answer

    def ask_many(self, door, requests, or_else=()):
        """Their keys differ, unless all are reads or the door keeps their order."""
        answers = door.ask_many(requests)
        for request, answer in zip(requests, answers, strict=True):
            self.check(door, request, answer, or_else)
        return answers

    def read(self, door, keys, or_else=()):
        return self.ask_many(door, [Request("get", key) for key in keys], or_else)

    def flush(self, door):
        door.flush()
        self.items.clear()
