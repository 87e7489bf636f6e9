# SPDX-License-Identifier: BSD-3-Clause
"""The shapes that a cluster can have, and lists of them that hold every pair of values."""
import collections
import itertools

VALUES = {
    "port": ("socket", "tap", "af_packet", "memif", "af_xdp"),
    # loopback: an interface of 64 KB. mixed: node b has 1500, the others and the clients 9000; with one node, the clients have 1500.
    # On tap and memif these are 1280 and 1500.
    "mtu": ("1500", "9000", "loopback", "mixed"),
    "workers": ("1", "2", "4"),
    "threads": ("0", "1", "2"),  # tcp.threads
    "nodes": ("1", "3"),
    "copies": ("1", "2", "3"),  # one node that is told to keep more must serve, too
    "eviction": ("none", "on"),
    "moving": ("no", "yes"),
    "buffers": ("machine", "212992"),
    "descriptors": ("many", "few"),
    "snapshots": ("no", "yes"),  # one each second
    "slots": ("no", "yes"),
}

IMPOSSIBLE = {
    **{(("port", port), ("mtu", mtu)): f"DPDK's {port} driver carries no jumbo frames, and --check-config says so"
       for port in ("tap", "memif") for mtu in ("9000", "loopback")},
    (("nodes", "1"), ("moving", "yes")): "a partition needs another node to move to",
}

SHAPES_MIN = 17
STEPS_FOR_A_SIZE = 500


def pairs_of(shape):
    """'shape' has its keys in the order of VALUES."""
    return set(itertools.combinations(shape.items(), 2))


def all_pairs():
    return {((a, x), (b, y)) for a, b in itertools.combinations(VALUES, 2) for x in VALUES[a] for y in VALUES[b]} - set(IMPOSSIBLE)


def objection(shape):
    """Why the shape cannot exist; None if it can."""
    return next((why for ((a, x), (b, y)), why in IMPOSSIBLE.items() if shape[a] == x and shape[b] == y), None)


def draw(rng, fixed=()):
    while objection(shape := {name: rng.choice(values) for name, values in VALUES.items()} | dict(fixed)):
        pass
    return shape


def covering(rng):
    """A short list of shapes in which every possible pair of values occurs.

    Each step puts a missing pair into the shape that loses least by it. When that does not end, the list gets one more shape.
    """
    shapes, counts, wanted = [], collections.Counter(), sorted(all_pairs())

    def gain(old, new):
        before, after = pairs_of(old), pairs_of(new)
        return sum(counts[pair] == 0 for pair in after - before) - sum(counts[pair] == 1 for pair in before - after)

    for step in itertools.count():
        missing = [pair for pair in wanted if counts[pair] == 0]
        if not missing:
            return shapes
        pair = rng.choice(missing)
        changes = [(i, shape | dict(pair)) for i, shape in enumerate(shapes) if not objection(shape | dict(pair))]
        if len(shapes) < SHAPES_MIN or step % STEPS_FOR_A_SIZE == 0 or not changes:
            shapes.append(draw(rng, pair))
            counts.update(pairs_of(shapes[-1]))
            continue
        i, changed = max(changes, key=lambda change: gain(shapes[change[0]], change[1]) + rng.random())
        counts.subtract(pairs_of(shapes[i]))
        counts.update(pairs_of(changed))
        shapes[i] = changed


def uncovered(shapes):
    """The pairs that are neither in one of the shapes nor in IMPOSSIBLE."""
    return sorted(pair for pair in all_pairs() if not any(all(shape[name] == value for name, value in pair) for shape in shapes))


def largest():
    """For each kind of port and MTU, the shape and options of the node that needs most and gets least: whether a node starts depends on
    more than pairs. An MTU that IMPOSSIBLE rules out is tried as an option, which --check-config may refuse.
    """
    most = parse("workers=4,threads=2,copies=3,descriptors=few,snapshots=yes")
    for port, mtu in itertools.product(VALUES["port"], ("1500", "9000", "loopback")):
        if not objection(shape := most | {"port": port, "mtu": mtu}):
            yield shape, []
        elif mtu.isdigit():
            yield most | {"port": port}, [f"data.mtu={mtu}"]


def draw_options(rng):
    """More options of a node that change what it needs to start. --check-config may refuse them."""
    choices = {
        "data.workers": (1, 3, 5, 8, 9, 16),
        "data.sessions": (16, "auto", 100000),
        "data.port.ring_size": (64, "auto", 1000, 4096, 16384),
        "tcp.threads": (0, 1, 3, 8),
        "storage.memory": ("16M", "17M", "100M", "1G"),
        "storage.partitions": (1, 2, 64, 4096),
        "storage.value_size_max": ("16K", "1M", "16M"),
        "storage.capacity": (1, "auto", 1000000),
    }
    return [f"{key}={rng.choice(choices[key])}" for key in rng.sample(sorted(choices), rng.randint(1, 4))]


def text(shape):
    return ",".join(f"{name}={value}" for name, value in shape.items())


def parse(words):
    """The opposite of text(). What is left out gets its first value."""
    shape = {name: values[0] for name, values in VALUES.items()}
    for word in words.split(","):
        name, _, value = word.partition("=")
        if value not in VALUES.get(name, ()):
            raise ValueError(f"'{word}' is none of " + ", ".join(f"{name}={'|'.join(values)}" for name, values in VALUES.items()))
        shape[name] = value
    if objection(shape):
        raise ValueError(f"this shape cannot exist: {objection(shape)}")
    return shape
