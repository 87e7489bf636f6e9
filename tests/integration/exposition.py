# SPDX-License-Identifier: BSD-3-Clause
"""Judges a page in Prometheus' text format, more strictly than Prometheus does.

    exposition.py <PAGE             prints what is wrong, exit code 1; nothing and 0 when all is well
    exposition.py METRIC <PAGE      prints the value of METRIC, with its labels as they stand on the page
"""
import math
import re
import sys
from typing import NamedTuple

NAME = r"[a-z][a-z0-9]*(?:_[a-z0-9]+)*"
VALUE = r'"(?:[^"\\\n]|\\[\\"n])*"'
SAMPLE = re.compile(rf"({NAME})(?:\{{({NAME}={VALUE}(?:,{NAME}={VALUE})*)\}})? (\S+)")
LABEL = re.compile(rf"({NAME})=({VALUE})")
TYPES = ("counter", "gauge", "histogram")
# Prometheus' base units are the only ones.
OTHER_UNITS = re.compile(r"_(ms|us|ns|milliseconds|microseconds|nanoseconds|minutes|kb|kib|mb|mib|percent)(_|$)")
SERIES_MAX = 1000
# A label for each of 64 partitions would exceed this. The reasons for drops are a fixed list that does not.
LABEL_VALUES_MAX = 60


class Sample(NamedTuple):
    name: str
    labels: tuple[tuple[str, str], ...]
    value: float


class Family:
    """A metric: what is said of it, and its samples."""

    def __init__(self, name: str, kind: str) -> None:
        self.name = name
        self.kind = kind
        self.samples: list[Sample] = []


def read_sample(line: str) -> Sample:
    match = SAMPLE.fullmatch(line)
    if not match:
        raise ValueError(f"no sample: {line}")
    return Sample(match[1], tuple(LABEL.findall(match[2] or "")), float(match[3]))


def read(page: str) -> list[Family]:
    """Each family is '# HELP', '# TYPE' and its samples, and stands once."""
    families: list[Family] = []
    lines = iter(page.removesuffix("\n").split("\n"))
    if not page.endswith("\n"):
        raise ValueError("the last line has no end")
    for line in lines:
        if not line.startswith("#"):
            families[-1].samples.append(read_sample(line))
            continue
        helped = re.fullmatch(rf"# HELP ({NAME}) (\S.*\S)", line)
        typed = re.fullmatch(rf"# TYPE ({NAME}) (\w+)", next(lines, ""))
        if not helped or not typed or helped[1] != typed[1] or typed[2] not in TYPES:
            raise ValueError(f"help and type do not fit: {line}")
        families.append(Family(typed[1], typed[2]))
    return families


def without_le(sample: Sample) -> tuple[tuple[str, str], ...]:
    return tuple(label for label in sample.labels if label[0] != "le")


def judge_histogram(family: Family) -> list[str]:
    wrong = []
    series = {without_le(sample) for sample in family.samples}
    for labels in series:
        mine = [sample for sample in family.samples if without_le(sample) == labels]
        buckets = [sample for sample in mine if sample.name == family.name + "_bucket"]
        limits = [float(dict(sample.labels)["le"].strip('"')) for sample in buckets]
        counts = [sample.value for sample in buckets]
        rest = {sample.name.removeprefix(family.name): sample.value for sample in mine[len(buckets):]}
        if limits != sorted(set(limits)) or not limits or not math.isinf(limits[-1]):
            wrong.append(f"{family.name}{labels}: limits do not ascend to +Inf")
        if counts != sorted(counts):
            wrong.append(f"{family.name}{labels}: buckets are not cumulative")
        if set(rest) != {"_sum", "_count"} or rest["_count"] != counts[-1]:
            wrong.append(f"{family.name}{labels}: sum and count do not fit the buckets")
    return wrong


def judge(family: Family) -> list[str]:
    wrong = []
    keys = [(sample.name, sample.labels) for sample in family.samples]
    values: dict[str, set[str]] = {}
    for sample in family.samples:
        for name, value in sample.labels:
            values.setdefault(name, set()).add(value)
    if (family.kind == "counter") != family.name.endswith("_total"):
        wrong.append(f"{family.name}: counters end with _total, and nothing else does")
    if OTHER_UNITS.search(family.name):
        wrong.append(f"{family.name}: not a base unit")
    if len(set(keys)) != len(keys):
        wrong.append(f"{family.name}: a series stands twice")
    if any(len(some) > LABEL_VALUES_MAX for some in values.values()):
        wrong.append(f"{family.name}: a label has too many values")
    if family.kind == "histogram":
        wrong += judge_histogram(family)
    elif any(sample.name != family.name for sample in family.samples):
        wrong.append(f"{family.name}: samples of another name")
    if family.kind != "gauge" and any(sample.value < 0 for sample in family.samples):
        wrong.append(f"{family.name}: negative")
    return wrong


def main() -> int:
    page = sys.stdin.read()
    families = read(page)
    if len(sys.argv) > 1:
        found = [line.rsplit(" ", 1)[1] for line in page.splitlines() if line.rsplit(" ", 1)[0] == sys.argv[1]]
        print("".join(found))
        return 0
    names = [family.name for family in families]
    wrong = [text for family in families for text in judge(family)]
    if len(set(names)) != len(names):
        wrong.append("a metric stands twice")
    if sum(len(family.samples) for family in families) > SERIES_MAX:
        wrong.append("too many series for one node")
    print("\n".join(wrong))
    return 1 if wrong or not families else 0


if __name__ == "__main__":
    sys.exit(main())
