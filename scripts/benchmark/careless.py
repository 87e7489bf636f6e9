# SPDX-License-Identifier: BSD-3-Clause
"""What careless clients cost a well-behaved one, in a cluster whose nodes have a limit of memory.
docs/reference/performance.md has the method."""
import contextlib
import json
import pathlib
import sys
import time
from collections.abc import Iterator
from typing import Any

from benchmark.control_group import command_in, control_group
from benchmark.pair import RESP_PORT, TESTS
from benchmark.process import output_of, wait_until
from benchmark.production import show
from benchmark.production_rig import System, godwit, network
from benchmark.run import Run

SECONDS = 2  # after the last careless client has connected
LIMIT = "1G"  # of the chart's default pod
P99_MS_MAX, P99_FACTOR_MAX = 50, 10
STORM_CLIENTS, ATTEMPTS_MAX = 2000, 1.5
# The kinds of tests/integration/careless.py. Each runs with this number of clients, and with ten times as many.
ROWS = {
    "stop reading": ("stalled", 300),
    "stop reading, memcached": ("stalled_memcached", 300),
    "stop reading transactions": ("stalled_steps", 300),
    "send slowly": ("slow", 300),
    "never read": ("deaf", 1),
    "write 100 KB": ("writers", 200),
    "loop": ("loops", 1),
    "loop on 1,000 keys": ("loops_on_keys", 1),
    "compare 1 MiB": ("comparisons", 1),
    "run long transactions": ("transactions", 1),
    "match long patterns": ("patterns", 1),
    "stall in an HTTP upload": ("uploads", 250),
    "stop reading, HTTP": ("stalled_http", 50),
}


@contextlib.contextmanager
def memory_limit(number: int) -> Iterator[list[str]]:
    """Makes a control group, and yields the command that runs a program in it."""
    with control_group("careless", "memory", number) as group:
        (group / ("memory.max" if (group / "memory.max").exists() else "memory.limit_in_bytes")).write_text(LIMIT, encoding="ascii")
        yield command_in(group)


def result_of(program: str, *arguments: object) -> dict[str, Any]:
    found: dict[str, Any] = json.loads(output_of([sys.executable, "-B", str(TESTS / program), *map(str, arguments)]))
    return found


def is_idle(system: System) -> bool:
    before = system.cpu_us()
    time.sleep(0.1)
    return system.cpu_us() - before < 20_000


def measure_row(run: Run, system: System, title: str, count: int) -> dict[str, Any]:
    name, kind = (f"{title}: {count}", ROWS[title][0]) if count else (title, "idle")
    wait_until("the end of the last row's work", lambda: is_idle(system))
    found = result_of("careless.py", kind, count, run.seconds_given or SECONDS, system.hosts[0], system.files)
    found["count"] = count
    status = pathlib.Path(f"/proc/{system.servers[0].process.pid}/status").read_text(encoding="utf-8")
    found["peak_mib"] = int(status.partition("VmHWM:")[2].split()[0]) // 1024
    small, http, medium = found["small"], found["http"], found["medium"]
    show(f"  {name}", str(found["careless"]["at_once"]), small["p99_ms"], small["max_ms"], http["p99_ms"], medium["p99_ms"],
         f"{small['failed']}, {http['failed']}, {medium['failed']}", str(found["peak_mib"]))
    return found


def measure_careless(run: Run) -> None:
    run.need_network()
    with network(), contextlib.ExitStack() as stack:
        options = {"node.memory_max": "auto"}
        system = stack.enter_context(godwit(run, 3, options, [stack.enter_context(memory_limit(number)) for number in range(3)]))
        show("milliseconds beside clients that", "at once", "small: p99", "longest", "HTTP: p99", "100 KB: p99", "failed", "peak MiB")
        rows = {"alone": measure_row(run, system, "alone", 0)}
        for title, (_, usual) in ROWS.items():
            for count in usual, 10 * usual:
                rows[f"{title}: {count}"] = measure_row(run, system, title, count)
        storm = result_of("tls_storm.py", STORM_CLIENTS, system.hosts[0], RESP_PORT, system.files)
    print(f"{storm['served']} of {STORM_CLIENTS} TLS clients were served in {storm['seconds']:.1f} s, with {storm['attempts']} attempts")
    aims_ms = {client: max(P99_MS_MAX, P99_FACTOR_MAX * rows["alone"][client]["p99_ms"]) for client in ("small", "http")}
    missed = [name for name, row in rows.items()
              if any(row[client]["failed"] or row[client]["p99_ms"] > ms for client, ms in aims_ms.items())]
    missed += [f"{name} (not all connected)" for name, row in rows.items() if row["careless"]["connected"] < row["count"]]
    if storm["served"] < STORM_CLIENTS or storm["attempts"] > ATTEMPTS_MAX * STORM_CLIENTS:
        missed.append("TLS")
    print(f"careless: missed the aim: {'; '.join(missed)}" if missed else "careless: all aims are met")
    run.others |= {"careless": rows, "tls_storm": storm}
