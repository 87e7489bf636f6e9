# SPDX-License-Identifier: BSD-3-Clause
"""The Python package: a method of godwit.Client for each request; get_many(), set_many() or execute() for many."""
import math

import godwit
from door import Door
from godwit import operation
from model import MISSING, OK, STORES, Answer, Failure

ERRORS = {godwit.NoSpaceError: "full", godwit.TooLargeError: "too_large", godwit.NotANumberError: "not_a_number"}


def call_of(request):
    """The name and arguments of a method of the client, and of a function of godwit.operation."""
    kind, key, ttl = request.kind, request.key, request.ttl or None
    if kind in STORES:
        return kind, key, request.value, *([request.version] if kind == "cas" else []), ttl, request.flags or None
    return {
        "get": ("get_item", key, True),
        "delete_version": ("delete", key, request.version),
        "append": (kind, key, request.value),
        "prepend": (kind, key, request.value),
        "increment": (kind, key, request.delta, request.initial, ttl),
        "count": (kind, key, request.delta, request.initial, ttl),
        "touch": (kind, key, ttl),
        "get_and_touch": (kind, key, ttl),
    }.get(kind, (kind, key))


def answer_of(request, result):
    kind = request.kind
    if isinstance(result, Exception):
        return Answer(ERRORS.get(type(result)) or repr(result))
    if result is None or result is False:
        return Answer("refused") if kind in ("add", "cas", "delete_version") else MISSING
    if result is True:
        return OK
    if kind == "get":
        return Answer("ok", result.value, result.flags, result.version)
    if kind == "get_and_touch":
        return Answer("ok", result)
    if kind == "ttl":
        return Answer("ok", ttl=0 if result == math.inf else result)
    return Answer("ok", number=result) if kind in ("increment", "count") else Answer("ok", version=result)


class PythonDoor(Door):
    name = "python"

    def __init__(self, node, cluster):
        super().__init__(node, cluster)
        try:
            self.client = godwit.Client(node.data, timeout=cluster.library_timeout_s, connect_timeout=cluster.library_timeout_s)
        except godwit.GodwitError as error:
            raise Failure(f"{self}: {error}") from None

    def close(self):
        self.client.close()

    def one(self, request):
        name, *arguments = call_of(request)
        try:
            return answer_of(request, getattr(self.client, name)(*arguments))
        except godwit.GodwitError as error:
            return answer_of(request, error)

    def many(self, requests):
        sorts = {(request.kind, request.ttl, request.flags) for request in requests}
        try:
            if sorts == {("get", 0, 0)}:
                values = self.client.get_many(request.key for request in requests)
                return [Answer("ok", values[request.key]) if request.key in values else MISSING for request in requests]
            if sorts == {("set", 0, 0)}:
                self.client.set_many({request.key: request.value for request in requests})
                return [OK] * len(requests)
            results = self.client.execute(getattr(operation, name)(*arguments) for name, *arguments in map(call_of, requests))
        except godwit.GodwitError as error:
            if error.results is None or sorts == {("get", 0, 0)}:
                raise Failure(repr(error)) from None
            results = error.results
        return [answer_of(request, result) for request, result in zip(requests, results)]

    def remove_all(self):
        try:
            self.client.remove_all()
        except godwit.GodwitError as error:
            raise Failure(repr(error)) from None
        return OK
