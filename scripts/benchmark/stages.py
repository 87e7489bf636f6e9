# SPDX-License-Identifier: BSD-3-Clause
"""The cycle budget of a request by stages of a burst; run by `make bench-stages`.

tests/bench/stage_sampler.c notes where a worker is, thousands of times a second. The debug information tells which functions that is, those
inlined into others included, and the table below which stage: the first rule that fits counts, the innermost function first. What runs in a
library counts as the function that called it.
"""
import collections
import pathlib
import re
import subprocess
import sys
import tempfile

from benchmark.machine import eal_memory
from benchmark.process import Failed, output_of
from benchmark.run import KEYS, Run

PACKETS = 32  # of a burst
CACHED_KEYS = 4_000
MEMORY_MB = 1024
BENCH_CORE = pathlib.Path(__file__).resolve().parents[2] / "tests/bench/bench_core.c"
TESTS = {"get1": 1, "get16": 16, "set1": 1, "set16": 16}

# Stage, functions, files; either may be left open. A function keeps its stage when it moves to another file of the same purpose.
RULES = [
    ("receive", r"receive|port_receive|rte_eth_rx_burst", r"core_loop|port|rte_ethdev"),
    ("transmit", r"transmit|flush_tx.*|bytes_of|drop_unsent|port_(transmit|take_refused)|rte_eth_tx_burst", r"core_loop|port|rte_ethdev"),
    ("parse", r"parse|read_ops|checked_by_port|wire_opcode_.*|wire_request_op_read", r""),
    ("parse", r"", r"packet_parse|wire_opcode"),
    ("session", r"(request_)?session_.*", r""),
    ("hash", r"key_digest.*|wire_partition_.*|judge_.*", r""),
    ("hash", r"", r"xxhash|wire_partition|storage/base/key\.c"),
    ("compare", r"key_bytes_equal|compare_keys|is_(same|item_of)_key|index_lookup_end|shard_lookup_end|settle.*", r""),
    ("replay", r"", r"replay_window"),
    ("index", r"begin_lookup|finish_lookup|shard_lookup.*", r""),
    ("index", r"", r"storage/index|rte_hash"),
    ("value", r"reply_value|is_simple_hit|live_item|item_value|peek_item|_mark_used", r""),
    ("store", r"create_item|publish|store|execute_(set|put|store).*", r""),
    ("background", r"shard_background|reclaim_poll|partition_command_run", r""),
    ("store", r"", r"storage/"),
    ("reply", r"", r"request_(reply|execute)|packet_build|checksum"),
    ("reply", r"request_answer_.*|finish|remember|core_send.*", r""),
    ("dispatch", r"", r"request_dispatch|core_burst|core_state"),
    ("turn", r"", r"core_(loop|outbox|mailbox|clock|counters|commands)|partition_command|request_park"),
]
STAGES = list(dict.fromkeys(stage for stage, _, _ in RULES)) + ["other"]
HELPERS = ("bytes_copy", "key_word")  # count as their callers
OTHER_SHARE_MAX = 0.05


def stage_of(frames: list[tuple[str, str]]) -> str:
    """'frames' are functions and their files, the innermost first."""
    for function, file in frames:
        if function in HELPERS:
            continue
        for stage, functions, files in RULES:
            if (not functions or re.fullmatch(functions, function)) and (not files or re.search(files, file)):
                return stage
    return "other"


def frames_of(program: pathlib.Path, addresses: list[str]) -> dict[str, list[tuple[str, str]]]:
    """By address, what addr2line says: the address, then a line with the function and one with the file for each frame."""
    done = subprocess.run(["addr2line", "-a", "-i", "-f", "-e", str(program)], input="\n".join(addresses), stdout=subprocess.PIPE,
                          text=True, check=True)
    frames: dict[str, list[tuple[str, str]]] = {}
    lines = iter(done.stdout.splitlines())
    latest: list[tuple[str, str]] = []
    for line in lines:
        if line.startswith("0x"):
            latest = frames.setdefault(hex(int(line, 16)), [])
        else:
            latest.append((line.split(".")[0], next(lines).rsplit(":", 1)[0]))
    return frames


def sample(program: pathlib.Path, test: str, keys: int) -> tuple[int, collections.Counter[str]]:
    """Cycles of a burst that was not interrupted, and how often a worker was at each address."""
    with tempfile.NamedTemporaryFile("r", prefix="godwit-stages.") as file:
        argv = [str(program), "--lcores", "0@0,1@1,2@0", *eal_memory(MEMORY_MB), "--no-pci", "--no-telemetry", "--log-level", "3", "--",
                str(keys), test]
        printed = output_of(argv, {"STAGES": file.name})
        lines = file.read().split("\n")
    if not lines[0].startswith("cycles"):
        raise Failed(f"{' '.join(argv)} measured nothing\n{printed}")
    return int(lines[0].split()[1]), collections.Counter(filter(None, lines[1:]))


def budget(program: pathlib.Path, test: str, keys: int) -> dict[str, float]:
    """Cycles of one operation by stage: each one's share of the samples."""
    cycles, addresses = sample(program, test, keys)
    frames = frames_of(program, list(addresses))
    counts: collections.Counter[str] = collections.Counter()
    unknown: collections.Counter[str] = collections.Counter()
    for address, count in addresses.items():
        stage = stage_of(frames.get(address, []))
        counts[stage] += count
        if stage == "other":
            unknown["<".join(function for function, _ in frames.get(address, [])[:3]) or address] += count
    total = sum(counts.values())
    if counts["other"] > OTHER_SHARE_MAX * total:
        print(f"bench-stages: {counts['other'] / total:.0%} of {test} belongs to no stage; teach scripts/benchmark/stages.py about "
              f"{', '.join(name for name, _ in unknown.most_common(8))}", file=sys.stderr)
    per_operation = cycles / PACKETS / TESTS[test]
    return {"all": per_operation, **{stage: per_operation * counts[stage] / total for stage in STAGES}}


def print_budgets(keys: int, budgets: dict[str, dict[str, float]]) -> None:
    print(f"{f'cycles, {keys:,} keys':24s}" + "".join(f"{test:>9s}" for test in budgets))
    for stage in ["all", *STAGES]:
        print(f"  {stage:22s}" + "".join(f"{found[stage]:9.0f}" for found in budgets.values()), flush=True)


def measure_stages(run: Run) -> None:
    """Cycles of one operation, with keys that fit the cache and with many; a million only in a quick run."""
    program = run.build / "tests/bench/bench_stages"
    known = [test for test in TESTS if f'"{test}"' in BENCH_CORE.read_text()]
    run.others["stages"] = {}
    for keys in (KEYS,) if run.quick else (CACHED_KEYS, KEYS):
        budgets = {test: budget(program, test, keys) for test in known}
        print_budgets(keys, budgets)
        run.others["stages"][str(keys)] = budgets
