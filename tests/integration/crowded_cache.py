# SPDX-License-Identifier: BSD-3-Clause
"""Loads the caches of test_crowded_cache.sh, and watches their control groups.

    crowded_cache.py fill FOLDER HOST MIB VALUE-SIZE    writes so much to keys that the host owns; FOLDER is that of 'godwitctl init'
    crowded_cache.py burst FOLDER HOST COUNT SIZE GETS  connects so many clients, which then all ask so often for a value and read nothing
    crowded_cache.py hog MIB MIB-PER-S                  takes so much memory at that rate, and keeps it
    crowded_cache.py watch FILE GROUP...                keeps in FILE the most MiB that a group could not have reclaimed

Version 1 of control groups counts sockets apart, and does not enforce their sum with the rest. So the watcher adds them.
"""
import contextlib
import os
import pathlib
import resource
import signal
import ssl
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from resp_link import Link

OK = b"+OK\r\n"


def log_in(folder: str, address: str, tls: ssl.SSLContext) -> Link:
    link = Link(address, tls)
    assert link.ask("AUTH", "admin", pathlib.Path(folder, "admin.secret").read_bytes().strip()) == OK
    return link


def fill(folder: str, host: str, mib: str, value_size: str) -> None:
    link = log_in(folder, f"{host}:7380", ssl.create_default_context(cafile=f"{folder}/ca.pem"))
    replies = link.ask_all([["EXISTS", f"{{{tag}}}"] for tag in range(5000)])
    own_tags = [tag for tag, reply in enumerate(replies) if not reply.startswith(b"-MOVED")]
    value = b"v" * int(value_size)
    step = max(500_000 // len(value), 1)
    for first in range(0, (int(mib) << 20) // len(value), step):
        keys = [f"{{{own_tags[number % len(own_tags)]}}}{number}" for number in range(first, first + step)]
        replies = link.ask_all([["SET", key, value] for key in keys])
        assert set(replies) == {OK}, set(replies)


def is_served(folder: str, host: str, tls: ssl.SSLContext) -> bool:
    """A member whose only worker is overloaded can lose its data network for a while, and then sends clients away."""
    try:
        return log_in(folder, f"{host}:6380", tls).ask("PING") == b"+PONG\r\n"
    except OSError:
        return False


def burst(folder: str, host: str, count: str, value_size: str, gets: str) -> None:
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    tls = ssl.create_default_context(cafile=f"{folder}/ca.pem")
    with ThreadPoolExecutor(16) as pool:
        crowd = list(pool.map(lambda _: log_in(folder, f"{host}:6380", tls), range(int(count))))
    assert crowd[0].ask("SET", "page", b"p" * int(value_size)) == OK
    for link in crowd:
        link.socket.setblocking(False)
        with contextlib.suppress(OSError):
            link.socket.send(b"GET page\r\n" * int(gets))
    began = time.monotonic()
    while not is_served(folder, host, tls):
        assert time.monotonic() < began + 60, "no new client is served"
        time.sleep(0.1)
    print(f"a new client was served after {time.monotonic() - began:.1f} s")
    time.sleep(2)


def hog(mib: str, mib_per_s: str) -> None:
    kept = []
    due = time.monotonic()
    while len(kept) < int(mib):
        kept.append(b"h" * (1 << 20))
        # After a pause it does not catch up, because it would then grow many times faster than the given rate.
        due = max(due + 1 / int(mib_per_s), time.monotonic())
        time.sleep(max(0, due - time.monotonic()))
    print("taken", flush=True)
    signal.pause()


def charged_bytes(group: pathlib.Path) -> int:
    stat = {name: int(number) for name, number in map(str.split, (group / "memory.stat").read_text().splitlines())}
    if "total_rss" not in stat:
        return int((group / "memory.current").read_text()) - stat["file"]
    kernel = sum(int((group / f"memory.kmem.{name}").read_text()) for name in ("usage_in_bytes", "tcp.usage_in_bytes"))
    return stat["total_active_anon"] + stat["total_inactive_anon"] + kernel


def watch(result: str, *groups: str) -> None:
    peak = 0
    while True:
        mib = max(charged_bytes(pathlib.Path(group)) for group in groups) >> 20
        if mib > peak:
            peak = mib
            pathlib.Path(result + ".new").write_text(f"{peak}\n")
            os.replace(result + ".new", result)
        time.sleep(0.005)


if __name__ == "__main__":
    COMMANDS: dict[str, Callable[..., None]] = {"fill": fill, "burst": burst, "hog": hog, "watch": watch}
    COMMANDS[sys.argv[1]](*sys.argv[2:])
