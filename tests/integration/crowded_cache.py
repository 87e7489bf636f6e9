# SPDX-License-Identifier: BSD-3-Clause
"""Fills the cache of test_crowded_cache.sh, and watches its control groups.

    crowded_cache.py fill HOST FOLDER MIB VALUE-SIZE    writes so much by TLS; FOLDER is that of 'godwitctl init'
    crowded_cache.py watch FILE GROUP...                keeps in FILE the most MiB that a group could not have reclaimed

Version 1 of control groups counts sockets apart, and does not enforce their sum with the rest. So the watcher adds them.
"""
import os
import pathlib
import ssl
import sys
import time

from resp_link import Link

OK = b"+OK\r\n"


def fill(host: str, folder: str, mib: str, value_size: str) -> None:
    link = Link(f"{host}:6380", ssl.create_default_context(cafile=f"{folder}/ca.pem"))
    assert link.ask("AUTH", "admin", pathlib.Path(folder, "admin.secret").read_bytes().strip()) == OK
    value = b"v" * int(value_size)
    step = max(200_000 // len(value), 1)
    for first in range(0, (int(mib) << 20) // len(value), step):
        replies = set(link.ask_all([["SET", f"filler:{number}", value] for number in range(first, first + step)]))
        assert replies == {OK}, replies


def charged_bytes(group: pathlib.Path) -> int:
    stat = {name: int(number) for name, number in map(str.split, (group / "memory.stat").read_text().splitlines())}
    if "total_rss" not in stat:
        return int((group / "memory.current").read_text()) - stat["file"]
    return stat["total_rss"] + sum(int((group / f"memory.kmem.{name}").read_text()) for name in ("usage_in_bytes", "tcp.usage_in_bytes"))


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
    if sys.argv[1] == "fill":
        fill(*sys.argv[2:])
    else:
        watch(*sys.argv[2:])
