#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""A client's input may end at any byte. The node must then close the connection, without waiting for it to be idle.

    cut_commands.py HOST     a node with memcached's port 11211 and Redis' port 6379
"""
import socket
import struct
import sys

from resp_link import encode

LARGE = b"v" * 20000
STEP_IN_LARGE = 4999


def binary(opcode, key=b"", extras=b"", value=b""):
    return struct.pack(">BBHBxHIIQ", 0x80, opcode, len(key), len(extras), 0, len(extras + key + value), 0, 0) + extras + key + value


INPUTS = [
    (11211, b"set a 0 0 1\r\n1\r\nget a b a \r\ngets a a\r\ngat 0 a a\r\nincr a 1\r\nmg a v\r\nms b 1\r\n2\r\nmn\r\nstats\r\n"),
    (11211, b"set large 0 0 20000\r\n" + LARGE + b"\r\nget a large a large \r\nappend large 0 0 1\r\nx\r\nlru_crawler metadump all\r\n"),
    (11211, binary(0x01, b"a", bytes(8), b"1") + binary(0x0d, b"a") + binary(0x0d, b"b") + binary(0x0a) +
     binary(0x01, b"large", bytes(8), LARGE) + binary(0x00, b"large")),
    (6379, encode(["SET", "a", "1"]) + encode(["MGET", "a", "b", "a"]) + b"GET a\r\n" + encode(["MULTI"]) + encode(["INCR", "a"]) +
     encode(["EXEC"]) + encode(["EVAL", "return 1", "0"]) + encode(["KEYS", "*"])),
    (6379, encode(["SET", "large", LARGE]) + encode(["MGET", "large", "a", "large"]) + encode(["MULTI"]) + encode(["SET", "large", LARGE])),
]

for port, whole in INPUTS:
    for size in range(len(whole) + 1):
        if whole[size - 2:size + 2] == b"vvvv" and size % STEP_IN_LARGE:
            continue
        with socket.create_connection((sys.argv[1], port), timeout=30) as connection:
            connection.sendall(whole[:size])
            connection.shutdown(socket.SHUT_WR)
            try:
                connection.makefile("rb").read()
            except TimeoutError:
                sys.exit(f"port {port} keeps a connection whose input has ended with {whole[:size][-40:]!r}")
