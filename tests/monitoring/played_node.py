#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Plays a node's admin address, for looks at the status page that real nodes do not give at will: many nodes, odd names, trouble.

    played_node.py PORT [--nodes N] [--partitions N] [--name NAME] [--moves N] [--problem TEXT] [--token TOKEN] [--loads N]
                        [--listen 'HTTP HTTPS BUS']... [--balancer]

It takes the page itself from the real node at 127.0.0.1:7780, which may be stopped afterwards. Then open http://127.0.0.1:PORT/.
"""
import argparse
import collections
import http.server
import json
import math
import time
import urllib.request

PAGE_URL = "http://127.0.0.1:7780/"
STARTED = time.monotonic() - 640
MOVE_S = 8.0


def up_ms():
    return int((time.monotonic() - STARTED) * 1000)


class Server(http.server.ThreadingHTTPServer):
    def handle_error(self, *_):
        """A page that is closed leaves requests behind."""


class Cluster:
    """What a cluster would answer."""

    def __init__(self, options):
        self.options = options
        self.loads_left = options.loads
        self.turns: collections.Counter[str] = collections.Counter()
        self.names = [f"{options.name}{i}" for i in range(1, options.nodes + 1)]

    def answering(self, route: str) -> int:
        """Returns the number of the node that answers. With --balancer the nodes take turns."""
        self.turns[route] += 1
        return (self.turns[route] - 1) % len(self.names) if self.options.balancer else 0

    def owner(self, partition):
        """Each partition that moves goes to the next node and back, without an end."""
        home = partition * len(self.names) // self.options.partitions
        share = up_ms() / 1000 / MOVE_S + partition / 7
        away = partition % (self.options.partitions // max(1, self.options.moves)) == 0 and self.options.moves > 0
        there = (home + (int(share) % 2 if away else 0)) % len(self.names)
        target = (home + (0 if int(share) % 2 else 1)) % len(self.names)
        return self.names[there], (self.names[target], share % 1) if away else None

    def jobs(self):
        for partition in range(self.options.partitions):
            owner, move = self.owner(partition)
            if move:
                yield {"partition": partition, "job": f"{partition:x}", "attempt": 1, "from": owner, "to": move[0], "role": "source",
                       "phase": "copying", "in_doubt": False, "reason": None, "items": int(4e5 * move[1]), "items_expected": 400000,
                       "bytes": int(3e7 * move[1]), "bytes_expected": 30000000, "deltas": 12, "bytes_per_s": 3750000,
                       "eta_ms": int(8000 * (1 - move[1])), "running_ms": int(8000 * move[1])}

    def cluster(self):
        return {"cluster": {"name": "production", "phase": "member", "alive": len(self.names), "map_version": str(up_ms() // 1000)},
                "survives": {"failures": 0, "text": "each key has one copy"},
                "node": {"name": self.names[0]},
                "problems": [{"kind": "x", "weight": "problem", "text": text} for text in self.options.problem], "progress": None}

    def addresses(self, i):
        """The HTTP, HTTPS and bus addresses of a node. Those of --listen belong to the second node and the following ones."""
        given = self.options.listen[i - 1] if 0 < i <= len(self.options.listen) else f"0.0.0.0:7780 off 192.0.2.{i + 1}:7800"
        return [None if word == "off" else word for word in given.split()]

    def nodes(self):
        owners = [self.owner(p)[0] for p in range(self.options.partitions)]
        return {"self": self.names[self.answering("nodes")], "nodes": [
            {"name": name, "state": "alive", "says": "active", "returning": False, "importing": 0, "migrating": 0,
             "control": self.addresses(i)[2], "data": f"198.51.100.{i + 1}:7700",
             "partitions": owners.count(name), "items": 2400000 + 9000 * i, "item_bytes": 140000000, "operations_per_s": 410000 + 3100 * i}
            for i, name in enumerate(self.names)]}

    def overview(self):
        now_ms = up_ms()
        nodes = [node | {"error": None, "allocated_bytes": 210000000, "limit_bytes": 1 << 30, "resident_bytes": 300000000,
                         "failovers": [{"from": self.names[0], "partitions": 3, "ms_ago": 90000}] if node["name"] == self.names[-1] else [],
                         "admin_listen": self.addresses(i)[0], "admin_tls_listen": self.addresses(i)[1],
                         "uptime_ms": now_ms, "evicted": now_ms // 2, "failed": 0, "release": "0.1.0", "busy_share": 0.41}
                 for i, node in enumerate(self.nodes()["nodes"])]
        return {"nodes": nodes, "cluster": {"items": sum(node["items"] for node in nodes), "partitions_uncounted": 0,
                                            "p50_us": 12.0, "p99_us": 47.0, "hit_ratio": 0.885, "nodes_unmeasured": []}}

    def snapshot(self):
        """Each node's snapshot is an hour older than that of the node before it. The last node could not save any."""
        if self.options.no_snapshots:
            return {"nodes": [{"name": name, "error": None, "state": "off"} for name in self.names[:-1]] +
                             [{"name": self.names[-1], "error": "timed out"}]}
        nodes = [{"name": name, "error": None, "state": "idle", "failure": None, "file": {"age_ms": 3600000 * (i + 1)}}
                 for i, name in enumerate(self.names)]
        nodes[-1] |= {"failure": "No space left on device", "file": None}
        return {"nodes": nodes}

    def partitions(self):
        return {"map_version": str(up_ms() // 1000), "copies": 1, "partitions": [
            {"partition": p, "owner": self.owner(p)[0], "epoch": 3, "importer": None, "backups": [],
             "state": "migrating" if self.owner(p)[1] else "owned"}
            for p in range(self.options.partitions)]}

    def load(self):
        """The partitions of the first node are five times as busy as the others. Of partition 1 nothing is known."""
        def rates(operations):
            return {"operations_per_s": operations, "bytes_per_s": operations and 128 * operations,
                    "load": operations and operations * 9 // 8}

        self.loads_left -= 1
        sums = dict.fromkeys(self.names, 0)
        partitions = []
        for p in range(self.options.partitions):
            owner = self.owner(p)[0]
            operations = None if p == 1 else (4000 + p * 37 % 64 * 100) * (5 if owner == self.names[0] else 1)
            sums[owner] += operations or 0
            partitions.append({"partition": p} | rates(operations))
        return {"planner": self.names[0], "balance": "load", "state": f"waiting to see if {self.names[0]} stays busy", "moves_last_hour": 3,
                "moves_per_hour": 64, "nodes": [{"name": name} | rates(sums[name]) for name in self.names], "partitions": partitions}

    def migrations(self):
        past = [{"partition": 9 + i, "job": f"a{i}", "from": self.names[0], "to": self.names[-1], "role": "source", "ok": i != 1,
                 "reason": "the target is out of memory" if i == 1 else None, "items": 4, "bytes": 30000000, "took_ms": 2100 + 90 * i,
                 "ended_ms_ago": 40000 * (i + 1)} for i in range(3)]
        return {"nodes": [], "jobs": list(self.jobs()), "past": past}

    def status(self):
        worker = {"state": "ok", "busy_share": 0.41, "operations_per_s": 52000.0, "mean_burst": 3.2}
        return {"node": {"name": self.names[0], "state": "ready", "version": "0.1.0", "uptime_ms": up_ms()},
                "data": {"address": "10.77.0.1", "udp_port": 7700, "port": {"kind": "af_packet", "link_up": True}},
                "memory": {"allocated_bytes": 210000000, "limit_bytes": 1 << 30},
                "listen": {"memcached": "off", "resp": "127.0.0.1:6379", "resp_cluster": "off", "resp_cluster_tls": "127.0.0.1:7380"},
                "sessions": 24, "workers": [worker, worker]}

    def history(self, after_ms=0):
        """Each node has started 200 s after the one before it."""
        late_ms = 200000 * self.answering("history")
        after_ms = after_ms if after_ms <= up_ms() - late_ms else 0
        samples = []
        for ms in range(up_ms() // 2000 * 2000 - 598000, up_ms(), 2000):
            wave = 1 + 0.08 * math.sin(ms / 37000) + 0.03 * math.sin(ms / 4100)
            samples.append({
                "uptime_ms": ms - late_ms, "operations_per_s": int(410000 * wave), "hit_ratio": 0.93 + 0.02 * math.sin(ms / 50000),
                "latency_p50_ns": int(9000 * wave), "latency_p99_ns": int(31000 * wave + 2000 * math.sin(ms / 900)),
                "items": 2400000 + ms, "item_bytes": 140000000, "moving": int(200000 < ms % 400000 < 290000), "moved": 0,
                "cluster": {"operations_per_s": int(410000 * wave * len(self.names)), "items": (2400000 + ms) * len(self.names)}})
        return {"started_unix_ms": 1 + late_ms, "interval_ms": 2000, "samples": [one for one in samples if one["uptime_ms"] > after_ms]}


def handler_of(cluster):
    with urllib.request.urlopen(urllib.request.Request(PAGE_URL, headers={"Accept": "text/html"})) as reply:
        page, policy = reply.read(), reply.headers["Content-Security-Policy"]

    class Handler(http.server.BaseHTTPRequestHandler):
        def answer(self, status, kind, body):
            self.send_response(status)
            self.send_header("Content-Type", kind)
            self.send_header("Content-Length", str(len(body)))
            self.send_header("Content-Security-Policy", policy)
            self.end_headers()
            self.wfile.write(body)

        def do_GET(self):
            name = self.path.split("?")[0].rpartition("/")[2]
            if not name:
                self.answer(200, "text/html; charset=utf-8", page)
            elif cluster.options.token and self.headers.get("Authorization") != f"Bearer {cluster.options.token}":
                self.answer(401, "application/json", b'{"error": {"code": 401, "message": "expected a token"}}')
            elif name == "load" and cluster.loads_left <= 0:
                self.answer(503, "application/json", b'{"error": {"code": 503, "message": "the planner does not answer"}}')
            else:
                after_ms = map(int, self.path.split("?after=")[1:])
                self.answer(200, "application/json", json.dumps(getattr(cluster, name)(*after_ms)).encode())

        def log_message(self, *_):
            pass

    return Handler


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("port", type=int)
    parser.add_argument("--nodes", type=int, default=3)
    parser.add_argument("--partitions", type=int, default=64)
    parser.add_argument("--name", default="cache-")
    parser.add_argument("--moves", type=int, default=0)
    parser.add_argument("--problem", action="append", default=[])
    parser.add_argument("--listen", action="append", default=[])
    parser.add_argument("--no-snapshots", action="store_true", help="snapshots are off, and the last node does not answer about them")
    parser.add_argument("--balancer", action="store_true", help="the nodes take turns to tell their history")
    parser.add_argument("--token", default="")
    parser.add_argument("--loads", type=int, default=math.inf, help="how often /v1/load is answered")
    options = parser.parse_args()
    Server(("127.0.0.1", options.port), handler_of(Cluster(options))).serve_forever()


if __name__ == "__main__":
    main()
