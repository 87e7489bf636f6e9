# SPDX-License-Identifier: BSD-3-Clause
"""Fails when a GET or a SET takes over 3 % more instructions than are recorded for this compiler; run by `make check-instructions`.

Callgrind counts them in tests/bench/bench_cycles, so other load on the machine changes nothing. `make record-instructions` writes the
counts of this build into tests/bench/instructions.json.
"""
import argparse
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile

from benchmark.process import Failed, output_of, program_of

RECORDS = pathlib.Path(__file__).resolve().parents[2] / "tests/bench/instructions.json"
TESTS = ("get1", "get16", "set1", "set16", "hashed_32")
KEYS, SLICES = 20_000, 4
GROWTH_MAX = 0.03
RECORD = "run `make record-instructions` with the same CC, and commit tests/bench/instructions.json"


def count_in(program: str, *arguments: object) -> dict[str, float]:
    """Instructions of one operation, by the names that the program gives its counts."""
    if not shutil.which("valgrind"):
        raise Failed("valgrind counts the instructions, and is missing: `scripts/install-deps test` installs it")
    counts = {}
    with tempfile.TemporaryDirectory(prefix="godwit-instructions.") as folder:
        # valgrind 3.19 cannot read the debug information that clang writes
        output_of(["objcopy", "--strip-debug", program, f"{folder}/program"])
        output_of(["valgrind", "--quiet", "--tool=callgrind", "--instr-atstart=no", "--collect-atstart=no",
                   f"--callgrind-out-file={folder}/counts", f"{folder}/program", *map(str, arguments)])
        for path in pathlib.Path(folder).glob("counts.*"):
            if found := re.search(r"Client Request: (\w+) (\d+)$.*^totals: (\d+)", path.read_text(), re.MULTILINE | re.DOTALL):
                counts[found[1]] = round(int(found[3]) / int(found[2]), 1)
    return counts


def count(build: pathlib.Path) -> dict[str, float]:
    """The same for TESTS."""
    counts = count_in(program_of(build, "bench_cycles"), KEYS, SLICES)
    if missing := [test for test in TESTS if not counts.get(test)]:
        raise Failed(f"callgrind counted nothing for {', '.join(missing)}")
    return {test: counts[test] for test in TESTS}


def compiler_name(command: str) -> str:
    """Such as "gcc version 16.2.0 (conda-forge gcc)": a distribution chooses defaults, and its revisions keep them."""
    said = subprocess.run([*shlex.split(command), "-v"], capture_output=True, text=True, env={**os.environ, "LC_ALL": "C"},
                          check=True).stderr
    line = next((line for line in said.splitlines() if re.search(r"\bversion \d", line)), command)
    has_aes = "aes" in pathlib.Path("/proc/cpuinfo").read_text().split()
    return re.sub(r" \(\d[^ ]*\)| \d[^ ]*(?=\))", "", line).strip() + ("" if has_aes else ", processor without AES")


def grown(counts: dict[str, float], record: dict[str, float]) -> list[str]:
    return [test for test in TESTS if counts[test] > record[test] * (1 + GROWTH_MAX)]


def check_the_check() -> None:
    """Each count alone must fail at 3.1 % more, and none at 2.9 %."""
    record = dict.fromkeys(TESTS, 1000.0)
    for test in TESTS:
        if grown(record | {test: 1031}, record) != [test] or grown(record | {test: 1029}, record):
            raise Failed(f"the check does not judge {test} rightly")


def judge(counts: dict[str, float], record: dict[str, float]) -> int:
    """Returns how many have failed."""
    failed = grown(counts, record)
    for test in TESTS:
        print(f"{'FAILED' if test in failed else 'ok':6s} {test:9s} {counts[test]:7.1f} instructions, {record[test]:7.1f} recorded "
              f"({counts[test] / record[test] - 1:+.1%})")
    if failed:
        print(f"Over {GROWTH_MAX:.0%} more than recorded. docs/internals/testing.md says how to see where. If it is worth it, {RECORD}.")
    elif grown(record, counts):
        print(f"Fewer than recorded. To keep the gain, {RECORD}.")
    return len(failed)


def run(args: argparse.Namespace) -> int:
    records = json.loads(RECORDS.read_text())
    compiler = compiler_name(args.cc)
    flags = args.other_flags.strip()
    if args.record:
        if flags:
            raise Failed(f"counts are recorded for the default flags: build without {flags}")
        records[compiler] = count(args.build)
        RECORDS.write_text(json.dumps(records, indent=2, sort_keys=True) + "\n")
        print(f"recorded for {compiler}: {records[compiler]}")
        return 0
    check_the_check()
    if flags or compiler not in records:
        reason = (f"counts are recorded for the default flags, and this build has {flags}" if flags else
                  f"no counts are recorded for {compiler}. To have them checked, {RECORD}")
        for test in TESTS:
            print(f"skip instructions/{test}: {reason}")
        print(f"{len(TESTS)} skipped\n1 passed, 0 failed")
        return 0
    failed = judge(count(args.build), records[compiler])
    print(f"{1 + len(TESTS) - failed} passed, {failed} failed")
    return 1 if failed else 0


def main() -> None:
    parser = argparse.ArgumentParser(prog="check-instructions", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=pathlib.Path, default=pathlib.Path("build"))
    parser.add_argument("--cc", default=os.environ.get("CC", "gcc"), help="the compiler of that build (%(default)s)")
    parser.add_argument("--other-flags", default="", help="its flags, as far as they are not the default")
    parser.add_argument("--record", action="store_true", help="write the counts instead of judging them")
    try:
        sys.exit(run(parser.parse_args()))
    except (Failed, OSError, subprocess.SubprocessError) as error:
        sys.exit(f"check-instructions: {error}")


if __name__ == "__main__":
    main()
