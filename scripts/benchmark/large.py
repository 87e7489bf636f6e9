# SPDX-License-Identifier: BSD-3-Clause
"""What large values cost others: latency of small GETs at half load over memif, alone and beside 100 values of 1 MB a second."""
import statistics
from typing import Any

from benchmark.memif import Memif, memif
from benchmark.run import Run

LARGE_PER_S = 100  # half of them are read, half written
# A lost datagram holds up its session, and the large values in it, until it is sent again.
OPTIONS = ("--timeout", "20ms", "--retries", 10, "--interval", "100ms")


def measure_at(bench: Memif, gets_per_s: int, large_per_s: int) -> dict[str, Any]:
    mix = f"get={gets_per_s},get_large={large_per_s / 2},set_large={large_per_s / 2}"
    result = bench.measure(bench.run.keys, "--rate", gets_per_s + large_per_s, "--mix", mix, *OPTIONS)
    # the few pauses of a shared machine decide the p99 of a whole run
    usual = statistics.median(interval["latency_us"]["p99"] for interval in result["timeline"]["intervals"])
    for kind, found in result["operations"].items():
        print(f"  {large_per_s:3d} large a second: {kind:10s} {found['ok']:>10,} ok of {found['count']:>10,}   us: " +
              "  ".join(f"{name} {found['latency_us'][name]:.1f}" for name in ("p50", "p99", "p99_9")) +
              ("" if result["valid"] else "   INVALID"))
    print(f"  {large_per_s:3d} large a second: median of the p99 of each 100 ms: {usual:.1f} us")
    return {"valid": result["valid"], "p99_us_of_intervals": usual, "operations": result["operations"]}


def measure_large(run: Run) -> None:
    rounds = []
    with memif(run) as bench, bench.loaded_node(run.keys, "512M"):
        with bench.node.running():
            bench.ask("node.sock", "--load", 1, "--mix", "get_large=1", "--duration", 0)
        for number in range(run.rounds):
            half = int(bench.throughput(run.keys) / 2)
            print(f"large values, round {number + 1}, {half:,} small GETs a second")
            rounds.append({"rate_ops_per_s": half, "alone": measure_at(bench, half, 0), "beside": measure_at(bench, half, LARGE_PER_S)})
    run.others["latency_beside_large"] = rounds
