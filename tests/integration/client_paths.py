#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Values of all sizes through libgodwit, for test_client_paths.sh.

    client_paths.py narrow ADDRESS COMMAND      COMMAND narrows the path while clients are open
    client_paths.py stock ADDRESS               no datagram may be dropped for lack of room
"""
import random
import subprocess
import sys

import godwit

SIZES = [0, 1, 400, 900, 1150, 1200, 1250, 1350, 1384, 1385, 5000, 100_000]


def values(name, sizes):
    draw = random.Random(name)
    return {f"{name}:{number}": draw.randbytes(size) for number, size in enumerate(sizes)}


def singles(client, name):
    for key, value in values(name, SIZES).items():
        client.set(key, value, flags=7)
        assert client.get(key) == value, key
        item = client.get_item(key, with_flags=True)
        assert (item.value, item.flags) == (value, 7), key
        assert client.get_and_touch(key, 100) == value, key
        assert client.ttl(key) > 0, key


def batches(client, name):
    for items in values(name, [20] * 1000), values(name, SIZES * 5):
        client.set_many(items)
        assert client.get_many(items) == items


def narrow(address, command):
    """Each client meets the narrow path first with another kind of datagram."""
    stored = values("stored", [1350, 100_000] + [30] * 300)
    written = values("written", [1350, 100_000] + [30] * 300)
    keys, new_keys = list(stored), list(written)
    firsts = [
        lambda client: client.get(keys[0]) == stored[keys[0]],
        lambda client: client.get(keys[1]) == stored[keys[1]],
        lambda client: client.get_many(stored) == stored,
        lambda client: client.add(new_keys[0], written[new_keys[0]]),
        lambda client: client.add(new_keys[1], written[new_keys[1]]),
        lambda client: client.set_many({key: written[key] for key in new_keys[2:]}) or True,
    ]
    clients = [godwit.Client(address, timeout=10) for _ in firsts]
    for client in clients:
        client.set_many(stored)
    subprocess.run(command, shell=True, check=True)
    for number, (first, client) in enumerate(zip(firsts, clients)):
        assert first(client), number
    for number, client in enumerate([clients[0], godwit.Client(address, timeout=10)]):
        assert client.get_many(written) == written
        singles(client, f"single{number}")
        batches(client, f"batch{number}")


def stock(address):
    client = godwit.Client(address, timeout=10)
    for items in values("pages", [4000] * 400), values("large", [1_000_000] * 6):
        client.set_many(items)
        assert godwit.Client(address, timeout=10).get_many(items) == items
    with open("/proc/net/snmp", encoding="ascii") as file:
        names, counts = [line.split() for line in file if line.startswith("Udp:")]
    dropped = int(counts[names.index("RcvbufErrors")])
    assert dropped == 0, f"{dropped} datagrams were dropped"


if __name__ == "__main__":
    {"narrow": narrow, "stock": stock}[sys.argv[1]](*sys.argv[2:])
