# SPDX-License-Identifier: BSD-3-Clause
"""Fills the stores of test_memory_limit.sh and test_crowded_store.sh, and checks what they have acknowledged.

    limited_store.py FILE FOLDER HOSTS fill SIZE [COUNT]  writes new keys until nearly all are refused, or at most so many
    limited_store.py FILE FOLDER HOSTS overwrite          gives each key a new value of the same size; none may be refused
    limited_store.py FILE FOLDER HOSTS delete             deletes the later half of the keys
    limited_store.py FILE FOLDER HOSTS verify             reads every key

FILE keeps the acknowledged keys between calls. FOLDER is that of 'godwitctl init', or - for a single node without TLS and login.
HOSTS are separated by commas. Each command prints how many keys it has dealt with.
"""
import dataclasses
import json
import pathlib
import ssl
import sys
import time
from collections.abc import Callable

from crowded_cache import OK, log_in
from resp_link import Command, Link

BATCH_BYTES = 400_000
PATIENCE_S = 60


@dataclasses.dataclass
class Batch:
    """These keys share a hash tag, so that one node owns them."""
    tag: int
    size: int
    numbers: list[int]
    letter: str = "a"

    def commands(self, name: str) -> list[Command]:
        return [[name, f"{{{self.tag}}}{number}", *[self.value(number)] * (name == "SET")] for number in self.numbers]

    def value(self, number: int) -> bytes:
        return f"{self.letter}{number}".encode().ljust(self.size, b".")


class Store:
    def __init__(self, folder: str, hosts: str) -> None:
        self.folder, self.hosts = folder, hosts.split(",")
        self.links: dict[str, Link] = {}

    def link(self, host: str) -> Link:
        if host not in self.links and self.folder == "-":
            self.links[host] = Link(f"{host}:6379")
        elif host not in self.links:
            self.links[host] = log_in(self.folder, f"{host}:7380", ssl.create_default_context(cafile=f"{self.folder}/ca.pem"))
        return self.links[host]

    def ask_all(self, commands: list[Command]) -> list[bytes]:
        """Asks the keys' owner, and asks again after any error but a lack of memory."""
        deadline = time.monotonic() + PATIENCE_S
        while True:
            for host in self.hosts:
                if self.link(host).ask("EXISTS", commands[0][1]).startswith(b"-"):
                    continue
                replies = self.link(host).ask_all(commands)
                errors = {reply for reply in replies if reply.startswith(b"-") and not reply.startswith(b"-OOM")}
                if not errors:
                    return replies
                print("again after", errors.pop()[:100], file=sys.stderr)
            assert time.monotonic() < deadline, "no node serves these keys"
            time.sleep(0.2)


def fill(store: Store, batches: list[Batch], size: str, count: str = "1000000000") -> int:
    stored, refused_batches = 0, 0
    step = min(max(BATCH_BYTES // int(size), 1), 2000)
    while refused_batches < 20 and stored < int(count):
        batch = Batch(len(batches), int(size), list(range(step)))
        replies = store.ask_all(batch.commands("SET"))
        batch.numbers = [number for number, reply in zip(batch.numbers, replies, strict=True) if reply == OK]
        batches.append(batch)
        stored += len(batch.numbers)
        refused_batches = 0 if len(batch.numbers) == step else refused_batches + 1
    return stored


def overwrite(store: Store, batches: list[Batch]) -> int:
    for batch in (batch for batch in batches if batch.numbers):
        batch.letter = chr(ord(batch.letter) + 1)
        replies = set(store.ask_all(batch.commands("SET")))
        assert replies == {OK}, replies
    return sum(len(batch.numbers) for batch in batches)


def delete(store: Store, batches: list[Batch]) -> int:
    filled, count = [batch for batch in batches if batch.numbers], 0
    for batch in filled[len(filled) // 2:]:
        assert set(store.ask_all(batch.commands("DEL"))) == {b":1\r\n"}
        count += len(batch.numbers)
        batch.numbers = []
    return count


def verify(store: Store, batches: list[Batch]) -> int:
    for batch in (batch for batch in batches if batch.numbers):
        for number, reply in zip(batch.numbers, store.ask_all(batch.commands("GET")), strict=True):
            assert reply == b"$%d\r\n%s\r\n" % (batch.size, batch.value(number)), (batch.tag, number, reply[:100])
    return sum(len(batch.numbers) for batch in batches)


def main(file: str, folder: str, hosts: str, name: str, *arguments: str) -> None:
    commands: dict[str, Callable[..., int]] = {"fill": fill, "overwrite": overwrite, "delete": delete, "verify": verify}
    path = pathlib.Path(file)
    batches = [Batch(**batch) for batch in json.loads(path.read_text())] if path.exists() else []
    print(commands[name](Store(folder, hosts), batches, *arguments))
    path.write_text(json.dumps([vars(batch) for batch in batches]))


if __name__ == "__main__":
    main(*sys.argv[1:])
