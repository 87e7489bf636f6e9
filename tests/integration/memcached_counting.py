#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""memcached_counting.py STOP_FILE: counts 64 keys up and reads them until the file is there.
Ends with an error at the first answer that is not exact."""
import os
import socket
import sys

KEYS = [b"count-%d" % number for number in range(64)]


def main():
    with socket.create_connection(("127.0.0.1", 11211), timeout=30) as connection, connection.makefile("rb") as answers:
        def expect(commands, wanted):
            connection.sendall(commands)
            for line in wanted.splitlines(keepends=True):
                if (answer := answers.readline()) != line:
                    sys.exit(f"expected {line!r}, got {answer!r}")

        expect(b"".join(b"set %s 0 0 1\r\n0\r\n" % key for key in KEYS), b"STORED\r\n" * len(KEYS))
        count = 0
        while not os.path.exists(sys.argv[1]):
            count += 1
            value = b"%d" % count
            expect(b"".join(b"incr %s 1\r\n" % key for key in KEYS), (value + b"\r\n") * len(KEYS))
            expect(b"get %s\r\n" % b" ".join(KEYS),
                   b"".join(b"VALUE %s 0 %d\r\n%s\r\n" % (key, len(value), value) for key in KEYS) + b"END\r\n")


main()
