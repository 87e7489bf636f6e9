# SPDX-License-Identifier: BSD-3-Clause
"""The last part of scripts/demo: a few short rounds of the benchmark of a move's source. Needs a network namespace of its own.

    python3 -m benchmark.move_demo BUILD SUMMARY

It writes one sentence with the result into the file SUMMARY.
"""
import os
import pathlib
import sys

from benchmark.layout import choose_layout
from benchmark.move_rig import WITH_WRITES, Rig
from benchmark.move_round import Data, medians
from benchmark.move_source import placed, source
from benchmark.process import Failed

DATA = Data(1000, 100_000)
ROUNDS = 3
# A busy machine may keep a thread waiting for long: that shows in the figures, and is no failure.
PATIENT = ["--timeout", "20s", "--late-limit", "10s"]


def main(build: pathlib.Path, summary: pathlib.Path) -> None:
    rig = Rig(build, build, choose_layout(os.sched_getaffinity(0)), 0, {"storage.memory": "256M"}, PATIENT, has_disks=False)
    rig = placed(rig, "memif", copies=1, has_own_cpu=True)
    layout = rig.layout
    print(f"Node a has {DATA.keys:,} values of {DATA.value_size:,} bytes, gives half of them to node b, and is asked for those it owns.\n"
          f"CPUs: {layout}.", flush=True)
    with source(rig, "memif", DATA, WITH_WRITES) as node:
        rate = node.highest_rate() / 2
        found = medians([node.beside(rate) for _ in range(ROUNDS)])
    print(f"{found['requests_per_s']:,.0f} requests a second, {found['mb_per_s']:,.0f} MB/s moved, {rig.failed} failed, {rig.wrong} wrong, "
          f"p99 {found['p99_before_us']:,.0f} us before and {found['p99_during_us']:,.0f} us during")
    print(f"Inside node a, p99 was at most {found['node_p99_before_us']:,.0f} us before and {found['node_p99_during_us']:,.0f} us during")
    if layout.takes_turns:
        print(f"The generator had to share its CPU{'' if node.has_priority else ', without the priority that it gets under root'}, "
              "so its p99 includes its own waits. With three CPUs it has its own.")
    summary.write_text(f"Without the kernel, partitions migrated at {found['mb_per_s']:,.0f} MB/s beside {found['requests_per_s']:,.0f} "
                       f"requests a second, of which {rig.failed} failed.\n")
    sys.exit(bool(rig.failed or rig.wrong))


if __name__ == "__main__":
    try:
        main(pathlib.Path(sys.argv[1]), pathlib.Path(sys.argv[2]))
    except (Failed, OSError) as error:
        sys.exit(str(error))
