# SPDX-License-Identifier: BSD-3-Clause
"""What encryption costs: sealed sessions beside sessions in clear, and beside Valkey with TLS."""
import json
import pathlib
import shutil
import statistics

from benchmark.clients import CONNECTIONS, KEYS
from benchmark.figures import BYPASS
from benchmark.kernel import TCP, Kernel, kernel
from benchmark.memif import memif
from benchmark.peers import PROGRAMS, SOCKET_PORT
from benchmark.process import CpuUse, Server, output_of, program_of
from benchmark.run import Run, ops_per_s
from benchmark.servers import MEMCACHED_PORT, NODE, godwitd, is_listening, redis

SESSIONS = 1000
ROUNDS, ROUNDS_QUICK = 120, 60
ADMIN = "127.0.0.1:7781"


def tls_options(files: pathlib.Path) -> dict[str, object]:
    return {"tls.certificate_file": files / "node.pem", "tls.key_file": files / "node.key"}


def sealed_over_memif(run: Run, files: pathlib.Path) -> float:
    """GETs per CPU second of the node. Its worker polls, so it is charged for the time that it waits for the generator, too."""
    login = ["--admin", ADMIN, "--ca-file", files / "ca.pem", "--token-file", files / "admin.secret"]
    with memif(run) as bench:
        options = {**tls_options(files), "users.file": files / "users", "admin.tls_listen": ADMIN, "data.clear": "refuse",
                   "data.address": f"{NODE}/24", "data.idle": "spin", "data.cores": run.server_cpu, "storage.memory": "512M",
                   "data.port.kind": "memif", "data.port.device": f"{bench.folder}/node.sock"}
        with godwitd(bench.folder, run.build, options) as node:
            bench.ask("node.sock", *login, "--load", KEYS, "--duration", 0)
            with CpuUse(node) as use:
                rate = ops_per_s(bench.ask("node.sock", *login, "--sessions", SESSIONS, "--spread", "--keys", KEYS,
                                           "--duration", run.seconds))
    run.figures.note("sealed_get1_ops", rate, BYPASS, cpu_share=use.share)
    return rate / use.share


def resp_over_tls(bench: Kernel, server: Server, files: pathlib.Path, name: str) -> float:
    """GETs per CPU second of the server, with one in flight on each connection."""
    bench.fill(keys=KEYS, ca_file=files / "ca.pem")
    with CpuUse(server) as use:
        rate = bench.requests_per_s(keys=KEYS, ca_file=files / "ca.pem", clients=CONNECTIONS)
    bench.run.figures.note(name, rate, TCP, cpu_share=use.share)
    return rate / use.share


def node_over_tls(bench: Kernel, files: pathlib.Path) -> float:
    options = {**SOCKET_PORT, **tls_options(files), "storage.memory": "1G", "tcp.threads": 0,
               "resp.tls_listen": f"127.0.0.1:{MEMCACHED_PORT}"}
    server = godwitd(bench.folder, bench.run.node_build, options, bench.on_server)
    server.ready = lambda _: is_listening(MEMCACHED_PORT)
    with server:
        return resp_over_tls(bench, server, files, "resp_tls_get1_godwit")


def valkey_over_tls(bench: Kernel, files: pathlib.Path) -> float:
    more = ["--tls-port", str(MEMCACHED_PORT), "--tls-cert-file", str(files / "node.pem"), "--tls-key-file", str(files / "node.key"),
            "--tls-auth-clients", "no"]
    with redis(bench.folder, bench.on_server, PROGRAMS["valkey"], 0, more) as server:
        return resp_over_tls(bench, server, files, "resp_tls_get1_valkey")


def beside_valkey(run: Run) -> dict[str, float]:
    """Medians of the ratios within a round."""
    sealed, resp = [], []
    with run.folder() as folder, kernel(run) as bench:
        files = folder / "secrets"
        output_of([str(run.build / "godwitctl"), "secure", "init", str(files), "127.0.0.1"])
        for number in range(run.rounds):
            print(f"sealed sessions and TLS, round {number + 1}")
            ours = sealed_over_memif(run, files)
            theirs = valkey_over_tls(bench, files)
            sealed.append(ours / theirs)
            resp.append(node_over_tls(bench, files) / theirs)
    return {"to_valkey_tls": statistics.median(sealed), "resp_tls_to_valkey": statistics.median(resp)}


def measure_secure(run: Run) -> None:
    cycles = json.loads(output_of([program_of(run.build, "bench_cycles"), "--sealed", str(run.keys),
                                   str(ROUNDS_QUICK if run.quick else ROUNDS)]))
    found = {f"{test}_ratio": cycles[test]["ratio"] for test in ("get1", "get16", "set1", "set16")}
    if shutil.which(PROGRAMS["valkey"]):
        found |= beside_valkey(run)
    else:
        print("secure: no ratios to Valkey, because valkey-server is not on the PATH")
    run.others["secure"] = found
    run.others["secure_cycles"] = cycles
    print("secure: " + ", ".join(f"{name} {ratio:.2f}" for name, ratio in found.items()))
