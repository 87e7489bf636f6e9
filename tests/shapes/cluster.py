# SPDX-License-Identifier: BSD-3-Clause
"""The operator of the nodes that nodes.sh has started: forms their cluster, moves partitions, and reads counters."""
import contextlib
import json
import os
import socket
import threading
import time

from door import Stream
from door_http import message, response
from model import Failure

TIME_FACTOR = int(os.environ.get("TIME_FACTOR") or 1)
WAIT_S = 60 * TIME_FACTOR
LIBRARY_TIMEOUT_S_MAX = 25  # GODWIT_TIMEOUT_MS_MAX


def wait_until(what, is_reached):
    deadline = time.monotonic() + WAIT_S
    while not (result := is_reached()):
        if time.monotonic() > deadline:
            raise Failure(f"waited {WAIT_S} s in vain until {what() if callable(what) else what}")
        time.sleep(0.02)
    return result


class Node:
    """Any thread may call it."""

    def __init__(self, word):
        self.name, self.data, self.control = word.split(",")
        self.lock = threading.Lock()
        self.stream = None

    def call(self, method, path, body=None):
        """Status and JSON."""
        with self.lock:
            self.deadline = time.monotonic() + WAIT_S
            try:
                if not self.stream or self.stream.is_stale():
                    self.stream = Stream((self.control, 7780), self._time_left)
                self.stream.send(message(method, path, ["Content-Type: application/json"], json.dumps(body).encode() if body else b""))
                status, _, answer = response(self.stream, method)
            except (Failure, OSError) as error:
                self.stream = None
                raise Failure(f"{method} {path} at {self.name}: {error}") from None
        return status, json.loads(answer)

    def get(self, path):
        status, answer = self.call("GET", path)
        if status != 200:
            raise Failure(f"GET {path} at {self.name}: {status} {answer}")
        return answer

    def listens(self, port):
        with socket.socket() as probe:
            probe.settimeout(WAIT_S)
            return probe.connect_ex((self.control, port)) == 0

    def _time_left(self):
        if time.monotonic() >= self.deadline:
            raise Failure(f"no answer within {WAIT_S} s")
        return max(self.deadline - time.monotonic(), 0.001)


class Cluster:
    def __init__(self, shape, deadline_s):
        self.shape = shape
        self.deadline_s = deadline_s * TIME_FACTOR
        self.library_timeout_s = min(self.deadline_s, LIBRARY_TIMEOUT_S_MAX)
        self.nodes = [Node(word) for word in os.environ["NODES"].split()]
        self.moves = 0

    def form(self):
        first = self.nodes[0]
        first.call("POST", "/v1/cluster/create")
        for node in self.nodes[1:]:
            node.call("POST", "/v1/cluster/join", {"seeds": [f"{first.control}:7800"]})
        wait_until("all nodes know each other",
                   lambda: all(node.get("/v1/cluster")["cluster"]["alive"] == len(self.nodes) for node in self.nodes))
        self.settle()
        for partition in range(len(self.owners(first)) if self.nodes[1:] else 0):
            self._order_move(partition, self.nodes[partition % len(self.nodes)])
        self.settle()
        wait_until("memcached's clients can connect", lambda: all(node.listens(11211) for node in self.nodes))

    def owners(self, node):
        return [row["owner"] for row in node.get("/v1/partitions")["partitions"]]

    def unrest(self):
        """What is not yet as it should be in a cluster at rest."""
        copies = min(int(self.shape["copies"]), len(self.nodes))
        owners = self.owners(self.nodes[0])
        for node in self.nodes:
            if not node.get("/v1/cluster")["node"]["serving"]:
                return f"{node.name} does not serve"
            for row, owner in zip(node.get("/v1/partitions")["partitions"], owners):
                if row["state"] != "owned" or row["owner"] != owner or len(row.get("backups", ())) != copies - 1:
                    return f"{node.name} sees {row}"
            if jobs := node.get("/v1/migrations/local")["jobs"]:
                return f"{node.name} has the job {jobs[0]}"
        return None

    def settle(self):
        wait_until(lambda: f"the cluster is at rest: {self.unrest()}", lambda: not self.unrest())

    def counter(self, name):
        """The sum over all nodes."""
        return sum(row["value"] for node in self.nodes for row in node.get("/v1/counters")["counters"] if row["name"] == name)

    def _order_move(self, partition, target):
        return target.call("POST", "/v1/migrations", {"partition": partition, "node": target.name})[0] == 202

    @contextlib.contextmanager
    def moving(self, rng):
        """Moves one partition after the other meanwhile, if the shape says so. A move may be refused or fail, as to a full node."""
        if self.shape["moving"] == "no":
            yield
            return
        stop, failures = threading.Event(), []

        def move():
            try:
                while not stop.is_set():
                    target = rng.choice(self.nodes)
                    foreign = [partition for partition, owner in enumerate(self.owners(target)) if owner != target.name]
                    if foreign and self._order_move(partition := rng.choice(foreign), target):
                        while not stop.wait(0.05) and target.get("/v1/migrations/local")["jobs"]:
                            pass
                        self.moves += self.owners(target)[partition] == target.name
                    stop.wait(0.05)
            except Failure as failure:
                failures.append(failure)

        mover = threading.Thread(target=move)
        mover.start()
        try:
            yield
        finally:
            stop.set()
            mover.join()
        if failures:
            raise failures[0]
