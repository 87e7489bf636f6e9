# SPDX-License-Identifier: BSD-3-Clause
"""printed_client.py PROGRAM END: runs the lines that `godwitctl init` has printed, and counts with their client until the file END exists.

No call may fail, each is executed once, and at least one must have waited for a failover.
"""
import concurrent.futures
import os
import runpy
import sys
import time

THREADS = 24
client = runpy.run_path(sys.argv[1])["client"]


def count(thread):
    """Returns the seconds of the longest call."""
    number, longest = 0, 0
    while not os.path.exists(sys.argv[2]):
        number, began = number + 1, time.monotonic()
        assert client.increment(f"count:{thread}", initial=1) == number
        longest = max(longest, time.monotonic() - began)
        time.sleep(0.02)
    return longest


with concurrent.futures.ThreadPoolExecutor(THREADS) as pool:
    slowest = max(pool.map(count, range(THREADS)))
print(f"# the longest call took {slowest:.2f} s")
assert slowest > 2
