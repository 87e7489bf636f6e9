#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""memcached_counting.py HOST: counts 64 keys up and reads them until SIGTERM. Ends with an error at the first answer that is not exact."""
import signal
import socket
import sys

KEYS = [b"count-%d" % number for number in range(64)]


def main():
    stops = []
    signal.signal(signal.SIGTERM, lambda *_: stops.append(True))
    with socket.create_connection((sys.argv[1], 11211), timeout=30) as connection, connection.makefile("rb") as answers:
        def expect(commands, wanted):
            connection.sendall(commands)
            for line in wanted.splitlines(keepends=True):
                if (answer := answers.readline()) != line:
                    sys.exit(f"expected {line!r}, got {answer!r}")

        expect(b"".join(b"set %s 0 0 1\r\n0\r\n" % key for key in KEYS), b"STORED\r\n" * len(KEYS))
        print("ready", flush=True)
        count = 0
        while not stops:
            count += 1
            value = b"%d" % count
            expect(b"".join(b"incr %s 1\r\n" % key for key in KEYS), (value + b"\r\n") * len(KEYS))
            expect(b"get %s\r\n" % b" ".join(KEYS),
                   b"".join(b"VALUE %s 0 %d\r\n%s\r\n" % (key, len(value), value) for key in KEYS) + b"END\r\n")


main()
