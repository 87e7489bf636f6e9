#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Clients that do wrong: each harms itself alone.

    memcached_limits.py HOST:PORT         a node with storage.memory 64M, and tcp.connections 20, unread_size 64K, line_size 512
    memcached_limits.py HOST:PORT idle    a node with tcp.idle_ms 2000
"""
import socket
import sys
import time
import typing

HOST, PORT = sys.argv[1].split(":")


def connect() -> socket.socket:
    return socket.create_connection((HOST, int(PORT)), timeout=15)


def ask(connection: socket.socket, said: bytes, end: bytes) -> bytes:
    connection.sendall(said)
    answer = b""
    while not answer.endswith(end):
        piece = connection.recv(1 << 20)
        if not piece:
            return answer
        answer += piece
    return answer


def expect(what: str, value: typing.Any, expected: typing.Any) -> None:
    if value != expected:
        sys.exit(f"{what}: {str(value)[:300]!r} instead of {str(expected)[:300]!r}")


def busy_outlives_idle() -> bool:
    """Idle connections are closed, and a busy one is not. False: the machine delayed the busy one until it was idle, too."""
    idle = [connect() for _ in range(19)]
    previous = time.monotonic()
    with connect() as busy:
        for _ in range(6):
            time.sleep(0.5)
            asked = time.monotonic()
            try:
                reply = ask(busy, b"mn\r\n", b"\r\n")
            except ConnectionError:
                reply = b""
            if not reply and time.monotonic() - previous >= 2:
                return False
            expect("a busy connection", reply, b"MN\r\n")
            previous = asked
    expect("idle connections", [connection.recv(10) for connection in idle], [b""] * 19)
    return True


if sys.argv[2:] == ["idle"]:
    expect("a try without a delay of 2 s", any(busy_outlives_idle() for _ in range(10)), True)
    sys.exit()

good = connect()
expect("set", ask(good, b"set a 0 0 1000\r\n" + b"x" * 1000 + b"\r\n", b"\r\n"), b"STORED\r\n")

# garbage, half a command, nothing
for said in (bytes(range(256)) * 40, b"set a 0 0 1000\r\nxxx", b"get a", b""):
    with connect() as bad:
        bad.sendall(said)
    expect("get beside garbage", len(ask(good, b"get a\r\n", b"END\r\n")), 1023)

# the last command and the end of the input arrive in one segment: the node closes the connection without waiting for it to be idle
with connect() as brief:
    brief.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 1)
    brief.sendall(b"mn\r\n")
    brief.shutdown(socket.SHUT_WR)
    expect("answer before the end", brief.makefile("rb").read(), b"MN\r\n")

# a line that is too long is refused, and what follows it is answered
with connect() as bad:
    expect("long line", ask(bad, b"x" * 10000 + b"\r\nmn\r\n", b"MN\r\n"), b"CLIENT_ERROR line too long\r\nMN\r\n")
    expect("longest line", ask(bad, b"mn".ljust(510) + b"\r\n", b"\r\n"), b"MN\r\n")
    expect("a byte more", ask(bad, b"mn".ljust(511) + b"\r\nmn\r\n", b"MN\r\n"), b"CLIENT_ERROR line too long\r\nMN\r\n")

# so is a value that is too large, and one that finds no memory; the store keeps the old value, and all else
with connect() as bad:
    expect("old value", ask(bad, b"set b 0 0 3\r\nold\r\n", b"\r\n"), b"STORED\r\n")
    expect("large value", ask(bad, b"set b 0 0 1048577\r\n" + b"x" * 1048577 + b"\r\nget b\r\n", b"END\r\n"),
           b"SERVER_ERROR object too large for cache\r\nVALUE b 0 3\r\nold\r\nEND\r\n")
    answer = b"STORED\r\n"
    stored = 0
    while answer == b"STORED\r\n" and stored < 100:
        stored += 1
        answer = ask(bad, b"set full%d 0 0 1000000\r\n" % stored + b"x" * 1000000 + b"\r\n", b"\r\n")
    expect("value without memory", answer, b"SERVER_ERROR out of memory storing object\r\n")
    expect("its key", ask(bad, b"get full%d\r\n" % stored, b"END\r\n"), b"END\r\n")
    expect("overwrite without memory", ask(bad, b"set b 0 0 1000000\r\n" + b"x" * 1000000 + b"\r\nget b\r\n", b"END\r\n"),
           b"SERVER_ERROR out of memory storing object\r\nVALUE b 0 3\r\nold\r\nEND\r\n")
    expect("get beside a full memory", len(ask(good, b"get a\r\n", b"END\r\n")), 1023)
    for number in range(1, stored):
        expect("delete", ask(bad, b"delete full%d\r\n" % number, b"\r\n"), b"DELETED\r\n")

# a binary header that is wrong is answered without its body, and ends its connection
with connect() as bad:
    answer = ask(bad, b"\x80\x00\xff\xff" + bytes(4) + b"\xff\xff\xff\xff1234" + bytes(8), b"never")
    expect("binary key of 64 KB", (answer[:2], answer[6:8], answer[12:16]), (b"\x81\x00", b"\x00\x04", b"1234"))
with connect() as bad:
    answer = ask(bad, b"\x80\x0e\x00\x01" + bytes(4) + b"\xff\xff\xff\xff1234" + bytes(8) + b"a", b"Too large.")
    expect("binary value of 4 GB", answer[6:8], b"\x00\x03")
    expect("get beside it", len(ask(good, b"get a\r\n", b"END\r\n")), 1023)

# who does not read is not read, and gets all when it does
with connect() as slow:
    slow.setblocking(False)
    command = b"get a" + b" " * 1000 + b"\r\n"  # as long as its reply
    sent = 0
    stuck = time.monotonic() + 0.3
    while time.monotonic() < stuck:
        try:
            sent += slow.send((command * 100)[sent % len(command):])
            stuck = time.monotonic() + 0.3
        except BlockingIOError:
            time.sleep(0.01)
    expect("get beside a slow reader", len(ask(good, b"get a\r\n", b"END\r\n")), 1023)
    slow.settimeout(15)
    left = sent // len(command) * 1023
    while left > 0:
        piece = slow.recv(1 << 20)
        if not piece:
            sys.exit(f"a slow reader lost {left} bytes")
        left -= len(piece)

# the same for a value of 1 MB, which is more than may wait
expect("set of 1 MB", ask(good, b"set large 0 0 1048576\r\n" + b"y" * 1048576 + b"\r\n", b"\r\n"), b"STORED\r\n")
with connect() as slow:
    slow.sendall(b"get large\r\n" * 30)
    time.sleep(0.3)
    expect("get beside a slow reader of 1 MB", len(ask(good, b"get a\r\n", b"END\r\n")), 1023)
    left = 30 * len(b"VALUE large 0 1048576\r\n" + b"y" * 1048576 + b"\r\nEND\r\n")
    while left > 0:
        piece = slow.recv(1 << 20)
        if not piece:
            sys.exit(f"a slow reader lost {left} bytes of large values")
        left -= len(piece)

# a large value that does not come to its end
with connect() as bad:
    bad.sendall(b"set large 0 0 1048576\r\n" + b"z" * 100000)
expect("get after half a value", len(ask(good, b"get large\r\n", b"END\r\n")), 1048576 + 30)

# too many; first the node has to notice who has left
deadline = time.monotonic() + 60
while b"curr_connections 1\r" not in ask(good, b"stats\r\n", b"END\r\n"):
    expect("all that have left are closed", time.monotonic() < deadline, True)
    time.sleep(0.01)
many = [connect() for _ in range(19)]
expect("the last one that fits", ask(many[-1], b"mn\r\n", b"\r\n"), b"MN\r\n")
with connect() as bad:
    expect("one too many", ask(bad, b"", b"\r\n"), b"ERROR Too many open connections\r\n")
