# SPDX-License-Identifier: BSD-3-Clause
"""Writes and reads values of 100 bytes to 1 MB in pipelines, through all ports of all hosts, and compares every byte.

Usage: mixed_sizes.py FOLDER HOST...

It adds a line to FOLDER/rounds after each round, and ends when FOLDER/stop exists. A connection may break only after FOLDER/restarted or
FOLDER/killed was made, and a command may fail only after the latter. A wrong or an outdated value is never allowed.
"""
import os
import random
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from resp_link import Link

# Python cannot load a library that was built with a sanitizer.
if HAS_LIBRARY := bool(os.getenv("GODWIT_LIBRARY")):
    import godwit

SIZES = (100, 1300, 1400, 2000, 4096, 8100, 8200, 8900, 16385, 32768, 65536, 100000, 300000, 1000000)
CLIENTS = 4
KEYS = 24
NOISE = random.Random(1).randbytes(2 * max(SIZES))
# All clients write this key, so its value changes while it is read.
SHARED = b"shared"


class Refused(Exception):
    """The node has answered with an error."""


def value_of(key: bytes, number: int) -> bytes:
    start = number % max(SIZES)
    size = SIZES[number % len(SIZES)]
    return (b"%d %s " % (number, key) + NOISE[start:start + size])[:size]


class Redis(Link):
    PORT = 6379

    def store(self, values: list[tuple[bytes, bytes]]) -> None:
        replies = self.ask_all([("SET", key, value) for key, value in values])
        if set(replies) != {b"+OK\r\n"}:
            raise Refused(replies)

    def fetch(self, keys: list[bytes]) -> list[bytes]:
        if len(keys) % 2:
            replies = self.ask_all([("GET", key) for key in keys])
        else:
            self.socket.sendall(b"MGET %s\r\n" % b" ".join(keys))
            head = self.replies.readline()
            replies = [head] if head[:1] == b"-" else [self.read() for _ in keys]
        if errors := [reply for reply in replies if reply[:1] == b"-"]:
            raise Refused(errors)
        self.ask("PING")  # It fails if the last reply was cut short.
        return [reply.partition(b"\r\n")[2][:-2] for reply in replies]


class Memcached(Link):
    PORT = 11211

    def store(self, values: list[tuple[bytes, bytes]]) -> None:
        self.socket.sendall(b"".join(b"set %s 0 0 %d\r\n%s\r\n" % (key, len(value), value) for key, value in values))
        replies = [self.read() for _ in values]
        if set(replies) != {b"STORED\r\n"}:
            raise Refused(replies)

    def fetch(self, keys: list[bytes]) -> list[bytes]:
        self.socket.sendall(b"%s %s\r\n" % ((b"get", b"gets", b"gat 0")[len(keys) % 3], b" ".join(keys)))
        values = []
        while (line := self.read()).startswith(b"VALUE ") and line.endswith(b"\n"):
            values.append(self.replies.read(int(line.split()[3]) + 2)[:-2])
        if line != b"END\r\n":
            raise Refused(line)
        return values


class Library:
    def __init__(self, hosts: list[str]) -> None:
        self.client = godwit.Client(hosts, timeout=20, connect_timeout=0)

    def store(self, values: list[tuple[bytes, bytes]]) -> None:
        try:
            self.client.set_many(dict(values))
        except godwit.GodwitError as error:
            raise Refused from error

    def fetch(self, keys: list[bytes]) -> list[bytes]:
        try:
            return list(self.client.execute(map(godwit.operation.get, keys)))
        except godwit.GodwitError as error:
            raise Refused from error


class Client:
    def __init__(self, number: int, folder: Path, hosts: list[str]) -> None:
        self.folder, self.hosts = folder, hosts
        self.random = random.Random(number)
        self.library = Library(hosts) if HAS_LIBRARY else None
        self.keys = [b"mixed:%d:%d" % (number, i) for i in range(KEYS)] + [SHARED]
        self.stored: dict[bytes, int] = {}
        self.unanswered: set[int] = set()  # These writes may take effect at any time.

    def connect(self) -> Redis | Memcached | Library:
        if self.library and self.random.random() < 1 / 3:
            return self.library
        kind = Redis if self.random.random() < 0.5 else Memcached
        return kind(f"{self.random.choice(self.hosts)}:{kind.PORT}")

    def write(self, keys: list[bytes]) -> None:
        link = self.connect()
        writes = [(key, self.random.getrandbits(60)) for key in keys]
        self.unanswered.update(number for _, number in writes)
        link.store([(key, value_of(key, number)) for key, number in writes])
        self.unanswered.difference_update(number for _, number in writes)
        self.stored.update(writes)

    def check(self, keys: list[bytes]) -> None:
        for key, value in zip(keys, self.connect().fetch(keys), strict=True):
            assert value, f"{key!r} is missing"
            number = int(value[:20].split()[0])
            assert value == value_of(key, number), f"{key!r} has {len(value)} wrong bytes"
            assert key == SHARED or number == self.stored[key] or number in self.unanswered, f"{key!r} is outdated"

    def try_round(self) -> bool:
        try:
            self.write(self.random.choices(self.keys, k=self.random.randint(1, 10)))
            self.check(self.random.choices(self.keys, k=self.random.randint(1, 40)))
            return True
        except (ConnectionError, Refused) as error:
            excuses = ["killed"] if isinstance(error, Refused) else ["killed", "restarted"]
            if not any((self.folder / name).exists() for name in excuses):
                raise
            return False

    def run(self) -> None:
        try:
            self.write(self.keys)
            while not (self.folder / "stop").exists():
                if self.try_round():
                    with open(self.folder / "rounds", "a", encoding="ascii") as file:
                        file.write(self.keys[0].decode() + "\n")
            self.check(self.keys)
        finally:
            (self.folder / "stop").touch()


def main() -> None:
    with ThreadPoolExecutor(CLIENTS) as pool:
        list(pool.map(Client.run, [Client(number, Path(sys.argv[1]), sys.argv[2:]) for number in range(CLIENTS)]))


if __name__ == "__main__":
    main()
