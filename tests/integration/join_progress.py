# SPDX-License-Identifier: BSD-3-Clause
"""Asks all members for /v1/cluster until the join of the last one is over, and judges what they have said.

    join_progress.py BYTES NUMBER...

The members are at 127.0.0.NUMBER. BYTES is what a member has once the shares are even.
"""
import itertools
import json
import sys
import time
import urllib.request

share, numbers = int(sys.argv[1]), sys.argv[2:]
seen = {number: [] for number in numbers}
is_over = dict.fromkeys(numbers, False)
deadline = time.monotonic() + 90
while not all(is_over.values()):
    assert time.monotonic() < deadline, "the join does not end"
    for number in numbers:
        with urllib.request.urlopen(f"http://127.0.0.{number}:7780/v1/cluster", timeout=10) as reply:
            cluster = json.load(reply)
        if progress := cluster["progress"]:
            assert not is_over[number], f"a second piece of work: {progress}"
            assert cluster["problems"] or progress["eta_ms"] is None, f"the strict check passes at {progress}"
            assert all(one["weight"] == "wait" for one in cluster["problems"]), cluster["problems"]
            seen[number].append((time.monotonic(), progress))
        elif seen[number]:
            is_over[number] = True
    time.sleep(0.05)

for number, looks in seen.items():
    ended, parts = looks[-1][0], [progress["bytes"] / progress["bytes_expected"] for _, progress in looks]
    assert {(progress["kind"], progress["node"]) for _, progress in looks} == {("join", f"n{numbers[-1]}")}, looks
    # The bytes are rounded, and the size of a copy may change.
    assert all(later > part - 1e-6 for part, later in itertools.pairwise(parts)), parts
    assert parts[0] < 0.4 and parts[-1] > 0.7, parts
    assert all(0.85 < progress["bytes_expected"] / share < 1.15 for _, progress in looks), (share, looks[0], looks[-1])
    at, middle = next(look for look, part in zip(looks, parts, strict=True) if part >= 0.5)
    assert 0.3 < middle["eta_ms"] / 1000 / (ended - at) < 3, (middle, ended - at)
    assert 0.5 < middle["bytes_per_s"] * (ended - looks[0][0]) / share < 2, middle
    print(f"n{number} has shown {len(set(parts))} steps; at {middle} the rest took {ended - at:.1f} s")
