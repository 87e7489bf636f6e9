#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Plays one client of the node 10.77.0.1 in the cluster of `godwitctl init`, for test_removed_users.sh.

    removed_clients.py FOLDER PROTOCOL USER SECRET KEY

It reads KEY ten times a second, and tries again after every error, as a service does. After each
attempt it prints "served" or "denied". FOLDER has ca.pem.
"""
import base64
import io
import socket
import ssl
import struct
import sys
import time
from collections.abc import Iterator

import godwit

HOST = "10.77.0.1"
FOLDER, PROTOCOL, USER, SECRET, KEY = sys.argv[1:]
CONTEXT = ssl.create_default_context(cafile=f"{FOLDER}/ca.pem")


def connect(port: int) -> io.BufferedRWPair:
    return CONTEXT.wrap_socket(socket.create_connection((HOST, port), 10), server_hostname=HOST).makefile("rwb")


def ask(link: io.BufferedRWPair, request: str | bytes) -> bytes:
    link.write(request.encode() if isinstance(request, str) else request)
    link.flush()
    return link.read1(4096)


# Each of these makes one connection, and yields for each attempt on it whether it was served.


def redis() -> Iterator[bool]:
    """This client ignores a failed login, and keeps its connection."""
    link = connect(6380)
    ask(link, f"AUTH {USER} {SECRET}\r\n")
    while reply := ask(link, f"GET {KEY}\r\n"):
        yield reply.startswith(b"$")


def memcached() -> Iterator[bool]:
    link = connect(11212)
    login = f"{USER} {SECRET}"
    if ask(link, f"set login 0 0 {len(login)}\r\n{login}\r\n") == b"STORED\r\n":
        while ask(link, f"get {KEY}\r\n") == b"END\r\n":
            yield True


def sasl() -> Iterator[bool]:
    body = f"PLAIN\0{USER}\0{SECRET}".encode()
    yield ask(connect(11212), struct.pack(">BBH4xI12x", 0x80, 0x21, len("PLAIN"), len(body)) + body)[6:8] == b"\0\0"


def http() -> Iterator[bool]:
    login = base64.b64encode(f"{USER}:{SECRET}".encode()).decode()
    request = f"GET /v1/items/{KEY} HTTP/1.1\r\nHost: {HOST}\r\nAuthorization: Basic {login}\r\n\r\n"
    yield ask(connect(7781), request).startswith(b"HTTP/1.1 404")


def data() -> Iterator[bool]:
    """This client reads 50 keys that begin with KEY, so that it asks every node."""
    with godwit.Client(HOST, login=godwit.Login(f"{HOST}:7781", ca_file=f"{FOLDER}/ca.pem", secret=SECRET)) as client:
        while True:
            try:
                client.get_many([f"{KEY}{number}" for number in range(50)])
                yield True
            except godwit.GodwitError:
                yield False


def attempts() -> Iterator[bool]:
    """Connects again and again. A connection that ends without an attempt counts as a denied one."""
    while True:
        has_tried = False
        try:
            for is_served in {"redis": redis, "memcached": memcached, "sasl": sasl, "http": http, "data": data}[PROTOCOL]():
                has_tried = True
                yield is_served
        except (ConnectionResetError, BrokenPipeError, ssl.SSLEOFError, godwit.GodwitError):
            pass
        if not has_tried:
            yield False


for outcome in attempts():
    print("served" if outcome else "denied", flush=True)
    time.sleep(0.1)
