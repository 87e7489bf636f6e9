# SPDX-License-Identifier: BSD-3-Clause
"""Times single commands and pipelines of one client for bench_slow_uses.sh. Usage: slow_uses.py HOST:PORT"""
import statistics
import sys
import time

from resp_link import Command, Link

LINK = Link(sys.argv[1])
# The keys of a row belong to all nodes.
KEYS = [f"key:{number}" for number in range(30)]


def store(commands: list[Command]) -> None:
    for first in range(0, len(commands), 1000):
        assert not any(reply.startswith(b"-") for reply in LINK.ask_all(commands[first:first + 1000]))


def measure(label: str, commands: list[Command]) -> None:
    times = []
    for command in commands * 5:
        began = time.perf_counter()
        reply = LINK.ask(*command)
        times.append(time.perf_counter() - began)
        assert not reply.startswith(b"-"), reply
    print(f"{label}: {statistics.median(times) * 1000:.1f} ms")


def measure_pipeline(label: str, commands: list[Command]) -> None:
    times = []
    for _ in range(5):
        began = time.perf_counter()
        replies = LINK.ask_all(commands)
        times.append(time.perf_counter() - began)
        assert not any(reply.startswith(b"-") for reply in replies)
    print(f"{label}: {statistics.median(times) * 1000:.1f} ms")


for fields, size in (10, 10), (1000, 10), (1000, 180):
    store([("HSET", key, *(word for field in range(fields) for word in (field, bytes(size)))) for key in KEYS])
    measure(f"HSET in {fields} fields of {size} bytes", [("HSET", key, 7, bytes(size)) for key in KEYS])
    measure(f"HGET in {fields} fields of {size} bytes", [("HGET", key, 7) for key in KEYS])
for size in 100, 100_000:
    store([("SET", key, bytes(size)) for key in KEYS])
    measure(f"APPEND to {size} bytes", [("APPEND", key, "x") for key in KEYS])
measure("SCAN of a nearly empty cluster", [("SCAN", 0, "COUNT", 1000)])
measure_pipeline("2,000 SETs of different keys", [("SET", f"key:{number}", bytes(100)) for number in range(2000)])
measure_pipeline("2,000 SETs of one key", [("SET", "key", bytes(100))] * 2000)
PAIRS: list[list[Command]] = [[("SET", f"new:{number}", bytes(100)), ("DEL", f"old:{number}")] for number in range(500)]
measure_pipeline("500 times SET and DEL", [command for pair in PAIRS for command in pair])
measure_pipeline("the same in transactions", [command for pair in PAIRS for command in [("MULTI",), *pair, ("EXEC",)]])
LINK.ask("FLUSHALL")
store([("MSET", *(word for number in range(first, first + 1000) for word in (f"app:session:{number:010}", 1)))
       for first in range(0, 500_000, 1000)])
measure("KEYS among 500,000", [("KEYS", "app:*:none")])
measure("DBSIZE of 500,000", [("DBSIZE",)])
