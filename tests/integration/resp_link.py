# SPDX-License-Identifier: BSD-3-Clause
"""A connection in Redis' protocol that returns each reply as the bytes that it came in."""
import re
import socket
import ssl
from collections.abc import Sequence

Command = Sequence[bytes | str | int]


def encode(command: Command) -> bytes:
    words = [word if isinstance(word, bytes) else str(word).encode() for word in command]
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words)


class Link:
    def __init__(self, address: str, tls: ssl.SSLContext | None = None) -> None:
        host, port = address.rsplit(":", 1)
        self.socket = socket.create_connection((host, int(port)), timeout=60)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname=host)
        self.replies = self.socket.makefile("rb")

    def read(self) -> bytes:
        line = self.replies.readline()
        if not line:
            raise ConnectionError("the server has closed the connection")
        if line[:1] == b"$" and int(line[1:]) >= 0:
            return line + self.replies.read(int(line[1:]) + 2)
        if line[:1] in b"*%":
            return line + b"".join(self.read() for _ in range(int(line[1:]) * (2 if line[:1] == b"%" else 1)))
        return line

    def ask_all(self, commands: Sequence[Command]) -> list[bytes]:
        self.socket.sendall(b"".join(map(encode, commands)))
        return [self.read() for _ in commands]

    def ask(self, *command: bytes | str | int) -> bytes:
        return self.ask_all([command])[0]

    def number(self, *command: bytes | str | int) -> int:
        return int(self.ask(*command).removeprefix(b":"))


def read_slots(address: str) -> list[str]:
    """Returns the HOST:PORT of each slot's primary, as that node of a cluster tells it."""
    ranges = re.findall(r":(\d+)\s+:(\d+)\s+\*\d\s+\$\d+\s+(\S+)\s+:(\d+)", Link(address).ask("CLUSTER", "SLOTS").decode())
    slots = {slot: f"{host}:{port}" for first, last, host, port in ranges for slot in range(int(first), int(last) + 1)}
    return [slots[slot] for slot in range(16384)]
