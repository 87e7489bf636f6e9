# SPDX-License-Identifier: BSD-3-Clause
"""/v1/items of the HTTP interface. Many requests are pipelines on several connections."""
import json
import os
import urllib.parse

from door import Door, Stream
from model import OK, Answer, Failure

CONNECTIONS = 16
METHODS = {"get": "GET", "exists": "HEAD", "set": "PUT", "add": "PUT", "replace": "PUT", "cas": "PUT", "delete": "DELETE",
           "delete_version": "DELETE"}
STATUSES = {404: "missing", 409: "conflict", 413: "too_large", 507: "full"}


def message(method, path, headers=(), body=b""):
    lines = [f"{method} {path} HTTP/1.1", "Host: localhost", f"Authorization: Bearer {os.environ['TOKEN']}", *headers]
    if method in ("PUT", "POST"):
        lines.append(f"Content-Length: {len(body)}")
    return "\r\n".join(lines + ["", ""]).encode() + body


def response(stream, method):
    """Status, headers and body."""
    first, *lines = stream.until(b"\r\n\r\n").decode().split("\r\n")
    headers = dict(line.split(": ", 1) for line in lines)
    return int(first.split()[1]), headers, b"" if method == "HEAD" else stream.take(int(headers.get("Content-Length", 0)))


def item_message(request):
    headers = {"add": ["If-None-Match: *"], "replace": ["If-Match: *"]}.get(request.kind, [])
    headers += [f'If-Match: "{request.version}"'] if request.version else []
    headers += [f"Godwit-TTL-Ms: {request.ttl * 1000}"] if request.ttl else []
    headers += [f"Godwit-Flags: {request.flags}"] if request.flags else []
    return message(METHODS[request.kind], "/v1/items/" + urllib.parse.quote(request.key, safe=""), headers, request.value)


def answer_of(request, status, headers, body):
    if status in STATUSES:
        return Answer(STATUSES[status])
    if status == 503 and (request.kind == "exists" or json.loads(body)["error"]["outcome"] != "unknown"):
        return Answer("busy", body)
    if status != (204 if METHODS[request.kind] == "DELETE" else 200):
        raise Failure(f"the answer is {status} {' '.join(body.decode().split())}")
    if status == 204:
        return OK
    flags = int(headers.get("Godwit-Flags", 0)) if request.kind in ("get", "exists") else None
    return Answer("ok", body if request.kind == "get" else None, flags, int(headers["ETag"].strip('"')))


class HttpDoor(Door):
    name = "http"
    kinds = tuple(METHODS)  # the interface has no others

    def __init__(self, node, cluster):
        super().__init__(node, cluster)
        self.streams = {}

    def close(self):
        while self.streams:
            self.streams.popitem()[1].close()

    def _stream(self, number):
        if number in self.streams and self.streams[number].is_stale():
            self.streams.pop(number).close()
        if number not in self.streams:
            self.streams[number] = Stream((self.node.control, 7780), self.time_left)
        return self.streams[number]

    def one(self, request):
        return self.many([request])[0]

    def many(self, requests):
        for number in range(min(CONNECTIONS, len(requests))):
            self._stream(number).send(b"".join(map(item_message, requests[number::CONNECTIONS])))
        answers = []
        for i, request in enumerate(requests):
            status, headers, body = response(self.streams[i % CONNECTIONS], METHODS[request.kind])
            if headers.get("Connection") == "close":
                self.streams.pop(i % CONNECTIONS).close()
            answers.append(answer_of(request, status, headers, body))
            self.next_request()
        return answers

    def remove_all(self):
        self._stream(0).send(message("POST", "/v1/flush", ["Content-Type: application/json"], b"{}"))
        status, _, body = response(self.streams[0], "POST")
        if status not in (200, 503):
            raise Failure(f"the answer is {status} {body!r}")
        return OK if status == 200 else Answer("busy", body)
