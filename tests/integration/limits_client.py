# SPDX-License-Identifier: BSD-3-Clause
"""The clients of test_limits.sh: limits_client.py CASE. The node is at 127.0.0.1."""
import ctypes
import os
import socket
import sys


class Memcached:
    def __init__(self):
        self.socket = socket.create_connection(("127.0.0.1", 11211), timeout=10)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.lines = self.socket.makefile("rb")

    def store(self, keys):
        self.socket.sendall(b"".join(b"set %s 0 0 1 noreply\r\nv\r\n" % key for key in keys) + b"mn\r\n")
        assert self.lines.readline() == b"MN\r\n"

    def count_values(self, keys):
        self.socket.sendall(b"get %s\r\n" % b" ".join(keys))
        return sum(line.startswith(b"VALUE") for line in iter(self.lines.__next__, b"END\r\n"))


def sparse_get():
    node = Memcached()
    keys = [b"key%d" % number for number in range(6000)]
    node.store(keys[::12])
    for _ in range(20):
        assert node.count_values(keys) == 500


def get_after_flush():
    node = Memcached()
    keys = [b"key%d" % number for number in range(3000)]
    for _ in range(100):
        node.store(keys)
        node.socket.sendall(b"flush_all\r\n")
        assert node.lines.readline() == b"OK\r\n"
        assert node.count_values(keys) == 0


def large_writes():
    import godwit  # the other cases also run with a sanitizer

    client = godwit.Client("127.0.0.1", timeout=10)
    for key in ("k", "a-longer-key-than-the-first"):
        for size in range(9000, 60000, 5000):
            client.set(key, b"v" * size)
            assert client.get(key) == b"v" * size


def fork_in_c():
    import godwit

    client = godwit.Client("127.0.0.1", timeout=5)
    client.set("parent", b"1")
    for name in ("first", "second"):  # with the parent's session, the second write would count as a repetition
        child = ctypes.PyDLL(None).fork()
        if child == 0:
            client.set(name, name.encode())
            os._exit(0)
        assert os.waitpid(child, 0)[1] == 0
    assert [client.get(key) for key in ("parent", "first", "second")] == [b"1", b"first", b"second"]


globals()[sys.argv[1]]()
