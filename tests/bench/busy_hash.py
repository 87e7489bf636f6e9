# SPDX-License-Identifier: BSD-3-Clause
"""Times 24 clients that write one hash of 1 MB, for bench_slow_uses.sh. Usage: busy_hash.py HOST:PORT..., one for each of three nodes"""
import statistics
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from resp_link import Link

LINKS = [Link(address) for address in sys.argv[1:] * 8]


def repeat(link: Link) -> list[float]:
    times = []
    while (began := time.perf_counter()) < END:
        reply = link.ask("HINCRBY", "busy", "n", 1)
        times.append(time.perf_counter() - began)
        assert reply.startswith(b":"), reply
    return times


assert LINKS[0].ask("HSET", "busy", *(word for field in range(990) for word in (field, bytes(1000)))).startswith(b":")
END = time.perf_counter() + 5
with ThreadPoolExecutor(len(LINKS)) as pool:
    TIMES = [one for some in pool.map(repeat, LINKS) for one in some]
print(f"HINCRBY in a busy hash of 1 MB: mean {statistics.mean(TIMES) * 1000:.0f} ms, longest {max(TIMES) * 1000:.0f} ms")
