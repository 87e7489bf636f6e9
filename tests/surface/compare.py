# SPDX-License-Identifier: BSD-3-Clause
"""Fails unless Godwit shows all facts that the record, surface.txt, has for one state of scenes.sh. New facts pass.

The record has a heading "[STATE] SOURCE" above the facts of each source. It has a fact only under the first state that shows it.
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
Sections = dict[tuple[str, str], set[str]]  # by their state and the name of their source

HERE = pathlib.Path(__file__).parent
TREE = HERE.parent.parent
HEADER = "# `make reference` writes the names that Godwit offers into this file. A name that goes needs a step in upgrading.md."
PATHS = """live health ready status counters history cluster nodes overview overview/local partitions load migrations migrations/local
    security security/local snapshot snapshot/local latency slow slow/local hot hot/local memory memory/local keys
    keys?count=1 items/absent clients clients/local""".split()
TABLES = ["nodes", "nodes --wide", "partitions", "partitions --wide", "info", "status", "counters", "memory", "memory --partitions",
          "top --once", "latency", "hot --all", "slow", "snapshot status", "migrations", "clients", "clients --memory",
          "rebalance --by count --dry-run", "rebalance --by load --dry-run"]
# A recording waits until the figures of the last ten seconds are those of this state. It then keeps what all its samples show.
SETTLE_S, SAMPLE_COUNT = 12, 4


def program_sources(build: pathlib.Path) -> dict[str, Source]:
    godwitctl, setup = build / "godwitctl", TREE / "scripts/godwit-setup"
    return {
        "options": lambda: sources.options(build / "godwitd"),
        **{f"usage of {program.name}": functools.partial(sources.usage, program)
           for program in (build / "godwitd", godwitctl, build / "godwit-bench", setup)},
        **{f"commands of {program.name}": functools.partial(sources.commands, program) for program in (godwitctl, setup)},
        "problems": lambda: sources.problems(TREE),
        "chart": lambda: sources.chart_values(TREE),
    }


def port_sources(wanted: Facts) -> dict[str, Source]:
    """A port does not list what it knows. So it is asked for the recorded names, and in a recording for all words of its code."""
    def names(source: str, folder: str, pattern: str) -> set[str]:
        return {fact.split()[0] for fact in wanted[source]} or sources.found_in(TREE / folder, pattern)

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
        return program_sources(call.build)
    if call.state == "python":
        os.environ["GODWIT_LIBRARY"] = str(call.build / "libgodwit.so")
        return {"package": lambda: sources.python_names(TREE)}
    if call.state == "ports":
        return port_sources(wanted)
    if call.state.endswith("replies"):
        return replies
    return {
        "counters": sources.counters,
        "metrics": sources.metrics,
        **{f"GET /v1/{path}": json_source(sources.fetch, f"/v1/{path}") for path in PATHS},
        **{f"columns of {command}": functools.partial(sources.columns, godwitctl, command) for command in TABLES},
        "godwitctl cluster check": json_source(sources.output_of, godwitctl, "-o", "json", "cluster", "check", "--strict"),
    }


def read_sections(file: pathlib.Path) -> Sections:
    sections: Sections = collections.defaultdict(set)
    state = source = ""
    for line in file.read_text().splitlines():
        if line.startswith("["):
            state, source = line[1:].split("] ")
        elif line.startswith("\t"):
            sections[state, source].add(line.strip())
    return sections


def write_sections(file: pathlib.Path, sections: Sections) -> None:
    texts = ["\n\t".join([f"[{state}] {source}", *sorted(facts)]) for (state, source), facts in sections.items() if facts]
    file.write_text("\n\n".join([HEADER, *texts]) + "\n")


def read_facts(file: pathlib.Path, wanted_state: str = "") -> Facts:
    """Returns the facts of that state, or of all states."""
    facts: Facts = collections.defaultdict(set)
    for (state, source), section in read_sections(file).items():
        if wanted_state in ("", state):
            facts[source] |= section
    return facts


def find_missing(call: argparse.Namespace) -> tuple[Facts, list[str]]:
    """Returns the recorded facts that the state does not show, and the errors of their sources.

    Many facts appear a moment after their state has begun, so it asks again for those that it has not seen yet."""
    missing = read_facts(call.record, call.state)
    asked = sources_of(call, missing)
    deadline = time.monotonic() + (call.wait if "metrics" in asked else 0)
    while True:
        errors = []
        for name in [name for name in asked if missing[name]]:
            try:
                missing[name] -= set(asked[name]())
            except (OSError, ValueError) as error:
                errors.append(f"{name} gave no usable answer: {error}")
        if not any(missing.values()) or time.monotonic() >= deadline:
            return missing, errors
        time.sleep(0.3)


def remove_lost(call: argparse.Namespace) -> None:
    missing, errors = find_missing(call)
    if errors:
        sys.exit("\n".join(errors))
    sections = read_sections(call.record)
    for name, facts in missing.items():
        sections[call.state, name] -= facts
    write_sections(call.record, sections)


def add_new(call: argparse.Namespace) -> None:
    """Adds the facts that the record lacks. A recorded fact keeps its state, because a busy machine shows some early, such as advice."""
    known = read_facts(call.record)
    asked = sources_of(call, collections.defaultdict(set))
    is_changing = "metrics" in asked
    time.sleep(SETTLE_S if is_changing else 0)
    samples = []
    for _ in range(SAMPLE_COUNT if is_changing else 1):
        samples.append({name: set(source()) for name, source in asked.items()})
        time.sleep(1)
    sections = read_sections(call.record)
    for name in asked:
        facts = set.intersection(*(sample[name] for sample in samples))
        typed = {fact.split()[0] for fact in facts | known[name] if fact[0] in ".[" and " " in fact}
        sections[call.state, name] |= facts - typed - known[name]
    write_sections(call.record, sections)


def compare(call: argparse.Namespace) -> None:
    if not read_facts(call.record, call.state):
        sys.exit(f"{call.record} lacks the state '{call.state}': run make reference")
    missing, errors = find_missing(call)
    lines = [f"[{call.state}] {name} lacks: {fact}" for name, facts in missing.items() for fact in sorted(facts)]
    if lines:
        sys.exit("\n".join([*lines, *errors, "If users gain from this loss, run make reference, and write the step into upgrading.md."]))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("state")
    parser.add_argument("--build", type=pathlib.Path, required=True, help="the folder with the programs")
    parser.add_argument("--replies", type=pathlib.Path, required=True, help="a folder with the JSON that commands have returned")
    parser.add_argument("--wait", type=int, default=60, help="seconds that a cluster may take to show all facts")
    parser.add_argument("--record", type=pathlib.Path, default=HERE / "surface.txt", help="the file with the facts")
    parser.add_argument("--write", action="store_true", help="make the record say what the state shows, and compare nothing")
    call = parser.parse_args()
    if call.write:
        remove_lost(call)
        add_new(call)
    else:
        compare(call)


if __name__ == "__main__":
    main()
