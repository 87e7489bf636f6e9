# SPDX-License-Identifier: BSD-3-Clause
"""memcached's port: text commands, and meta commands for what text cannot say. Many requests are one pipeline."""
import base64
import itertools
import re

from door import Door, Stream
from model import CONFLICT, FLUSH, KINDS, MISSING, OK, STORES, Answer, Failure

is_text = re.compile(rb"[!-~]+").fullmatch
MODES = {"set": b"S", "cas": b"S", "add": b"E", "replace": b"R", "append": b"A", "prepend": b"P"}
# By the beginning of a line.
ANSWERS = {
    b"STORED": OK, b"DELETED": OK, b"TOUCHED": OK, b"OK": OK,
    b"NOT_FOUND": MISSING, b"END": MISSING, b"EN": MISSING, b"NF": MISSING,
    b"EXISTS": CONFLICT, b"EX": CONFLICT, b"NOT_STORED": Answer("refused"), b"NS": Answer("refused"),
    b"CLIENT_ERROR cannot increment": Answer("not_a_number"),
    b"SERVER_ERROR object too large": Answer("too_large"),
    b"SERVER_ERROR out of memory": Answer("full"),
    b"SERVER_ERROR not done": Answer("busy", b"SERVER_ERROR not done, try again"),
}


def needs_meta(request):
    return request.kind in ("exists", "ttl", "delete_version") or request.initial is not None or not is_text(request.key)


def text_command(request):
    kind, key = request.kind, request.key
    if kind in MODES:
        version = b" %d" % request.version if kind == "cas" else b""
        return b"%s %s %d %d %d%s\r\n%s\r\n" % (kind.encode(), key, request.flags, request.ttl, len(request.value), version, request.value)
    if kind == "flush":
        return b"flush_all\r\n"
    if kind == "count":
        return b"%s %s %d\r\n" % (b"decr" if request.delta < 0 else b"incr", key, abs(request.delta))
    return {"get": b"gets %s\r\n" % key, "delete": b"delete %s\r\n" % key, "touch": b"touch %s %d\r\n" % (key, request.ttl),
            "get_and_touch": b"gats %d %s\r\n" % (request.ttl, key)}[kind]


def meta_command(request):
    kind = request.kind
    key, coding = (request.key, b"") if is_text(request.key) else (base64.b64encode(request.key), b" b")
    version = b" C%d" % request.version if request.version else b""
    if kind in MODES:
        details = b" F%d T%d" % (request.flags, request.ttl) if kind in STORES else b""
        return b"ms %s %d%s c M%s%s%s\r\n%s\r\n" % (key, len(request.value), coding, MODES[kind], details, version, request.value)
    if kind == "count":
        initial = b"" if request.initial is None else b" N%d J%d" % (request.ttl, request.initial)
        return b"ma %s%s v M%s D%d%s\r\n" % (key, coding, b"D" if request.delta < 0 else b"I", abs(request.delta), initial)
    if kind in ("delete", "delete_version"):
        return b"md %s%s%s\r\n" % (key, coding, version)
    wanted = {"get": b"v f c", "exists": b"c", "ttl": b"t", "touch": b"T%d" % request.ttl, "get_and_touch": b"v f T%d" % request.ttl}
    return b"mg %s%s %s\r\n" % (key, coding, wanted[kind])


def plain_answer(line):
    answer = ANSWERS.get(line) or next((answer for start, answer in ANSWERS.items() if line.startswith(start + b" ") or
                                        line.startswith(start + b",")), None)
    if answer is None:
        raise Failure(f"the answer is {line[:200]!r}")
    return answer


class MemcachedDoor(Door):
    name = "memcached"
    kinds = tuple(kind for kind in KINDS if kind != "increment")  # its numbers have no sign
    keeps_order = True
    appends_to_large_values = True
    counts_padded_numbers = True
    tells_cas = True

    def __init__(self, node, cluster):
        super().__init__(node, cluster)
        self.stream = None
        self.keys_in_a_get = itertools.cycle((100, 1, 100, 7, 100, 100000))

    def close(self):
        if self.stream:
            self.stream.close()

    def one(self, request):
        return self.many([request])[0]

    def many(self, requests):
        commands = []  # each a list of requests: gets that follow each other share a command
        for is_get, run in itertools.groupby(requests, lambda request: request.kind == "get" and not needs_meta(request)):
            while command := list(itertools.islice(run, next(self.keys_in_a_get) if is_get else 1)):
                commands.append(command)
        self._send(b"".join(b"gets %s\r\n" % b" ".join(request.key for request in command) if len(command) > 1 else
                            meta_command(command[0]) if needs_meta(command[0]) else text_command(command[0]) for command in commands))
        answers = []
        for command in commands:
            if command[0].kind in ("get", "get_and_touch") and not needs_meta(command[0]):
                answers += self._values(command)
            else:
                answers.append(self._answer(command[0]))
            self.next_request()
        return answers

    def remove_all(self):
        answer = self.one(FLUSH)
        if answer.status not in ("ok", "busy"):
            raise Failure(f"the answer is {answer}")
        return answer

    def _send(self, data):
        self.stream = self.stream or Stream((self.node.control, 11211), self.time_left)
        self.stream.send(data)

    def _values(self, requests):
        answers = []
        while (line := self.stream.until(b"\r\n")).startswith(b"VALUE "):
            _, key, flags, size, version = line.split()
            while len(answers) < len(requests) and requests[len(answers)].key != key:
                answers.append(MISSING)
            if len(answers) == len(requests):
                raise Failure(f"{line!r} was not asked for, or is out of order")
            answers.append(Answer("ok", self.stream.take(int(size), 2), int(flags), int(version)))
        return answers + [plain_answer(line)] * (len(requests) - len(answers))

    def _answer(self, request):
        line = self.stream.until(b"\r\n")
        if line.isdigit():
            return Answer("ok", number=int(line))
        if not line.startswith((b"HD", b"VA ")):
            return plain_answer(line)
        words = line.split()
        value = self.stream.take(int(words[1]), 2) if words[0] == b"VA" else None
        if request.kind == "count":
            return Answer("ok", number=int(value))
        told = {word[:1]: int(word[1:]) for word in words if word[:1] in b"fct"}
        return Answer("ok", value, told.get(b"f"), told.get(b"c"), ttl=max(told[b"t"], 0) if b"t" in told else None)
