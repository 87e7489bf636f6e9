#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Says the same binary requests to memcached and to a node, and expects the same responses: odd ones first, then random pipelines.

    memcached_same_binary.py MEMCACHED NODE [SEED [PIPELINES]]     each server is HOST:PORT

Exits 0 when all responses were the same.
"""
import concurrent.futures
import random
import socket
import struct
import sys
import time

import memcached_packets as p
from memcached_packets import Request, Response

LAST = 0xfffffffe  # the opaque of the noop that ends a pipeline
KNOWN_CAS = 1  # stands for the CAS value that the server told last of the key
WRONG_CAS = 1 << 62
TOUCHES = (p.TOUCH, p.GAT, p.GATQ, p.GATK, p.GATKQ)
PAST = struct.pack(">I", 2592001)  # as an expiry
STORE = struct.pack(">II", 7, 0)

# memcached leaves blanks behind a number that got shorter, so nothing is appended to those keys.
NUMBERS = [b"n%d" % i for i in range(4)]
TEXTS = [b"t%d" % i for i in range(6)] + [b"k" * 250, b"\0 \r\n\xff"]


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

    def ask(self, requests: list[Request]) -> list[Response | None]:
        known = [r._replace(cas=self.versions.get(r.key, WRONG_CAS)) if r.cas == KNOWN_CAS else r for r in requests]
        responses = self.say(b"".join(request.packed(opaque) for opaque, request in enumerate(known)))
        return [self.normal(r, requests[r.opaque]) if r and r.opaque != LAST else r for r in responses]

    def normal(self, response: Response, request: Request) -> Response:
        """Without what differs on purpose. A CAS value becomes 1 if it is the key's last one, else 2.

        A touch may or may not change it, and that of an item which expires at once means nothing.
        """
        if response.cas:
            is_same = response.opcode in TOUCHES or request.extras.endswith(PAST) or self.versions.get(request.key) == response.cas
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
    most = b"x" * 1000000
    return pipelines + [
        [Request(p.STAT, b"reset")],
        [Request(p.SET, b"a", STORE, b"x"), Request(p.SETQ, b"a", STORE, most * 2), Request(p.GET, b"a")],
        [Request(p.SET, b"a", STORE, most), Request(p.REPLACE, b"a", STORE, most * 2), Request(p.APPEND, b"a", b"", most * 2),
         Request(p.APPEND, b"a", b"", most), Request(p.GETK, b"a"), Request(p.TOUCH, b"a", bytes(4))],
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


def random_pipeline(dice: random.Random, now: int) -> list[Request]:
    requests: list[Request] = []
    touched = set()
    for _ in range(dice.choice((1, 2, 5, 30))):
        request = random_request(dice, now)
        # here a touch gives the item another CAS value
        requests.append(request._replace(cas=0) if request.key in touched else request)
        if request.opcode in TOUCHES:
            touched.add(request.key)
    return requests


def short(packets: object) -> str:
    if not isinstance(packets, list):
        return repr(packets)
    return "".join(f"\n    {packet!r:.300}" for packet in packets)


def main() -> int:
    memcached, node = Server(sys.argv[1]), Server(sys.argv[2])
    seed = int(sys.argv[3]) if len(sys.argv) > 3 else 1
    count = int(sys.argv[4]) if len(sys.argv) > 4 else 500
    dice, now = random.Random(seed), int(time.time())
    conversations = [*odd_requests(), *odd_bytes(), *(random_pipeline(dice, now) for _ in range(count))]
    for number, said in enumerate(conversations):
        expected, answered = (server.say(said) if isinstance(said, bytes) else server.ask(said) for server in (memcached, node))
        if expected != answered:  # from here on their items may differ
            print(f"seed {seed}, conversation {number}\nsaid {short(said)}")
            print(f"only memcached {short([r for r in expected if r not in answered])}")
            print(f"only the node {short([r for r in answered if r not in expected])}")
            return 1
    print(f"{len(conversations)} conversations with the same responses")
    return 0


if __name__ == "__main__":
    sys.exit(main())
