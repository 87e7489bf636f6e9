#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""A program written for memcached: it stores sessions, counts visits and checks every answer, until SIGTERM.

    memcached_sessions.py HOST:PORT

It has one connection and repeats nothing, so the first command that fails ends it with exit code 1.
"""
import signal
import sys

import pymemcache  # type: ignore[import]

SESSIONS = 500
PAUSE_S = 0.005


def visit(client: pymemcache.Client, stored: dict[str, bytes], number: int) -> None:
    """Three commands."""
    key = f"session:{number % SESSIONS}"
    if client.get(key) != stored.get(key):
        sys.exit(f"{key} does not have the value that was stored")
    stored[key] = b"visit %d" % number
    client.set(key, stored[key], expire=3600)
    if client.incr("visits", 1) != number:
        sys.exit(f"visit {number} was not counted exactly once")


def main(address: str) -> None:
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    client = pymemcache.Client(address, timeout=20, no_delay=True, default_noreply=False)
    client.delete_many([f"session:{number}" for number in range(SESSIONS)])
    client.set("visits", 0)
    print("ready", flush=True)
    stored: dict[str, bytes] = {}
    visits = 0
    while not signal.sigtimedwait([signal.SIGTERM], PAUSE_S):
        visits += 1
        visit(client, stored, visits)
    if client.get_many(list(stored)) != stored:
        sys.exit("some sessions do not have the values that were stored")
    print(f"pymemcache: {3 * visits} commands on one connection, none failed, {len(stored)} values verified")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(sys.argv[1])
