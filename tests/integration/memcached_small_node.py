#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Replies that wait on a small node: one client may have all that its limit allows, and who reads nothing harms nobody else.

    memcached_small_node.py HOST     a node with storage.memory 32M, and tcp.threads 1, unread_size 4M
"""
import socket
import sys
import time

KEYS = 4000
ITEM = b"VALUE a 0 4000\r\n" + b"x" * 4000 + b"\r\n"


def connect():
    client = socket.socket()
    client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16384)
    client.settimeout(15)
    client.connect((sys.argv[1], 11211))
    return client


def expect(what, client, expected):
    answer = client.makefile("rb").read(len(expected))
    if answer != expected:
        sys.exit(f"{what}: {len(answer)} of {len(expected)} bytes came, and end with {answer[-60:]!r}")


def counter(name):
    watcher.sendall(b"stats\r\n")
    lines = iter(watcher.makefile("rb").readline, b"END\r\n")
    return int(dict(line.split()[1:3] for line in lines)[name])


def wait_until(what, is_reached):
    deadline = time.monotonic() + 15
    while not is_reached():
        if time.monotonic() > deadline:
            sys.exit(f"waited in vain until {what}")
        time.sleep(0.01)


good, watcher = connect(), connect()
good.sendall(b"set a 0 0 4000\r\n" + b"x" * 4000 + b"\r\nget" + b" a" * KEYS + b"\r\n")
expect("a long get", good, b"STORED\r\n" + ITEM * KEYS + b"END\r\n")

# A reply is gathered until its line ends, which this one never does. It takes nearly all the room.
hoarder = connect()
hoarder.sendall(b"get" + b" a" * 1000 + b" ")
wait_until("the hoarder's keys are read", lambda: counter(b"get_hits") == KEYS + 1000)
good.sendall(b"get" + b" a" * 200 + b" ")
wait_until("a connection is closed", lambda: counter(b"slow_kicks") == 1)
good.sendall(b"a\r\n")
expect("a get beside the hoarder", good, ITEM * 201 + b"END\r\n")
if hoarder.recv(1):
    sys.exit("the hoarder is still connected")
