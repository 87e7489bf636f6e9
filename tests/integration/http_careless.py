#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Careless clients of HTTP beside a careful one, at 127.0.0.1. FOLDER has ca.pem, and the user's secret is 'one'.

    http_careless.py memory FOLDER PID   fills that cache, and prints its peak of memory after each kind
    http_careless.py crowd FOLDER PID    sends probes while that node works off crowds that have arrived during a pause
    http_careless.py many FOLDER         keeps 500 connections open
    http_careless.py storm FOLDER        prints how long probes take while 2,000 clients wait for their handshakes
"""
import concurrent.futures
import contextlib
import http.client
import os
import pathlib
import random
import resource
import signal
import socket
import ssl
import sys
import time

CONTEXT = ssl.create_default_context(cafile=f"{sys.argv[2]}/ca.pem")
VALUE = random.randbytes(1 << 20)
LOGIN = b" HTTP/1.1\r\nAuthorization: Bearer one\r\n"
KINDS = {
    "bodies without a login": b"PUT /v1/items/a HTTP/1.1\r\nContent-Length: 1048576\r\n\r\n" + VALUE[1:],
    "bodies": b"PUT /v1/items/a" + LOGIN + b"Content-Length: 1048576\r\n\r\n" + VALUE[1:],
    "chunks": b"PUT /v1/items/a" + LOGIN + b"Transfer-Encoding: chunked\r\n\r\n100000\r\n" + VALUE[1:],
    "heads": b"GET / HTTP/1.1\r\n" + b"a:b\r\n" * 3200,
    "unread pages": b"GET / HTTP/1.1\r\nAccept: text/html\r\n\r\n" * 20000,
    "unread values": (b"GET /v1/items/large" + LOGIN + b"\r\n") * 50,
}
LIMIT_MIB = 128


def ask(method: str, path: str, body: bytes | None = None, delay_s: float = 0) -> tuple[int, bytes]:
    client = http.client.HTTPSConnection("127.0.0.1", 7781, timeout=60, context=CONTEXT, source_address=("127.0.0.77", 0))
    with contextlib.closing(client):
        client.connect()
        time.sleep(delay_s)
        client.request(method, path, body, {"Authorization": "Bearer one"})
        reply = client.getresponse()
        return reply.status, reply.read()


def write_often(number: int) -> None:
    """The kernel enlarges the buffers of a connection that lasts."""
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", 7780, timeout=60)) as client:
        for _ in range(10):
            client.request("PUT", f"/v1/items/{number}", VALUE, {"Authorization": "Bearer one"})
            reply = client.getresponse()
            assert reply.read() and reply.status == 200


def peak_mib() -> float:
    return int(pathlib.Path(f"/proc/{sys.argv[3]}/status").read_text().split("VmHWM:")[1].split()[0]) / 1024


def socket_mib() -> float:
    rows = [line.split() for line in pathlib.Path("/proc/net/tcp").read_text().splitlines()[1:]]
    return sum(int(size, 16) for row in rows if int(row[1][-4:], 16) in (7780, 7781) for size in row[4].split(":")) / (1 << 20)


def stall(text: bytes, has_tls: bool) -> socket.socket:
    client = socket.create_connection(("127.0.0.1", 7780 + has_tls), 60)
    if has_tls:
        client = CONTEXT.wrap_socket(client, server_hostname="127.0.0.1")
    client.setblocking(False)
    with contextlib.suppress(OSError):
        client.sendall(text)
    return client


def memory() -> None:
    for number in range(LIMIT_MIB):
        assert ask("PUT", f"/v1/items/{number}", VALUE)[0] == 200
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        list(pool.map(write_often, range(16)))
    assert ask("PUT", "/v1/items/small", b"1")[0] == ask("PUT", "/v1/items/large", VALUE)[0] == 200
    print(f"the full cache: {peak_mib():.1f} MiB")
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        assert all(pool.map(lambda _: ask("GET", "/v1/items/large") == (200, VALUE), range(64)))
    for has_tls in False, True:
        for name, text in KINDS.items():
            clients = [stall(text, has_tls) for _ in range(300)]
            for _ in range(20):
                assert ask("GET", "/v1/live")[0] == 200, name
            assert ask("GET", "/v1/items/small") == (200, b"1"), name
            assert ask("PUT", "/v1/items/middling", VALUE[:100000])[0] == 200, name
            assert ask("GET", "/v1/items/middling") == (200, VALUE[:100000]), name
            print(f"{name}{' with TLS' * has_tls}: {peak_mib():.1f} MiB, and {socket_mib():.1f} in sockets")
            assert peak_mib() + socket_mib() < LIMIT_MIB
            for client in clients:
                client.close()
    deadline = time.monotonic() + 60
    while ask("GET", "/v1/items/large") != (200, VALUE):
        assert time.monotonic() < deadline


def crowd() -> None:
    for _ in range(10):
        os.kill(int(sys.argv[3]), signal.SIGSTOP)
        try:
            clients = [stall(KINDS["unread pages"], False) for _ in range(300)]
        finally:
            os.kill(int(sys.argv[3]), signal.SIGCONT)
        for _ in range(5):
            assert ask("GET", "/v1/live", delay_s=0.03)[0] == 200
        for client in clients:
            client.close()


def probe_all(clients: list[http.client.HTTPSConnection]) -> None:
    for client in clients:
        client.request("GET", "/v1/live")
    for client in clients:
        assert b"true" in client.getresponse().read()


def many() -> None:
    clients = [http.client.HTTPSConnection("127.0.0.1", 7781, timeout=60, context=CONTEXT) for _ in range(500)]
    used = time.monotonic()
    for count, client in enumerate(clients):
        if time.monotonic() - used > 1:  # The node closes a connection that is idle for 10 s.
            probe_all(clients[:count])
            used = time.monotonic()
        probe_all([client])
    probe_all(clients)


def storm() -> None:
    hello = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        CONTEXT.wrap_bio(ssl.MemoryBIO(), hello, server_hostname="127.0.0.1").do_handshake()
    text = hello.read()
    with contextlib.ExitStack() as clients:
        for _ in range(2000):
            clients.enter_context(socket.create_connection(("127.0.0.1", 7781), 60)).sendall(text)
        for _ in range(4):
            began = time.monotonic()
            assert ask("GET", "/v1/ready")[0] == 200
            print(f"a probe took {time.monotonic() - began:.2f} s")
            assert time.monotonic() - began < 5


resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
{"memory": memory, "crowd": crowd, "many": many, "storm": storm}[sys.argv[1]]()
