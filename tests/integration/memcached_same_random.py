#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Says the same random pipelines to memcached and to a node, and expects the same responses. In binary, odd requests come first.

    memcached_same_random.py binary|text MEMCACHED NODE [SEED [PIPELINES]]     each server is HOST:PORT

Exits 0 when all responses were the same.
"""
import concurrent.futures
import random
import re
import socket
import struct
import sys
import time
from typing import Any

import memcached_packets as p
from memcached_packets import Request, Response

LAST = 0xfffffffe  # the opaque of the noop that ends a pipeline
KNOWN_CAS = 1  # stands for the CAS value that the server told last of the key
WRONG_CAS = 1 << 62
KNOWN, FORMER = "<known>", "<former>"  # in text: the CAS value that the server told last of the key, and the one before it
TOUCHES = (p.TOUCH, p.GAT, p.GATQ, p.GATK, p.GATKQ)
PAST = struct.pack(">I", 2592001)  # as an expiry
STORE = struct.pack(">II", 7, 0)

# memcached leaves blanks behind a number that got shorter, so nothing is appended to those keys.
NUMBERS = [b"n%d" % i for i in range(4)]
TEXTS = [b"t%d" % i for i in range(6)] + [b"k" * 250, b"\0 \r\n\xff"]

MOST = b"x" * 1000000
LONG_SET = [Request(p.SET, b"a", STORE, b"x"), Request(p.SETQ, b"a", STORE, MOST * 2), Request(p.GET, b"a")]
LONG_APPEND = [Request(p.SET, b"a", STORE, MOST), Request(p.REPLACE, b"a", STORE, MOST * 2), Request(p.APPEND, b"a", b"", MOST * 2),
               Request(p.APPEND, b"a", b"", MOST), Request(p.GETK, b"a"), Request(p.TOUCH, b"a", bytes(4))]
# The node gives one response of these in its own way. A store keeps the value of a refused set, and a failed append gets an error.
OWN_RESPONSES = [
    (LONG_SET, Response(p.GET, 0, 2, 1, STORE[:4], b"", b"x")),
    (LONG_APPEND, Response(p.APPEND, 3, 3, 0, b"", b"", b"Too large.")),
]


class Server:
    def __init__(self, address: str) -> None:
        host, port = address.split(":")
        self.address = (host, int(port))
        self.versions: dict[bytes, int] = {}
        self.writer = concurrent.futures.ThreadPoolExecutor(1)
        self.connect()

    def connect(self) -> None:
        self.connection = socket.create_connection(self.address, timeout=20)
        self.connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.stream = self.connection.makefile("rb")


class BinaryServer(Server):
    def say(self, said: bytes) -> list[Response | None]:
        """The responses up to that of a noop behind 'said', or to the connection's end, which is None."""
        sent = self.writer.submit(self.connection.sendall, said + Request(p.NOOP).packed(LAST))
        responses = [p.read_response(self.stream)]
        while responses[-1] and responses[-1].opaque != LAST:
            responses.append(p.read_response(self.stream))
        sent.result()
        if not responses[-1]:
            self.stream.close()
            self.connection.close()
            self.connect()
        return responses

    def ask(self, requests: list[Request] | bytes) -> list[Response | None]:
        if isinstance(requests, bytes):
            return self.say(requests)
        known = [r._replace(cas=self.versions.get(r.key, WRONG_CAS)) if r.cas == KNOWN_CAS else r for r in requests]
        responses = self.say(b"".join(request.packed(opaque) for opaque, request in enumerate(known)))
        return [self.normal(r, requests[r.opaque]) if r and r.opaque != LAST else r for r in responses]

    def normal(self, response: Response, request: Request) -> Response:
        """Without what differs on purpose. A CAS value becomes 1 if it is the key's last one, else 2.

        That of an item which expires at once means nothing.
        """
        if response.cas:
            is_gone = request.extras.endswith(PAST) and response.opcode not in TOUCHES
            is_same = is_gone or self.versions.get(request.key) == response.cas
            self.versions[request.key] = response.cas
            response = response._replace(cas=1 if is_same else 2)
        if response.opcode == p.VERSION and response.value.startswith(b"1.6."):
            return response._replace(value=b"1.6")
        if request.key in NUMBERS and response.extras:
            return response._replace(value=response.value.rstrip(b" "))
        return response


def odd_requests() -> list[list[Request]]:
    pipelines = []
    for opcode in [*range(0x26), 0x30, 0x80, 0xff]:
        is_known = opcode <= p.GATKQ and opcode not in (0x1b, 0x1f)
        for extras in (b"", bytes(4), bytes(8), bytes(20), bytes(3)):
            for key, value in ((b"", b""), (b"odd", b""), (b"odd", b"1"), (b"", b"1"), (b"k" * 251, b"")):
                # memcached loses its place in these: it skips too much, or reads the value as a request
                if (not is_known and (key or extras)) or (value and opcode in (p.STAT, *TOUCHES)):
                    continue
                if (opcode, key, extras) != (p.STAT, b"", b""):
                    pipelines.append([Request(p.DELETEQ, b"odd"), Request(opcode, key, extras, value)])
    return pipelines + [
        [Request(p.STAT, b"reset")],
        LONG_SET,
        LONG_APPEND,
        [Request(p.SET, b"a", STORE, b"1")],
        [Request(p.APPEND, b"a", b"", b"2", KNOWN_CAS), Request(p.INCREMENT, b"a", struct.pack(">QQI", 1, 0, 0))],
        [Request(p.FLUSH, b"", struct.pack(">I", 100000)), Request(p.GET, b"a"), Request(p.FLUSH), Request(p.GET, b"a")],
    ]


def odd_bytes() -> list[bytes]:
    noop = Request(p.NOOP).packed()
    return [
        noop + b"\x81" + noop[1:],
        noop + b"version\r\n".ljust(24),
        p.HEADER.pack(0x80, p.GET, 3, 0, 0, 0, 2, 5, 0) + b"key",
        p.HEADER.pack(0x80, p.SET, 3, 8, 0, 0, 10, 5, 0) + STORE + b"key",
        p.HEADER.pack(0x80, p.GET, 4, 0, 9, 9, 4, 0xffffffff, 9) + b"none",
    ]


def random_request(dice: random.Random, now: int) -> Request:
    key = dice.choice(NUMBERS + TEXTS)
    cas = dice.choice((0, 0, 0, KNOWN_CAS, KNOWN_CAS, WRONG_CAS))
    lasting = dice.choice((0, 0, 1000, 2592000, now + 1000, 0x90000000, 0xfffffffe))
    expiry = struct.pack(">I", lasting) if dice.random() < 0.9 else PAST
    size = dice.choice((0, 1, 10, 100, 1400, 8100 + dice.randrange(200))) if dice.random() < 0.95 else 100000
    value = b"%d" % dice.choice((0, 9, 100, 2**64 - 1)) if key in NUMBERS else (b"x" + dice.randbytes(size))[:size]
    kind = dice.choices(("get", "touch", "store", "extend", "delete", "count", "other"), (25, 10, 28, 12, 6, 17, 2))[0]
    if kind == "get":
        return Request(dice.choice((p.GET, p.GETQ, p.GETK, p.GETKQ)), key)
    if kind == "touch":
        return Request(dice.choice(TOUCHES), key, expiry)
    if kind == "store":
        opcode = dice.choice((p.SET, p.SETQ, p.ADD, p.ADDQ, p.REPLACE, p.REPLACEQ))
        return Request(opcode, key, struct.pack(">I", dice.choice((0, 1, 0xffffffff))) + expiry, value, cas)
    if kind == "extend":
        return Request(dice.choice((p.APPEND, p.APPENDQ, p.PREPEND, p.PREPENDQ)), dice.choice(TEXTS), b"", b"x" * (size % 9000), cas)
    if kind == "delete":
        return Request(dice.choice((p.DELETE, p.DELETEQ)), key, cas=cas)
    if kind == "count":
        extras = struct.pack(">QQI", dice.choice((0, 1, 50, 2**64 - 1)), dice.choice((0, 5, 2**64 - 1)), dice.choice((lasting, 0xffffffff)))
        opcode = dice.choice((p.INCREMENT, p.INCREMENTQ, p.DECREMENT, p.DECREMENTQ))
        return Request(opcode, dice.choice(NUMBERS), extras, cas=cas) if dice.random() < 0.8 else Request(opcode, b"word", extras)
    return dice.choice((Request(p.NOOP), Request(p.VERSION), Request(p.SETQ, b"word", STORE, b"word"), Request(p.FLUSHQ)))


class TextServer(Server):
    def __init__(self, address: str) -> None:
        super().__init__(address)
        self.former: dict[bytes, int] = {}

    def ask(self, commands: list[tuple[str, str]]) -> list[tuple[str, bytes]]:
        """Each command, which comes with its key, and its answer."""
        said = "".join(command.replace(KNOWN, str(self.versions.get(key.encode(), WRONG_CAS)))
                       .replace(FORMER, str(self.former.get(key.encode(), WRONG_CAS))) + "\r\nmn\r\n" for key, command in commands)
        sent = self.writer.submit(self.connection.sendall, said.encode())
        answers = [(command.replace("k" * 250, "k...")[:80], self.normal(key.encode(), b"".join(iter(self.line, b"MN\r\n"))))
                   for key, command in commands]
        sent.result()
        return answers

    def line(self) -> bytes:
        return self.stream.readline() or sys.exit("the connection was closed")

    def normal(self, key: bytes, answer: bytes) -> bytes:
        """Times are rounded, and a CAS value says whether it is the key's last one."""
        def compare(cas: re.Match[bytes]) -> bytes:
            if self.versions.get(key) == int(cas[2]):
                return cas[1] + b"SAME"
            self.former[key] = self.versions.get(key, WRONG_CAS)
            self.versions[key] = int(cas[2])
            return cas[1] + b"NEW"
        answer = re.sub(rb"( c|VALUE \S+ \d+ \d+ )([1-9]\d*)", compare, answer)
        return re.sub(rb" t(\d+)", lambda left: b" t%d" % round(int(left[1]), -4), answer)


def random_command(dice: random.Random, now: int) -> tuple[str, str]:
    """A key and a command for it. Counters are neither read as values nor made stale: memcached changes some of them in place."""
    is_number = dice.random() < 0.25
    key = f"n{dice.randrange(3)}" if is_number else dice.choice(("t0", "t1", "t2", "t3", "k" * 250))
    is_past = dice.random() < 0.1
    expiry, initial = (dice.choice((-1, 2592001, 10000) if is_past else (0, 10000, 30000, now + 50000)) for _ in range(2))
    cas = dice.choice((KNOWN, KNOWN, FORMER, WRONG_CAS))
    size = dice.choice((0, 1, 10, 100, 1300 + dice.randrange(150), 8100 + dice.randrange(200), 20000))
    value = dice.choice(("0", "9", str(2**64 - 1), " 12", "+12", "12\n", "1 2", "x")) if is_number else dice.choice("xyz") * size
    quiet = dice.choice(("", "", "", " noreply"))
    delta = dice.choice((0, 1, 50, 2**64 - 1))

    def flags(*all_flags: str) -> str:
        """Some of them, in any order. Of an item that expires at once, time and CAS value mean nothing."""
        some = [flag for flag in (*all_flags, "k", "O7") if dice.random() < 0.35 and not (is_past and flag in "tc")]
        return " ".join(dice.sample(some, len(some)))

    store = dice.choice(("set", "add", "replace") if is_number else ("set", "add", "replace", "append", "prepend"))
    mode = dice.choice("SSER" if is_number else "SSSERAP")
    stale = [] if is_number else ["I"]
    commands = [
        f"{store} {key} {dice.choice((0, 7))} {expiry} {len(value)}{quiet}\r\n{value}",
        f"cas {key} 3 {expiry} {len(value)} {cas}{quiet}\r\n{value}",
        f"ms {key} {len(value)} M{mode} {flags('c', 'q', 'F9', f'T{expiry}', f'C{cas}', *stale)}\r\n{value}",
        f"touch {key} {expiry}{quiet}",
        f"md {key} {flags('q', f'C{cas}', f'T{expiry}', *stale * (not is_past))}",
    ]
    if is_number:
        counting = flags("v", "t", "c", "MD", f"D{delta}", "J5", f"C{cas}", "T10000", dice.choice(("q", f"N{initial}")))
        commands += [
            f"{dice.choice(('incr', 'decr'))} {key} {delta}{quiet}",
            f"ma {key} {counting}" + f"\r\ntouch {key} 10000" * ("T" in counting),  # memcached 1.6.18 loses that T
            f"mg {key} {flags('c', 't', 'f', f'T{expiry}')}",
        ] * 2
    else:
        commands += [
            f"{dice.choice(('get', 'gets', f'gat {expiry}', f'gats {expiry}'))} {key}",
            f"mg {key} {flags('v', 'c', 't', 'f', 's', 'q')}",
            f"mg {key} {flags('v', 'c', 't', 'f', 's', 'q', 'u', f'T{expiry}', f'N{initial}', 'R20000')}",
        ] * 2 + [f"md {key} I"]
    return key, dice.choice(commands) if dice.random() < 0.98 else f"delete {key}{quiet}"


def short(packets: object) -> str:
    if not isinstance(packets, list):
        return repr(packets)
    return "".join(f"\n    {packet!r:.300}" for packet in packets)


def main() -> int:
    is_binary = {"binary": True, "text": False}[sys.argv[1]]
    memcached, node = (BinaryServer(address) if is_binary else TextServer(address) for address in sys.argv[2:4])
    seed = int(sys.argv[4]) if len(sys.argv) > 4 else 1
    count = int(sys.argv[5]) if len(sys.argv) > 5 else 500
    dice, now = random.Random(seed), int(time.time())
    make = random_request if is_binary else random_command
    conversations: list[Any] = [*odd_requests(), *odd_bytes()] if is_binary else []
    conversations += ([make(dice, now) for _ in range(dice.choice((1, 2, 5, 30)))] for _ in range(count))
    for number, said in enumerate(conversations):
        expected, answered = memcached.ask(said), node.ask(said)
        for pipeline, response in OWN_RESPONSES:
            if said is pipeline:
                expected[response.opaque] = response
        if expected != answered:  # from here on their items may differ
            print(f"seed {seed}, conversation {number}\nsaid {short(said)}")
            print(f"only memcached {short([r for r in expected if r not in answered])}")
            print(f"only the node {short([r for r in answered if r not in expected])}")
            return 1
    print(f"{len(conversations)} conversations with the same responses")
    return 0


if __name__ == "__main__":
    sys.exit(main())
