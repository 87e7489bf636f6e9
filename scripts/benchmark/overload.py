# SPDX-License-Identifier: BSD-3-Clause
"""The good answers and unknown writes of libgodwit, against an offered load of up to five times the nodes' capacity.

Three nodes of `godwitctl init --store` get a twentieth of a CPU each, so that one thread can overload them. tests/bench/bench_overload
submits 90 % GETs and 10 % SETs of 1,000 bytes, at random times. The capacity is the best rate with a fixed number of pending requests.
Under a quota it drifts by up to a factor of two, so it is measured before and after each load.
Good answers are counted once the load has lasted for two time-outs. Unknown writes are counted from its start until after its end.
In the end, thousands of handles send a light load while all nodes stand still for a moment.
"""
import contextlib
import pathlib
import signal
import statistics
import threading
from collections.abc import Iterator, Sequence

from benchmark.control_group import command_in, control_group, limit_cpu
from benchmark.pair import HTTPS_PORT
from benchmark.process import program_of
from benchmark.production import show
from benchmark.production_rig import DATA_HOSTS, System, godwit, network
from benchmark.run import Run
from benchmark.tcp_load import Turn, connected

HANDLES = (1, 200, 1500)
PAUSE_HANDLES, PAUSE_RATE, PAUSE_S, RECOVERY_S = 3000, 1500, 2, 2
PENDING = (500, 4000)
LOADS_PERCENT = (50, 100, 200, 300, 500)
# A load is counted after two of libgodwit's default timeouts.
WARM_S, SECONDS = 10, 4
QUOTA_US, PERIOD_US = 1000, 20_000


@contextlib.contextmanager
def load_slow_nodes(run: Run, system: System, groups: Sequence[pathlib.Path], handles: int) -> Iterator[Turn]:
    arguments = [DATA_HOSTS[0], f"{system.hosts[0]}:{HTTPS_PORT}", system.files / "ca.pem", system.files / "app.secret", handles]
    with connected([program_of(run.build, "bench_overload"), *map(str, arguments)]) as turn, contextlib.ExitStack() as stack:
        turn("fill")
        for group in groups:
            stack.callback(limit_cpu, group, None, PERIOD_US)
            limit_cpu(group, QUOTA_US, PERIOD_US)
        yield turn


def measure_curve(run: Run, system: System, groups: Sequence[pathlib.Path], handles: int) -> dict[str, object]:
    seconds = run.seconds_given or SECONDS
    points = {}
    with load_slow_nodes(run, system, groups, handles) as turn:
        rates = {count: turn(f"pending {count} 1 {seconds}")["good"] / seconds for count in PENDING}
        best = max(rates, key=rates.__getitem__)
        capacities = [rates[best]]
        print(f"libgodwit with {handles} handle{'s' * (handles > 1)}")
        show("planned load, % of the capacity", "capacity, 1/s", "offered, %", "good answers, %", "confirmed writes", "unknown writes")
        for percent in LOADS_PERCENT:
            found = turn(f"rate {capacities[-1] * percent / 100} {WARM_S} {seconds}")
            capacities.append(turn(f"pending {best} 1 {seconds}")["good"] / seconds)
            capacity = statistics.mean(capacities[-2:])
            offered, good = (100 * found[name] / seconds / capacity for name in ("offered", "good"))
            show(f"  {percent}", f"{capacity:,.0f}", offered, good, f"{found['writes_confirmed']:,}", f"{found['writes_unknown']:,}")
            points[percent] = {**found, "capacity_per_s": capacity, "offered_percent": offered, "good_percent": good}
    return {"capacity_per_s": statistics.median(capacities), "by_load_percent": points}


def signal_nodes(system: System, number: signal.Signals) -> None:
    for server in system.servers:
        server.process.send_signal(number)


def measure_pause(run: Run, system: System, groups: Sequence[pathlib.Path]) -> dict[str, float]:
    """The load goes on without a break, because the nodes would recover in one."""
    seconds = run.seconds_given or SECONDS
    with load_slow_nodes(run, system, groups, PAUSE_HANDLES) as turn:
        turns = {"before": turn(f"rate {PAUSE_RATE} {RECOVERY_S} {seconds}")}
        signal_nodes(system, signal.SIGSTOP)
        threading.Timer(PAUSE_S, signal_nodes, (system, signal.SIGCONT)).start()
        turns["after"] = turn(f"rate {PAUSE_RATE} {PAUSE_S + RECOVERY_S} {3 * seconds}")
    good = {name: 100 * found["good"] / found["offered"] for name, found in turns.items()}
    show(f"{PAUSE_HANDLES} handles, and a pause of {PAUSE_S} s", "before it", f"from {RECOVERY_S} s after it")
    show("  good answers, %", *good.values())
    return good


def measure_overload(run: Run) -> None:
    run.need_network()
    program_of(run.build, "bench_overload")
    with network(), contextlib.ExitStack() as stack:
        groups = [stack.enter_context(control_group("overload", "cpu", number)) for number in range(3)]
        system = stack.enter_context(godwit(run, 3, {}, [command_in(group) for group in groups]))
        run.others["overload"] = {handles: measure_curve(run, system, groups, handles) for handles in HANDLES}
        run.others["overload_pause"] = measure_pause(run, system, groups)
