#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Clients of all nodes ask for the same missing, old and stale items. One of them is told to renew each, and a touch leaves CAS values.

    memcached_stampede.py race FILE NODE...    writes the keys and their CAS values to FILE; each node is HOST:PORT
    memcached_stampede.py check FILE NODE      these items are still as they were left
"""
import json
import pathlib
import socket
import sys
import time

RACE_S = 2
KEYS_MIN = 100


class Client:
    def __init__(self, address: str) -> None:
        host, port = address.split(":")
        self.connection = socket.create_connection((host, int(port)), timeout=60)
        self.stream = self.connection.makefile("rb")

    def say(self, said: str) -> None:
        self.connection.sendall(said.encode() + b"\r\n")

    def hear(self) -> list[str]:
        words = self.stream.readline().decode().split()
        assert words[0] == "HD", words
        return words[1:]

    def ask(self, said: str) -> list[str]:
        self.say(said)
        return self.hear()


def race_for(clients: list[Client], number: int) -> str:
    """Returns the item's CAS value, as a flag."""
    key, size = f"key{number}", (1, 3000, 20000)[number // 3 % 3]
    if number % 3 > 0:
        clients[0].ask(f"ms {key} {size} T1000\r\n" + "x" * size)
    if number % 3 == 2:
        clients[0].ask(f"md {key} I")
    for client in clients:
        client.say(f"mg {key} c " + ("N1000", "R2000", "")[number % 3])
    answers = [client.hear() for client in clients]
    assert sorted(flag for answer in answers for flag in answer if flag in "WZ") == ["W"] + ["Z"] * (len(clients) - 1), (key, answers)
    answers.append(clients[0].ask(f"mg {key} T3000 c"))
    assert len({answer[0] for answer in answers}) == 1, (key, answers)
    return answers[0][0]


def main() -> None:
    file, clients = pathlib.Path(sys.argv[2]), [Client(address) for address in sys.argv[3:] * 2]
    if sys.argv[1] == "race":
        values: list[str] = []
        end = time.monotonic() + RACE_S
        while time.monotonic() < end or len(values) < KEYS_MIN:
            values.append(race_for(clients, len(values)))
        file.write_text(json.dumps(values))
        return
    for number, cas in enumerate(json.loads(file.read_text())):
        answer = clients[0].ask(f"mg key{number} c")
        assert answer == [cas, "Z"] + ["X"] * (number % 3 == 2), (number, cas, answer)
        assert clients[0].ask(f"ms key{number} 1 C{cas[1:]}\r\nx") == []


if __name__ == "__main__":
    main()
