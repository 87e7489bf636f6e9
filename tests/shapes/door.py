# SPDX-License-Identifier: BSD-3-Clause
"""What all ways into a cluster have in common: the requests and answers of model.py, and a deadline."""
import collections
import select
import socket
import time

from model import KINDS, READS, Failure


def can_be_late(requests, late):
    """Whether the requests with these indexes mean the same when they are sent again after all others."""
    if len(requests) == 1 or all(request.kind in READS for request in requests):
        return True
    keys = collections.Counter(request.key for request in requests)
    return all(keys[requests[i].key] == 1 for i in late)


class Door:
    """One client, for one thread. A subclass has one(request), many(requests), remove_all() and close()."""

    name = ""
    pid = "self"  # the name in /proc of the process that has its sockets
    kinds = KINDS  # that its protocol has
    keeps_order = False  # of the requests of many()
    appends_to_large_values = False
    counts_padded_numbers = False
    tells_cas = False  # in place of versions: a touch leaves it alone

    def __init__(self, node, cluster):
        self.node = node
        self.deadline_s = cluster.deadline_s
        self.may_be_busy = cluster.shape["moving"] == "yes"

    def __str__(self):
        return f"{self.name} at {self.node.name}"

    def ask(self, request):
        return self._until_done(lambda wanted: [self.one(wanted[0])], [request])[0]

    def ask_many(self, requests):
        return self._until_done(self.many, requests)

    def flush(self):
        self._until_done(lambda _: [self.remove_all()], ["flush"])

    def _until_done(self, send, requests):
        """The manual allows "not done, try again" while a partition moves. At any other time that is a failure."""
        give_up = self.next_request()
        what = f"{self}: {requests[0]}" + (f" and {len(requests) - 1} more" if len(requests) > 1 else "")
        try:
            answers = send(requests)
            give_up = self.deadline if len(requests) > 1 else give_up
            while busy := [i for i, answer in enumerate(answers) if answer.status == "busy"]:
                if not self.may_be_busy or self.keeps_order and not can_be_late(requests, busy):
                    raise Failure(f"{requests[busy[0]]} was not done: {answers[busy[0]].value}")
                self.deadline = give_up
                self.time_left()
                for i, answer in zip(busy, send([requests[i] for i in busy])):
                    answers[i] = answer
        except (Failure, OSError) as error:
            raise Failure(f"{what}: {error}") from None
        return answers

    def next_request(self):
        """In a pipeline, the time of a request begins with the answer to the one before."""
        self.deadline = time.monotonic() + self.deadline_s
        return self.deadline

    def time_left(self):
        left = self.deadline - time.monotonic()
        if left <= 0:
            raise Failure(f"no answer within {self.deadline_s} s")
        return left


class Stream:
    """A TCP connection that goes on sending while it waits for answers, so that a pipeline of any length cannot block."""

    def __init__(self, address, time_left):
        self.time_left = time_left
        self.socket = socket.create_connection(address, time_left())
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.setblocking(False)
        self.unsent, self.sent_at = memoryview(b""), time.monotonic()
        self.input, self.at = bytearray(), 0

    def close(self):
        self.socket.close()

    def is_stale(self):
        """The HTTP interface closes a connection that is idle for ten seconds. A request must not cross that."""
        return time.monotonic() - self.sent_at > 5

    def send(self, data):
        """The rest of a request that was refused early goes first."""
        self.unsent, self.sent_at = memoryview(bytes(self.unsent) + data), time.monotonic()
        self._send_some()

    def until(self, end):
        while (found := self.input.find(end, self.at)) < 0:
            self._receive()
        return self.take(found - self.at, len(end))

    def take(self, size, skip=0):
        while len(self.input) < self.at + size + skip:
            self._receive()
        data = bytes(self.input[self.at:self.at + size])
        self.at += size + skip
        return data

    def _send_some(self):
        try:
            self.unsent = self.unsent[self.socket.send(self.unsent):]
        except BlockingIOError:
            pass

    def _receive(self):
        del self.input[:self.at]
        self.at = 0
        poll = select.poll()
        poll.register(self.socket, select.POLLIN | (select.POLLOUT if self.unsent else 0))
        for _, events in poll.poll(self.time_left() * 1000):
            if events & ~select.POLLOUT:
                data = self.socket.recv(1 << 18)
                if not data:
                    raise Failure("the node closed the connection")
                self.input += data
            else:
                self._send_some()
