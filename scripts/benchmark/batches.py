# SPDX-License-Identifier: BSD-3-Clause
"""GETs for each second of one server's CPU, by the keys in a request: a node with and without the kernel, beside the other servers.

All servers have one thread, the same items, and no encryption, replica or persistence. On TCP, the generator can be the slower side, so
those servers are charged only for the CPU time that they use. A node that serves its own protocol is charged for the whole time.
"""
from functools import partial

from benchmark.clients import node
from benchmark.kernel import OUTSTANDING, Kernel, kernel
from benchmark.memif import measure_batches
from benchmark.peers import PROGRAMS, installed_peers
from benchmark.process import CpuUse, Server
from benchmark.run import Run
from benchmark.servers import MEMCACHED_PORT, memcached, redis


def per_cpu_second(bench: Kernel, server: Server, protocol: str, grouping: str, keys: int) -> float:
    """'grouping' is the option of tcp_load that joins the keys: batch for one command, or depth for a pipeline."""
    with CpuUse(server) as use:
        rate = bench.requests_per_s(protocol=protocol, clients=OUTSTANDING, keys=bench.run.keys, **{grouping: keys})
    return rate * (keys if grouping == "batch" else 1) / use.share


def over_tcp(bench: Kernel, server: Server, protocol: str, grouping: str = "batch") -> dict[int, float]:
    with server:
        bench.fill(protocol=protocol, keys=bench.run.keys)
        return bench.run.best_by_batch(partial(per_cpu_second, bench, server, protocol, grouping))


def measure_all_batches(run: Run) -> None:
    found = {"Godwit, memif": measure_batches(run)}
    peers = installed_peers()
    with kernel(run) as bench:
        with bench.godwit_sockets():
            found["Godwit, UDP sockets"] = run.best_by_batch(lambda ops: bench.measure_godwit("127.0.0.1", "--ops", ops))
        found["Godwit, TCP MGET"] = over_tcp(bench, node(bench, "resp"), "resp")
        if "memcached" in peers:
            found["memcached, TCP multi-get"] = over_tcp(bench, memcached(bench.folder, bench.on_server), "text")
        for peer, name, grouping in ("valkey", "Valkey, TCP MGET", "batch"), ("redis", "Redis, TCP pipeline", "depth"):
            if peer in peers:
                found[name] = over_tcp(bench, redis(bench.folder, bench.on_server, PROGRAMS[peer], MEMCACHED_PORT), "resp", grouping)
    run.others["gets_by_batch"] = found
    for name, rates in found.items():
        print(f"  {name:26s} million GETs a second, by keys: " + ", ".join(f"{keys}: {rate / 1e6:.2f}" for keys, rate in rates.items()))
