# SPDX-License-Identifier: BSD-3-Clause
"""Redis clients at all nodes of a cluster from `godwitctl init` run transactions on a few busy keys, until the file STOP exists.

    busy_counter.py SECRETS STOP HOST...

Nodes may restart meanwhile. No command may fail, and no write may be lost or repeated.
"""
import pathlib
import ssl
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from resp_link import Link

SECRETS, STOP, HOSTS = pathlib.Path(sys.argv[1]), pathlib.Path(sys.argv[2]), sys.argv[3:]
TLS = ssl.create_default_context(cafile=SECRETS / "ca.pem")
# With so many keys, each node probably owns one.
KEYS = [f"busy{number}" for number in range(8)]
TICK_S = 0.02


def connect(host: str) -> Link:
    link = Link(f"{host}:6380", TLS)
    if link.ask("AUTH", "app", (SECRETS / "app.secret").read_text().strip()) != b"+OK\r\n":
        raise ConnectionError("the node takes no clients now")
    return link


def count(host: str) -> list[tuple[str, int | None]]:
    """Returns each transaction's key, with the count that it was told, or None if it was cut off."""
    told: list[tuple[str, int | None]] = []
    link = None
    while not STOP.exists():
        time.sleep(TICK_S - time.monotonic() % TICK_S)  # All clients wake together, so that they meet.
        key = KEYS[round(time.monotonic() / TICK_S) % len(KEYS)]
        try:
            link = link or connect(host)
            told.append((key, None))
            reply = link.ask_all([("MULTI",), ("EXPIRE", key, 3600), ("INCR", key), ("EXEC",)])[-1]
        except OSError:
            link = None
            continue
        assert reply.startswith(b"*2"), reply
        told[-1] = key, int(reply.split(b":")[-1])
    return told


def verify(key: str, results: list[int | None]) -> None:
    counts = [result for result in results if result is not None]
    stored = int(connect(HOSTS[0]).ask("GETDEL", key).split()[-1])
    assert len(set(counts)) == len(counts), f"a count of {key} was told twice"
    assert max(counts) <= stored <= len(results), f"a write of {key} was lost or repeated"


with ThreadPoolExecutor(len(HOSTS)) as pool:
    history = [entry for own in pool.map(count, HOSTS) for entry in own]
for busy in KEYS:
    verify(busy, [result for key, result in history if key == busy])
print(f"{len(history)} transactions on busy keys, {sum(result is None for _, result in history)} of them cut off")
