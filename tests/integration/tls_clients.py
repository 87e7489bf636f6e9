#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Clients with TLS, on Debian's libraries. FOLDER has ca.pem. Exits 0 when all went as it should.

    tls_clients.py values FOLDER   values of all sizes and a long pipeline come back from 127.0.0.1
    tls_clients.py held FOLDER     connects, and once FOLDER/held exists, is still served while a new handshake gets no answer
    tls_clients.py acknowledged FOLDER   the end of a handshake does not wait for a delayed ACK
    tls_clients.py load FOLDER     counts through the ports that FOLDER/route names, until FOLDER/stop exists
"""
import pathlib
import random
import socket
import ssl
import sys
import time

import pymemcache
import redis

FOLDER = pathlib.Path(sys.argv[2])


def context():
    return ssl.create_default_context(cafile=FOLDER / "ca.pem")


def clients(host, way="tls", secret=None):
    """A client of Redis' protocol, and one of memcached's."""
    is_tls = way == "tls"
    first = redis.Redis(host, 6379 + is_tls, password=secret, ssl=is_tls, ssl_ca_certs=str(FOLDER / "ca.pem"), socket_timeout=60)
    second = pymemcache.Client((host, 11211 + is_tls), tls_context=context() if is_tls else None, default_noreply=False, timeout=60)
    if secret:
        assert second.set("login", f"app {secret}")
    return first, second


def values():
    first, second = clients("127.0.0.1")
    for size in (1, 1400, 16383, 16384, 16385, 70000, 1000000):
        value = random.randbytes(size)
        assert first.set("a", value) and second.get("a") == value, size
        assert second.set("b", value[::-1]) and first.get("b") == value[::-1], size
    value = random.randbytes(1000)
    first.set("c", value)
    pipeline = first.pipeline(transaction=False)
    for _ in range(10000):  # their replies fill the socket before the client reads
        pipeline.get("c")
    assert pipeline.execute() == [value] * 10000


def held():
    first, second = clients("127.0.0.1")
    assert first.set("a", "1") and second.get("a") == b"1"
    (FOLDER / "held.ready").touch()
    while not (FOLDER / "held").exists():
        time.sleep(0.05)
    try:
        context().wrap_socket(socket.create_connection(("127.0.0.1", 6380), 1), server_hostname="127.0.0.1")
        sys.exit("another thread has done the handshake")
    except TimeoutError:
        assert first.set("a", "2") and second.get("a") == b"2"


def delayed_acks() -> int:
    names, numbers = pathlib.Path("/proc/net/netstat").read_text().splitlines()[:2]
    return int(numbers.split()[names.split().index("DelayedACKs")])


def acknowledged() -> None:
    """These sockets have Nagle's algorithm. A busy host delays some ACKs anyway."""
    before, trusting = delayed_acks(), context()
    for _ in range(40):
        with trusting.wrap_socket(socket.create_connection(("127.0.0.1", 6380), 60), server_hostname="127.0.0.1") as client:
            client.sendall(b"PING\r\n")
            assert client.recv(7) == b"+PONG\r\n"
    assert delayed_acks() - before < 20, delayed_acks() - before


def load():
    """Any error ends it. It writes the route that it follows to FOLDER/followed."""
    route, count = None, 0
    while not (FOLDER / "stop").exists():
        wanted = (FOLDER / "route").read_text()
        if wanted != route:
            first, second = clients(*wanted.split())
        count += 2
        assert first.incr("app:count") == count - 1 and second.incr("app:count", 1) == count
        if wanted != route:
            route = wanted
            (FOLDER / "followed").write_text(route)
        time.sleep(0.005)
    print(f"{count} commands, 0 failed")


{"values": values, "held": held, "acknowledged": acknowledged, "load": load}[sys.argv[1]]()
