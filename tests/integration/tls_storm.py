# SPDX-License-Identifier: BSD-3-Clause
"""Lets many TLS clients connect to a test's node at once. Each tries again after a time-out, until it has logged in. Prints JSON.

    tls_storm.py COUNT HOST PORT FOLDER

The FOLDER is that of 'godwitctl secure init'.
"""
import contextlib
import json
import pathlib
import resource
import select
import socket
import ssl
import sys
import time

TIMEOUT_S = 5
STORM_S_MAX = 40


class Attempt:
    """Its first message is made before it connects, so that one process can connect as fast as many."""

    def __init__(self, context: ssl.SSLContext, login: bytes) -> None:
        self.login = login
        self.socket, self.input, self.output = socket.socket(), ssl.MemoryBIO(), ssl.MemoryBIO()
        self.tls = context.wrap_bio(self.input, self.output)
        self.end, self.has_asked = 0.0, False
        with contextlib.suppress(ssl.SSLWantReadError):
            self.tls.do_handshake()

    def connect(self, address: tuple[str, int]) -> None:
        self.end = time.monotonic() + TIMEOUT_S
        self.socket.setblocking(False)
        self.socket.connect_ex(address)

    def go_on(self) -> bool:
        """Returns whether the login is answered in time. An attempt that has failed waits for its time-out."""
        if time.monotonic() > self.end:
            return False
        with contextlib.suppress(OSError):
            self.input.write(self.socket.recv(65536))
            if not self.has_asked:
                self.tls.do_handshake()
                self.has_asked = self.tls.write(self.login) > 0
            return self.tls.read(100) == b"+OK\r\n"
        with contextlib.suppress(OSError):
            self.socket.send(self.output.read())
        return False


def main(count: str, host: str, port: str, folder: str) -> None:
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    context, epoll, began = ssl.create_default_context(cafile=f"{folder}/ca.pem"), select.epoll(), time.monotonic()
    context.check_hostname = False
    login = b"AUTH admin %s\r\n" % pathlib.Path(folder, "admin.secret").read_bytes().strip()
    waiting: dict[int, Attempt] = {}
    served: list[Attempt] = []
    attempts = 0
    while len(served) < int(count) and time.monotonic() < began + STORM_S_MAX:
        for attempt in [Attempt(context, login) for _ in range(int(count) - len(served) - len(waiting))]:
            attempt.connect((host, int(port)))
            waiting[attempt.socket.fileno()] = attempt
            epoll.register(attempt.socket, select.EPOLLIN | select.EPOLLOUT | select.EPOLLET)
            attempts += 1
        served += [waiting.pop(fd) for fd, _ in epoll.poll(0.05) if fd in waiting and waiting[fd].go_on()]
        while waiting and waiting[oldest := next(iter(waiting))].end < time.monotonic():
            waiting.pop(oldest).socket.close()
    print(json.dumps({"served": len(served), "attempts": attempts, "seconds": time.monotonic() - began}))


if __name__ == "__main__":
    main(*sys.argv[1:])
