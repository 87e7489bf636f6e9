# SPDX-License-Identifier: BSD-3-Clause
"""The last part of scripts/demo: one short round of the benchmark of moves, told in one line. Needs a network namespace of its own.

    python3 -m benchmark.move_demo BUILD
"""
import os
import pathlib
import sys

from benchmark.layout import choose_layout
from benchmark.move_rig import Rig
from benchmark.move_round import Data
from benchmark.process import Failed

DATA = Data(1000, 50_000)
SECONDS = 1.5
# A busy machine may keep a thread waiting for long: that shows in the figures, and is no failure.
PATIENT = ["--timeout", "20s", "--late-limit", "10s"]


def main(build: pathlib.Path) -> None:
    rig = Rig(build, build, choose_layout(os.sched_getaffinity(0)), SECONDS, {"storage.memory": "256M"}, PATIENT, has_disks=False)
    print(f"{DATA.keys:,} values of {DATA.value_size:,} bytes move there and back; {rig.layout}", flush=True)
    with rig.memif(DATA) as rounds:
        found = rounds.beside(rounds.peak() / 2)
    print(f"{found['requests_per_s']:,.0f} requests a second, {found['mb_per_s']:,.0f} MB/s moved, {rig.failed} failed, {rig.wrong} wrong, "
          f"p99 {found['p99_before_us']:,.0f} us before and {found['p99_during_us']:,.0f} us during")
    sys.exit(bool(rig.failed or rig.wrong))


if __name__ == "__main__":
    try:
        main(pathlib.Path(sys.argv[1]))
    except (Failed, OSError) as error:
        sys.exit(str(error))
