# SPDX-License-Identifier: BSD-3-Clause
"""The Go package, in a process of tests/go/door.go: a method of its Client for each request; GetMany, SetMany or Batch for many."""
import base64
import json
import os
import subprocess

from door import Door
from model import Answer, Failure

PROGRAM = os.path.join(os.environ["BUILD"], "tests/go/go_client")


def fields_of(request):
    return request._asdict() | {"key": base64.b64encode(request.key).decode(), "value": base64.b64encode(request.value).decode(),
                                "initial": request.initial and request.initial % 2**64}


def answer_of(request, result, has_flags):
    if result["Status"] != "ok":
        return Answer(result["Status"])
    kind = request.kind
    has_value = kind in ("get", "get_and_touch")
    return Answer("ok", base64.b64decode(result["Value"] or "") if has_value else None,
                  result["Flags"] if has_value and has_flags else None, result["Version"] or None,
                  {"increment": result["Number"], "count": result["Number"] % 2**64}.get(kind), result["TTL"] if kind == "ttl" else None)


class GoDoor(Door):
    name = "go"

    def __init__(self, node, cluster):
        super().__init__(node, cluster)
        self.process = subprocess.Popen([PROGRAM, "door", node.data, f"{cluster.library_timeout_s}s"],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.pid = self.process.pid
        self.call("Batch", [])  # This returns when the client is open.

    def close(self):
        self.process.communicate()
        if self.process.returncode:
            raise Failure(f"{self}: its exit code is {self.process.returncode}")

    def call(self, method, requests):
        self.process.stdin.write(json.dumps({"method": method, "requests": list(map(fields_of, requests))}).encode() + b"\n")
        self.process.stdin.flush()
        if not (line := self.process.stdout.readline()):
            raise Failure(f"{PROGRAM} has ended")
        return json.loads(line)

    def one(self, request):
        return answer_of(request, self.call("one", [request])[0], True)

    def many(self, requests):
        sorts = {(request.kind, request.ttl, request.flags) for request in requests}
        method = "GetMany" if sorts == {("get", 0, 0)} else "SetMany" if sorts == {("set", 0, 0)} else "Batch"
        return [answer_of(request, result, method == "Batch") for request, result in zip(requests, self.call(method, requests) or [])]

    def remove_all(self):
        if (status := self.call("RemoveAll", [])[0]["Status"]) != "ok":
            raise Failure(status)
        return Answer("ok")
