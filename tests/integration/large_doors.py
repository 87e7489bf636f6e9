#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""large_doors.py CASE GODWITCTL [ADDRESS...]: large values through HTTP, memcached's port and libgodwit."""

import http.client
import os
import socket
import subprocess
import sys
import threading

GODWITCTL = sys.argv[2]


class Doors:
    """The three ways to one node."""

    def __init__(self, address):
        self.address = address
        self.http = http.client.HTTPConnection(address, 7780, timeout=12)
        self.memcached = socket.create_connection((address, 11211), 12).makefile("rwb")

    def ask_http(self, method, key, body=None):
        self.http.request(method, f"/v1/items/{key}", body)
        response = self.http.getresponse()
        answer = response.read()
        assert response.status == 200, (method, key, response.status, answer)
        return answer

    def ask_memcached(self, request):
        self.memcached.write(request)
        self.memcached.flush()
        return self.memcached.readline()

    def ctl(self, *arguments, value=None):
        command = [GODWITCTL, "--server", self.address, "--timeout", "5s", *arguments]
        return subprocess.run(
            command, input=value, stdout=subprocess.PIPE, check=True, timeout=20
        ).stdout

    def get(self, door, key):
        if door == "http":
            return self.ask_http("GET", key)
        if door == "libgodwit":
            return self.ctl("get", key, "--raw")
        line = self.ask_memcached(f"get {key}\r\n".encode())
        assert line.startswith(b"VALUE "), line
        return self.memcached.read(int(line.split()[3]) + 7)[:-7]

    def set(self, door, key, value):
        if door == "http":
            self.ask_http("PUT", key, value)
        elif door == "libgodwit":
            self.ctl("set", key, "-", value=value)
        else:
            line = self.ask_memcached(
                b"set %s 0 0 %d\r\n%s\r\n" % (key.encode(), len(value), value)
            )
            assert line == b"STORED\r\n", (len(value), line)


DOORS = ("http", "memcached", "libgodwit")


def busy(address):
    """Each read gives one whole value, and none that was replaced before it began."""
    words, stored, stop = 125_000, [0], threading.Event()

    def store(doors):
        doors.set("memcached", "hot", (stored[0] + 1).to_bytes(8, "big") * words)
        stored[0] += 1

    def touch(doors):
        assert doors.ask_memcached(b"touch hot 3600\r\n") == b"TOUCHED\r\n"

    def repeat(action):
        doors = Doors(address)
        while not stop.is_set():
            action(doors)

    doors = Doors(address)
    store(doors)
    writers = [threading.Thread(target=repeat, args=(a,), daemon=True) for a in (store, touch)]
    for writer in writers:
        writer.start()
    for door in DOORS * 5:
        before = stored[0]
        value = doors.get(door, "hot")
        assert value == value[:8] * words, f"{door} gave a mix"
        assert int.from_bytes(value[:8], "big") >= before, f"{door} gave an old value"
    doors.ctl("snapshot", "save")
    assert all(writer.is_alive() for writer in writers) and stored[0] > 1
    stop.set()
    for writer in writers:
        writer.join()


def kept(address):
    """What busy() left is read, though the node would not store it any more."""
    for door in ("http", "memcached"):
        value = Doors(address).get(door, "hot")
        assert value == value[:8] * 125_000, door


def sizes(*addresses):
    """What goes in by any door of any node comes out by all. The keys have owners of both kinds."""
    ways = [(doors, door) for doors in map(Doors, addresses) for door in DOORS]
    for number, (writer, way_in) in enumerate(ways):
        for size in (1390, 5000, 100_000):
            for key in (f"key{number}", f"other{size}"):
                value = os.urandom(size)
                writer.set(way_in, key, value)
                for reader, way_out in ways:
                    assert reader.get(way_out, key) == value, (size, way_in, way_out)


if __name__ == "__main__":
    {"busy": busy, "kept": kept, "sizes": sizes}[sys.argv[1]](*sys.argv[3:])
