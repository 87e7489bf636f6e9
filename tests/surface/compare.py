# SPDX-License-Identifier: BSD-3-Clause
"""Fails unless Godwit shows all facts that the records of its releases have for one state of scenes.sh. New facts pass.

A record has a heading "[STATE] SOURCE" above the facts of each source. It has a fact only under the first state that shows it.
"""

import argparse
import collections
import functools
import json
import os
import pathlib
import sys
import time
from collections.abc import Callable, Iterable

import sources

Source = Callable[[], Iterable[str]]
Facts = dict[str, set[str]]  # by the name of their source

HERE = pathlib.Path(__file__).parent
PATHS = """live health ready status counters history cluster nodes overview overview/local partitions load migrations migrations/local
    security security/local snapshot snapshot/local latency slow slow/local hot hot/local memory memory/local keys
    keys?count=1 items/absent clients clients/local""".split()
TABLES = ["nodes", "nodes --wide", "partitions", "partitions --wide", "info", "status", "counters", "memory", "memory --partitions",
          "top --once", "latency", "hot --all", "slow", "snapshot status", "migrations", "clients", "clients --memory",
          "rebalance --by count --dry-run", "rebalance --by load --dry-run"]
# A recording waits until the figures of the last ten seconds are those of this state. It then keeps what all its samples show.
SETTLE_S, SAMPLE_COUNT = 12, 4


def program_sources(tree: pathlib.Path, build: pathlib.Path) -> dict[str, Source]:
    godwitctl, setup = build / "godwitctl", tree / "scripts/godwit-setup"
    return {
        "options": lambda: sources.options(build / "godwitd"),
        **{f"usage of {program.name}": functools.partial(sources.usage, program)
           for program in (build / "godwitd", godwitctl, build / "godwit-bench", setup)},
        **{f"commands of {program.name}": functools.partial(sources.commands, program) for program in (godwitctl, setup)},
        "problems": lambda: sources.problems(tree),
        "chart": lambda: sources.chart_values(tree),
    }


def port_sources(tree: pathlib.Path, wanted: Facts) -> dict[str, Source]:
    """A port does not list what it knows. So it is asked for the recorded names, and in a recording for all words of its code."""
    def names(source: str, folder: str, pattern: str) -> set[str]:
        return {fact.split()[0] for fact in wanted[source]} or sources.found_in(tree / folder, pattern)

    return {
        "routes": lambda: sources.routes(names("routes", "controlplane/admin", r'"(/[\w/*-]+)"') | {"/v1/migrations/*"}),
        "Redis commands": lambda: sources.redis_commands(names("Redis commands", "dataplane/resp", r'"([a-z_]+)"')),
        "Redis INFO": lambda: sources.statistics(6379, "INFO"),
        "memcached commands": lambda: sources.memcached_commands(names("memcached commands", "dataplane/memcached", r"\b[a-z_]{2,16}\b")),
        "memcached opcodes": sources.memcached_opcodes,
        "memcached stats": lambda: sources.statistics(11211, "stats"),
        "memcached stats settings": lambda: sources.statistics(11211, "stats settings"),
    }


def json_source(read: Callable[..., str], *arguments: object) -> Source:
    return lambda: sources.fields(json.loads(read(*arguments)))


def sources_of(call: argparse.Namespace, wanted: Facts) -> dict[str, Source]:
    godwitctl = call.build / "godwitctl"
    replies = {file.name.replace("|", "/"): json_source(file.read_text) for file in sorted(call.replies.glob("*"))}
    if call.state == "programs":
        return program_sources(call.tree, call.build)
    if call.state == "python":
        os.environ["GODWIT_LIBRARY"] = str(call.build / "libgodwit.so")
        return {"package": lambda: sources.python_names(call.tree)}
    if call.state == "ports":
        return port_sources(call.tree, wanted)
    if call.state.endswith("replies"):
        return replies
    return {
        "counters": sources.counters,
        "metrics": sources.metrics,
        **{f"GET /v1/{path}": json_source(sources.fetch, f"/v1/{path}") for path in PATHS},
        **{f"columns of {command}": functools.partial(sources.columns, godwitctl, command) for command in TABLES},
        "godwitctl cluster check": json_source(sources.output_of, godwitctl, "-o", "json", "cluster", "check", "--strict"),
    }


def read_facts(files: Iterable[pathlib.Path], state: str = "") -> Facts:
    """Returns the facts of that state, or of all states."""
    facts: Facts = collections.defaultdict(set)
    section = source = ""
    for line in (line for file in files for line in file.read_text().splitlines()):
        if line.startswith("["):
            section, source = line[1:].split("] ")
        elif line.startswith("\t") and state in ("", section):
            facts[source].add(line.strip())
    return facts


def record(call: argparse.Namespace) -> None:
    """A fact stays under the state that an earlier record has for it, because a busy machine shows some facts early, such as advice."""
    known = read_facts([call.record])
    records = list(call.records.glob("*/surface.txt"))
    of_this_state = read_facts(records, call.state)
    for name, facts in read_facts(records).items():
        known[name] |= facts - of_this_state[name]
    asked = sources_of(call, collections.defaultdict(set))
    is_changing = "metrics" in asked
    time.sleep(SETTLE_S if is_changing else 0)
    samples = []
    for _ in range(SAMPLE_COUNT if is_changing else 1):
        samples.append({name: set(source()) for name, source in asked.items()})
        time.sleep(1)
    with call.record.open("a") as file:
        for name in asked:
            facts = set.intersection(*(sample[name] for sample in samples))
            typed = {fact.split()[0] for fact in facts | known[name] if fact[0] in ".[" and " " in fact}
            if new := sorted(facts - typed - known[name]):
                print(f"\n[{call.state}] {name}", *new, sep="\n\t", file=file)


def compare(call: argparse.Namespace) -> None:
    """Many facts appear a moment after their state has begun, so it asks again for those that it has not seen yet."""
    missing = read_facts(call.records.glob("*/surface.txt"), call.state)
    if not missing:
        sys.exit(f"no record in {call.records} has the state '{call.state}': make one with tests/surface/record")
    for name, facts in read_facts([HERE / "retired.txt"]).items():
        missing[name] -= facts
    asked = sources_of(call, missing)
    deadline = time.monotonic() + (call.wait if "metrics" in asked else 0)
    while True:
        errors = []
        for name in [name for name in asked if missing[name]]:
            try:
                missing[name] -= set(asked[name]())
            except (OSError, ValueError) as error:
                errors.append(f"{name} gave no usable answer: {error}")
        lines = [f"[{call.state}] {name} lacks: {fact}" for name, facts in missing.items() for fact in sorted(facts)]
        if not lines:
            return
        if time.monotonic() >= deadline:
            sys.exit("\n".join([*lines, *errors, "Users of a release rely on these. Keep them, and put new names beside them."]))
        time.sleep(0.3)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("state")
    parser.add_argument("--tree", type=pathlib.Path, required=True, help="the folder with the sources")
    parser.add_argument("--build", type=pathlib.Path, required=True, help="the folder with their programs")
    parser.add_argument("--replies", type=pathlib.Path, required=True, help="a folder with the JSON that commands have returned")
    parser.add_argument("--wait", type=int, default=60, help="seconds that a cluster may take to show all facts")
    parser.add_argument("--records", type=pathlib.Path, default=HERE, help="the folder that has a folder for each release")
    parser.add_argument("--record", type=pathlib.Path, help="append the facts to this file, and compare nothing")
    call = parser.parse_args()
    (record if call.record else compare)(call)


if __name__ == "__main__":
    main()
