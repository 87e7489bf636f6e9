#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""large_writer.py STOP_FILE: writes large values by HTTP and by memcached's protocol in turn, and reads each by the other,
until the file is there."""
import http.client
import itertools
import os
import random
import sys

from memcached_items import Client

KEY_COUNT = 16


def main():
    memcached = Client()
    admin = http.client.HTTPConnection("127.0.0.1", 7780, timeout=30)

    def ask(method, key, body=None):
        admin.request(method, f"/v1/items/{key.decode()}", body)
        response = admin.getresponse()
        answer = response.read()
        if response.status != 200:
            sys.exit(f"{method} {key!r}: {response.status} {answer!r}")
        return answer

    for number in itertools.takewhile(lambda _: not os.path.exists(sys.argv[1]), itertools.count()):
        key = b"large-%d" % (number % KEY_COUNT)
        first, second = random.randbytes(20_000), random.randbytes(30_000)
        ask("PUT", key, first)
        memcached.expect_item(key, first)
        memcached.store(key, second)
        if ask("GET", key) != second:
            sys.exit(f"GET {key!r}: not the value that was stored last")


main()
