#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""One client leaves more replies unread than a small node keeps for all its clients, and gets them all.

    memcached_small_node.py HOST     a node with storage.memory 32M, and memcached.threads 2, unread_size 4M
"""
import socket
import sys

KEYS = 4000
ITEM = b"VALUE a 0 4000\r\n" + b"x" * 4000 + b"\r\n"

with socket.socket() as client:
    client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16384)
    client.settimeout(15)
    client.connect((sys.argv[1], 11211))
    client.sendall(b"set a 0 0 4000\r\n" + b"x" * 4000 + b"\r\nget" + b" a" * KEYS + b"\r\n")
    expected = b"STORED\r\n" + ITEM * KEYS + b"END\r\n"
    answer = client.makefile("rb").read(len(expected))
    if answer != expected:
        sys.exit(f"{len(answer)} of {len(expected)} bytes came, and end with {answer[-60:]!r}")
