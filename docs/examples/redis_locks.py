#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""A program written for Redis: it counts orders under a lock and checks every answer, until SIGTERM.

    redis_locks.py HOST:PORT

It repeats nothing, so the first command that fails ends it with exit code 1.
"""
import signal
import sys

import redis  # type: ignore[import]

PAUSE_S = 0.01


def main(address: str) -> None:
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    client = redis.Redis.from_url(f"redis://{address}", socket_timeout=20)
    client.delete("orders", "orders:lock")
    print("ready", flush=True)
    orders = 0
    while not signal.sigtimedwait([signal.SIGTERM], PAUSE_S):
        orders += 1
        with client.lock("orders:lock", timeout=60, blocking_timeout=0):
            if client.pipeline().incr("orders").expire("orders", 3600).execute() != [orders, True]:
                sys.exit(f"order {orders} was not counted exactly once")
    print(f"redis-py: {orders} locks, transactions and scripts on one connection, none failed")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(sys.argv[1])
