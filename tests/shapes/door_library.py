# SPDX-License-Identifier: BSD-3-Clause
"""libgodwit as a C program uses it: a function of godwit.h for each request, and the asynchronous calls for many. The Python package
calls other functions of it; only its description of the structures is used here.
"""
import ctypes
import os
import select
from ctypes import byref, c_int64, c_size_t, c_uint32, c_uint64

from door import Door
from godwit.native import CALLBACK, TTL_NEVER, Opcode, Operation, Options, Result, Status
from model import MISSING, STORES, Answer, Failure

LIBRARY = ctypes.CDLL(os.environ["GODWIT_LIBRARY"])
STATUSES = {Status.OK: "ok", Status.NOT_FOUND: "missing", Status.EXISTS_ALREADY: "conflict", Status.VERSION_MISMATCH: "conflict",
            Status.NOT_A_NUMBER: "not_a_number", Status.TOO_LARGE: "too_large", Status.NO_SPACE: "full"}
OPCODES = {name.lower(): int(opcode) for name, opcode in Opcode.__members__.items()}
OPCODES |= {kind: OPCODES[kind + "_flags"] for kind in STORES + ("get",)} | {"delete_version": OPCODES["delete"]}


def answer_of(request, result):
    if result.status == Status.NOT_FOUND:
        return MISSING
    if result.status != Status.OK:
        # the library has repeated the request until the deadline
        return Answer(STATUSES.get(result.status) or Status(result.status).name)
    kind = request.kind
    return Answer("ok", ctypes.string_at(result.value, result.value_size) if kind in ("get", "get_and_touch") else None,
                  result.number if kind == "get" else None, result.version or None,
                  result.number if kind == "increment" else result.number % 2**64 if kind == "count" else None,
                  None if kind != "ttl" else 0 if result.ttl_ms == TTL_NEVER else result.ttl_ms / 1000)


def operation_of(request):
    return Operation(OPCODES[request.kind], request.key, len(request.key), request.value or None, len(request.value), request.version,
                     request.ttl * 1000, request.initial is not None, request.delta or request.flags, request.initial or 0)


class LibraryDoor(Door):
    name = "libgodwit"

    def __init__(self, node, cluster):
        super().__init__(node, cluster)
        self.handle = ctypes.c_void_p()
        timeout_ms = cluster.library_timeout_s * 1000
        status = LIBRARY.godwit_open(byref(self.handle), node.data.encode(), byref(Options(ctypes.sizeof(Options), timeout_ms, timeout_ms)))
        if status != Status.OK:
            raise Failure(f"{self}: godwit_open: {Status(status).name}")

    def close(self):
        LIBRARY.godwit_close(self.handle)

    def one(self, request):
        kind, result, flags = request.kind, Result(), c_uint32()
        value, ttl = (request.value, c_size_t(len(request.value))), c_uint32(request.ttl * 1000)
        version, delta = c_uint64(request.version), c_int64(request.delta)
        if request.flags and kind != "set" or kind == "count" and request.initial is not None:  # these have no function of their own
            LIBRARY.godwit_execute(self.handle, byref(operation_of(request)), c_size_t(1), byref(result))
            return answer_of(request, result)
        function, *arguments = {
            "get": ("get_with_flags", byref(flags)),
            "set": ("set_with_flags", *value, c_uint32(request.flags), ttl) if request.flags else ("set", *value, ttl),
            "add": ("add", *value, ttl),
            "replace": ("replace", *value, ttl),
            "cas": ("cas", version, *value, ttl),
            "delete": ("delete", version),
            "delete_version": ("delete", version),
            "append": ("append", *value),
            "prepend": ("prepend", *value),
            "increment": ("increment", delta) if request.initial is None else ("increment_initial", delta, c_int64(request.initial), ttl),
            "count": ("count", delta),
            "touch": ("touch", ttl),
            "get_and_touch": ("get_and_touch", ttl),
        }.get(kind, (kind,))
        getattr(LIBRARY, "godwit_" + function)(self.handle, request.key, c_size_t(len(request.key)), *arguments, byref(result))
        if kind == "get":
            result.number = flags.value
        return answer_of(request, result)

    def many(self, requests):
        answers = [None] * len(requests)

        @CALLBACK
        def take(context, result):
            answers[context - 1] = answer_of(requests[context - 1], result[0])

        self.callback = take  # godwit_close() calls it after a failure
        for number, request in enumerate(requests, 1):
            status = LIBRARY.godwit_submit(self.handle, byref(operation_of(request)), take, ctypes.c_void_p(number))
            if status != Status.OK:
                raise Failure(f"godwit_submit: {Status(status).name}")
        poll = select.poll()
        poll.register(LIBRARY.godwit_fd(self.handle), select.POLLIN)
        while True:
            LIBRARY.godwit_process(self.handle)
            if LIBRARY.godwit_pending(self.handle) == 0:
                return answers
            wait_ms, left_ms = LIBRARY.godwit_timeout_ms(self.handle), self.time_left() * 1000
            poll.poll(left_ms if wait_ms < 0 else min(wait_ms, left_ms))

    def remove_all(self):
        status = LIBRARY.godwit_remove_all(self.handle, c_uint32(0))
        if status != Status.OK:
            raise Failure(Status(status).name)
        return Answer("ok")
