#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Tries to store an item without a login at each port of a node, and prints a letter for each port that took it, or "-" for none.

    open_ports.py DATA_ADDRESS TCP_ADDRESS [SOCKET]

The letters are u for UDP, r for Redis, m for memcached, h for HTTP, and s for the Unix socket. It asks as the user nobody. It waits
for no timeout: a port that stays silent is told from a slow one by a PING behind the HELLO, which a node always answers.
"""
import encodings.idna  # noqa: F401 (the user nobody may be unable to load it later)
import os
import socket
import sys

import wire

TIMEOUT_S = 60
NOBODY = 65534
GRANTED = 2


def greet(link, challenge):
    """Returns the answer to a HELLO, or None if the node has dropped it."""
    link.send(wire.hello(1, challenge))
    link.send(wire.header(wire.PING))
    first = link.recv(2048)
    if first[2] == wire.PONG:
        return None
    assert link.recv(2048)[2] == wire.PONG
    return first


def takes_by_udp(host):
    link = socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET, socket.SOCK_DGRAM)
    link.settimeout(TIMEOUT_S)
    link.connect((host, 7700))
    answer = greet(link, 0)
    if answer:
        answer = greet(link, int.from_bytes(answer[wire.HEADER.size + 8:][:8], "big"))
    if not answer or answer[wire.HEADER.size + 16] != GRANTED:
        return False
    session, token = wire.HEADER.unpack_from(answer)[4:6]
    link.send(wire.header(wire.REQUEST, 1, session, token, 1) + wire.operation("SET", b"k", b"v"))
    assert wire.parse_replies(link.recv(2048))[0].status == "OK"
    return True


def takes(address, request, reply):
    family = socket.AF_UNIX if isinstance(address, str) else socket.AF_INET6 if ":" in address[0] else socket.AF_INET
    with socket.socket(family) as link:
        link.settimeout(TIMEOUT_S)
        try:
            link.connect(address)
            link.sendall(request)
            return link.recv(200).startswith(reply)
        except (ConnectionError, PermissionError, FileNotFoundError):
            return False


def main(data, host, path="/nonexistent"):
    os.setgroups([])
    os.setgid(NOBODY)
    os.setuid(NOBODY)
    memcached = b"ms k 1\r\nv\r\n", b"HD"
    put = b"PUT /v1/items/k HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n\r\nv"
    results = {
        "u": data != "-" and takes_by_udp(data),
        "r": takes((host, 6379), b"SET k v\r\n", b"+OK"),
        "m": takes((host, 11211), *memcached),
        "h": takes((host, 7780), put, b"HTTP/1.1 20"),
        "s": takes(path, *memcached),
    }
    print("".join(letter for letter, is_open in results.items() if is_open) or "-")


if __name__ == "__main__":
    main(*sys.argv[1:])
