# SPDX-License-Identifier: BSD-3-Clause
"""Runs the behaviours against the nodes of one shape, in the clients' network. Prints a line for each that fails, and goes on.

    suite.py JSON        the fields of run's Job
"""
import contextlib
import faulthandler
import json
import os
import random
import sys
import time

import behaviour
import behaviour_together
import door_go
from cluster import Cluster, wait_until
from door_http import HttpDoor
from door_library import LibraryDoor
from door_memcached import MemcachedDoor
from door_python import PythonDoor
from model import Failure, Model, Request

DOORS = {door.name: door for door in (LibraryDoor, PythonDoor, door_go.GoDoor, MemcachedDoor, HttpDoor)}
# These run once for each door; the others use all doors in one run.
FOR_EACH_DOOR = (behaviour.thrift, behaviour.operations, behaviour.sizes, behaviour.batches, behaviour.flush,
                 behaviour_together.readers_beside_writers)
FOR_ALL_DOORS = (behaviour.expiry, behaviour_together.writers_beside_writers, behaviour_together.crowd, behaviour.full)
BEHAVIOUR_S_MAX = 600  # ends a call of the library that ignores its time-out


class Trial(contextlib.ExitStack):
    """One run of a behaviour. It closes the doors that were opened for it."""

    def __init__(self, cluster, rng, depth):
        super().__init__()
        self.cluster, self.shape, self.rng, self.depth = cluster, cluster.shape, rng, depth
        self.model = Model()
        self.others = {}

    def begin(self, door_name):
        self.model.flush(self.open("python"))
        self.door = door_name and self.open(door_name)
        # A request over HTTP takes a hundred times as long as one in a batch.
        self.batch_size = 250 * min(self.depth, 8) if door_name == "http" else 2000 * min(self.depth, 4)

    def open(self, name=None, node=None):
        door = DOORS[name or self.rng.choice(list(DOORS))](node or self.rng.choice(self.cluster.nodes), self.cluster)
        self.callback(door.close)
        return door

    def doors(self, node=None):
        return [self.open(name, node) for name in DOORS]

    def other_door(self):
        name = self.rng.choice(list(DOORS))
        if name not in self.others:
            self.others[name] = self.open(name)
        return self.others[name]

    def socket_drops(self):
        """Datagrams that found a UDP socket of the door's process full."""
        own = set()
        for entry in os.scandir(f"/proc/{self.door.pid}/fd"):
            with contextlib.suppress(OSError):
                own.add(os.readlink(entry))
        with open("/proc/net/udp") as table:
            return sum(int(row[-1]) for row in map(str.split, table) if f"socket:[{row[9]}]" in own)


def starts(t):
    """A node that has started serves through every door."""
    for door in t.doors():
        t.model.ask(door, Request("set", b"key", t.rng.randbytes(5000)))
        t.model.ask(door, Request("get", b"key"))


def recovers(t):
    """At the end partitions have moved and snapshots are saved, if the shape has them, and all copies are there."""
    cluster = t.cluster
    if t.shape["moving"] == "yes":
        moves = cluster.moves
        with cluster.moving(t.rng):
            wait_until("a partition moves", lambda: cluster.moves > moves)
    if t.shape["snapshots"] == "yes":
        wait_until("all nodes have saved a snapshot",
                   lambda: all(node["file"] and not node["failure"] for node in cluster.nodes[0].get("/v1/snapshot")["nodes"]))
    cluster.settle()


def runs(only):
    everything = [(starts, None)] + [(function, door) for function in FOR_EACH_DOOR for door in DOORS]
    everything += [(function, None) for function in FOR_ALL_DOORS + (recovers,)]
    for function, door in everything:
        name = function.__name__ + (f"/{door}" if door else "")
        if only in (None, name, function.__name__):
            yield name, function, door


def main(job):
    if job["without_go"]:
        del DOORS["go"]
    elif not os.path.exists(door_go.PROGRAM):
        sys.exit(f"there is no {door_go.PROGRAM}: run 'make shapes-tools', or pass --without-go")
    cluster = Cluster(job["shape"], job["deadline"])
    chosen = list(runs(job["only"]))
    if not chosen:
        sys.exit(f"there is no behaviour '{job['only']}'; there are: " + " ".join(name for name, _, _ in runs(None)))
    cluster.form()
    failed = False
    for name, function, door in chosen:
        faulthandler.dump_traceback_later(BEHAVIOUR_S_MAX, exit=True)
        start, moves = time.monotonic(), cluster.moves
        needs_rest = function in (starts, behaviour.thrift, recovers)
        try:
            with Trial(cluster, random.Random(f"{job['seed']} {name}"), job["depth"]) as trial:
                trial.begin(door)
                with contextlib.nullcontext() if needs_rest else cluster.moving(random.Random(f"{job['seed']} {name} moves")):
                    function(trial)
                if function is behaviour.sizes:  # backups hold values of every size, before the next flush hides that
                    cluster.settle()
            print(f"passed {name} in {time.monotonic() - start:.2f} s, beside {cluster.moves - moves} moves", flush=True)
        except Failure as failure:
            print(f"failed {name}: {failure}", flush=True)
            failed = True
    return failed


if __name__ == "__main__":
    try:
        sys.exit(main(json.loads(sys.argv[1])))
    except Failure as failure:
        sys.exit(f"the cluster did not form: {failure}")
