# SPDX-License-Identifier: BSD-3-Clause
"""The Python application of scripts/benchmark/applications.py, which describes its arguments and its turns."""
import json
import pathlib
import signal
import sys
import time

import godwit
import redis

KEYS = [b"key:%012d" % number for number in range(3000)]
VALUE_SIZE, STAMP_SIZE = 100, 8
VALUES = [key.ljust(VALUE_SIZE - STAMP_SIZE, b"\0") for key in KEYS]
PATIENCE_S = 20
CALLS_PER_CHECK = 50  # The clock is read once for so many calls.


def connect(name, server, admin, ca_file, secret_file):
    secret = pathlib.Path(secret_file).read_text().strip()
    if name == "godwit":
        return godwit.Client(server, timeout=PATIENCE_S, login=godwit.Login(admin, ca_file, secret))
    host, port = server.split(":")
    return redis.RedisCluster(host=host, port=int(port), ssl=True, ssl_ca_certs=ca_file, username="app", password=secret)


def get(client, at, _):
    found = client.get(KEYS[at])
    return found and len(found) == VALUE_SIZE and found.startswith(VALUES[at])


def store(client, at, stamp):
    return client.set(KEYS[at], VALUES[at] + stamp.to_bytes(STAMP_SIZE, "little"))


def store_and_wait(client, at, stamp):
    """The cluster client's own pipeline cannot route WAIT, so this takes one of the key's primary."""
    pipeline = client.get_redis_connection(client.get_node_from_key(KEYS[at])).pipeline(transaction=False)
    return store(pipeline, at, stamp).wait(1, 0).execute() == [True, 1]


def turn(client, operation, seconds):
    call = {"fill": store, "get": get, "set": store, "set_wait": store_and_wait}[operation]
    signal.alarm(int(seconds) + 3 * PATIENCE_S)
    requests, stamp, end, before = 0, time.time_ns(), time.monotonic() + seconds, time.process_time()
    while time.monotonic() < end or (operation == "fill" and requests < len(KEYS)):
        for number in range(requests, requests + CALLS_PER_CHECK):
            if not call(client, number % len(KEYS), stamp + number):
                sys.exit(f"a server's answer to '{operation}' is wrong")
        requests += CALLS_PER_CHECK
    print(json.dumps({"requests": requests, "cpu_us": (time.process_time() - before) * 1e6}), flush=True)
    signal.alarm(0)


def main():
    # The benchmark shows only the first line of an error.
    sys.excepthook = lambda _, error, trace: print(repr(error))
    client = connect(*sys.argv[1:])
    for operation, seconds in map(str.split, sys.stdin):
        turn(client, operation, float(seconds))


if __name__ == "__main__":
    main()
