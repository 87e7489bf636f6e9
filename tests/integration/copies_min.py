# SPDX-License-Identifier: BSD-3-Clause
"""copies_min.py taken|refused [ADDRESS]: writes to the data port at ADDRESS, or by memcached's port and HTTP at this host."""

import json
import socket
import sys
import time
import urllib.error
import urllib.request

import godwit
import wire

KEY = "key"
LARGE = b"x" * 20000
REFUSAL = b"SERVER_ERROR not done, too few copies\r\n"


def memcached(command):
    with socket.create_connection(("127.0.0.1", 11211), timeout=10) as connection:
        connection.sendall(command + b"\r\n")
        return connection.makefile("rb").readline()


def http(method, path, body):
    """The status, and the body's 'error'."""
    request = urllib.request.Request(f"http://127.0.0.1:7780/v1/{path}", body, {"Content-Type": "application/json"}, method=method)
    try:
        with urllib.request.urlopen(request, timeout=10) as answer:
            return answer.status, None
    except urllib.error.HTTPError as error:
        return error.code, json.load(error)["error"]


def is_refused(write, *arguments):
    try:
        write(*arguments)
    except godwit.TooFewCopiesError:
        return True
    return False


def execute(raw, *operations):
    """The replies. RETRY comes while a partition moves, or a node that forwards has no session with the owner yet."""
    deadline = time.monotonic() + 10
    while (replies := raw.execute(*operations))[0].status == "RETRY":
        assert time.monotonic() < deadline, "put off for ever"
        time.sleep(0.01)
    return replies


def tcp_takes():
    assert http("PUT", f"items/{KEY}", b"2")[0] < 300
    assert memcached(b"set key 0 0 1\r\n7") == b"STORED\r\n"


def tcp_refuses():
    for command in (b"set key 0 0 1\r\n8", b"set key 0 0 20000\r\n" + LARGE, b"incr key 1", b"delete key", b"gat 1 key", b"ms key 1\r\n8",
                    b"flush_all"):
        assert (answer := memcached(command)) == REFUSAL, (command[:20], answer)
    for method, body in (("PUT", b"8"), ("PUT", LARGE), ("DELETE", None)):
        status, error = http(method, f"items/{KEY}", body)
        assert (status, error["outcome"], error["reason"]) == (503, "not applied", "too_few_copies"), error
    status, error = http("POST", "flush", b"{}")
    assert status == 503 and "cluster.copies_min" in str(error), error
    assert memcached(b"get key") == b"VALUE key 0 1\r\n"


def udp_takes(client, raw):
    assert execute(raw, wire.operation("SET", KEY.encode(), b"3"))[0].status == "OK"
    client.set(KEY, LARGE)
    client.set(KEY, b"7")


def udp_refuses(client, raw):
    deadline = time.monotonic() + 10
    for number in range(1000):  # the owner goes on without its backup one partition after the other
        while not is_refused(client.delete, f"absent-{number}"):
            assert time.monotonic() < deadline, "writes are still taken"
    assert is_refused(client.set, KEY, b"8") and is_refused(client.set, KEY, LARGE) and is_refused(client.delete, KEY)
    replies = execute(raw, wire.operation("SET", KEY.encode(), b"8"), wire.operation("GET", KEY.encode()))
    assert [reply.status for reply in replies] == ["TOO_FEW_COPIES", "OK"], replies
    # All that a client of an earlier release looks at.
    answer = raw.ask(raw.request(wire.operation("SET", KEY.encode(), b"8")), sequence=raw.sequence)
    assert wire.STATUSES[answer[wire.HEADER.size + 1]] == "UNAVAILABLE"


def main(expected, address=None):
    if not address:
        {"taken": tcp_takes, "refused": tcp_refuses}[expected]()
        return
    with godwit.Client(address, timeout=10) as client:
        {"taken": udp_takes, "refused": udp_refuses}[expected](client, wire.Client(address).open())
        assert client.get(KEY) == b"7"


main(*sys.argv[1:])
