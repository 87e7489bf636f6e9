# SPDX-License-Identifier: BSD-3-Clause
"""What a store does for several clients at the same time. See behaviour.py."""
import concurrent.futures
import socket
import threading

from model import VALUE_SIZE_MAX, Failure, Request

CROWD = 160  # more than the few descriptors of nodes.sh


def together(foreground, background=()):
    """Calls each function in a thread. Those of 'background' are called again and again, until the others have returned."""
    stop = threading.Event()

    def repeat(function):
        while not stop.is_set():
            function()

    with concurrent.futures.ThreadPoolExecutor(len(foreground) + len(background)) as pool:
        repeated = [pool.submit(repeat, function) for function in background]
        once = [pool.submit(function) for function in foreground]
        concurrent.futures.wait(once)
        stop.set()
    for future in repeated + once:
        future.result()


def done(door, request):
    answer = door.ask(request)
    if answer.status != "ok":
        raise Failure(f"{door}: {request}: expected ok, not {answer}")
    return answer


class Register:
    """A key with one writer. Every eight bytes of a value have the number of its write, so a mix of two values shows."""

    def __init__(self, key, size, door):
        self.key, self.size, self.door = key, size, door
        self.begun = self.acknowledged = 0
        self.write()

    def value(self, number):
        return number.to_bytes(8, "big") * (self.size // 8 - number % 3)

    def write(self):
        self.begun += 1
        done(self.door, Request("set", self.key, self.value(self.begun)))
        self.acknowledged = self.begun

    def read(self, door):
        oldest = self.acknowledged
        value = done(door, Request("get", self.key)).value
        number, newest = int.from_bytes(value[:8], "big"), self.begun
        if not oldest <= number <= newest:
            raise Failure(f"{door}: get {self.key}: expected one of the writes {oldest} to {newest}, not {number}")
        if value != self.value(number):
            raise Failure(f"{door}: get {self.key}: its {len(value)} bytes are not those of one write")


def readers_beside_writers(t):
    """Readers finish although values are overwritten all the time, and get whole values that are not stale."""
    busy = [Register(b"small", 100, t.open()), Register(b"medium", 20000, t.open()),
            Register(b"large", t.rng.choice((VALUE_SIZE_MAX // 4, VALUE_SIZE_MAX)) if t.depth > 1 else VALUE_SIZE_MAX // 4,
                     t.open(t.rng.choice(("libgodwit", "memcached"))))]
    quiet = Register(b"quiet", 100000, t.door)

    def reader(door):
        def read():
            for register in (busy + [quiet]) * 2 * t.depth:
                register.read(door)
        return read

    together([reader(t.open(t.door.name)) for _ in range(3)], [register.write for register in busy])


def writers_beside_writers(t):
    """Clients of all doors add to one number, by compare-and-swap or by counting. Each addition counts once."""
    doors, additions = t.doors(), 10 * t.depth

    def adder(door):
        def add():
            for i in range(additions):
                if i % 2 and "count" in door.kinds:
                    done(door, Request("count", b"sum", delta=1))
                    continue
                # each conflict is another client's success
                for _ in range(len(doors) * additions):
                    item = done(door, Request("get", b"sum"))
                    status = door.ask(Request("cas", b"sum", b"%d" % (int(item.value) + 1), version=item.version)).status
                    if status not in ("conflict", "refused"):
                        break
                if status != "ok":
                    raise Failure(f"{door}: cas: {status}")
        return add

    done(doors[0], Request("set", b"sum", b"0"))
    together([adder(door) for door in doors])
    total = int(done(doors[0], Request("get", b"sum")).value)
    if total != len(doors) * additions:
        raise Failure(f"{len(doors) * additions} additions made {total}")


def crowd(t):
    """Connections that take all descriptors of a node do not harm its clients. When they have gone, new ones are served."""
    node = t.rng.choice(t.cluster.nodes)

    def serve(doors):
        for door in doors:
            t.model.ask(door, Request("set", b"key", t.rng.randbytes(t.rng.choice((10, 20000)))))
            t.model.ask(door, Request("get", b"key"))

    early = t.doors(node)
    for port in (11211, 7780):
        serve(early)
        connections = [socket.socket() for _ in range(CROWD)]
        for connection in connections:
            connection.setblocking(False)
            connection.connect_ex((node.control, port))
        try:
            serve(reversed(early))  # HTTP first, while its connection is open
        finally:
            for connection in connections:
                connection.close()
    serve(t.doors(node))
