# SPDX-License-Identifier: BSD-3-Clause
"""Checks how libgodwit moves large values, through a relay that withholds the replies for which the library must not wait.

Usage: large_calls.py NODE CHECK...
"""
import contextlib
import json
import os
import random
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator

import godwit

NODE, RELAY = (sys.argv[1], 7700), ("127.0.0.2", 7700)
SEGMENT, HEADER_SIZE, SEGMENT_HEADERS_SIZE, UDP_GRO = 0x41, 24, 12, 104
REQUEST, REPLY, RETRY, REPLY_OP_SIZE = 3, 4, 10, 16
GET, SET, CAS, GET_PART, PUT_PART = 1, 2, 6, 13, 14
SIZES = (0, 100, 1400, 8164, 8192, 8193, 8860, 8900, 16328, 16329, 32768, 500000, 1000000)


def is_of(packet: bytes, kind: int, opcode: int) -> bool:
    """Whether the packet begins a datagram of this kind with this operation."""
    if packet[1] == SEGMENT:
        packet = b"" if any(packet[10:12]) else packet[SEGMENT_HEADERS_SIZE:]
    return len(packet) > HEADER_SIZE and (packet[2], packet[HEADER_SIZE]) == (kind, opcode)


class Relay:
    def __init__(self) -> None:
        self.drops: Callable[[bytes], bool] = lambda _: False
        self.packets: list[bytes] = []
        self.sender, self.longest_message, self.message_count = NODE, 0, 0
        self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4 << 20)
        self.socket.setsockopt(socket.SOL_UDP, UDP_GRO, 1)
        self.socket.bind(RELAY)
        threading.Thread(target=self.run, daemon=True).start()

    def run(self) -> None:
        while True:
            message, control, _, sender = self.socket.recvmsg(65536, 64)
            size = int.from_bytes(control[0][2], sys.byteorder) if control else len(message)
            if sender != NODE:
                self.sender, self.longest_message = sender, max(self.longest_message, len(message))
                self.message_count += 1
            for packet in (message[at:at + size] for at in range(0, len(message), size)):
                if packet[1] != SEGMENT and packet[2] not in (REQUEST, REPLY):  # The client must not learn the way around the relay.
                    packet = packet.replace(socket.inet_aton(NODE[0]), socket.inet_aton(RELAY[0]))
                self.packets.append(packet)
                if not self.drops(packet):
                    self.socket.sendto(packet, self.sender if sender == NODE else NODE)

    @contextlib.contextmanager
    def client(self, drops: Callable[[bytes], bool] = lambda _: False) -> Iterator[godwit.Client]:
        self.drops, self.packets = drops, []
        with godwit.Client(RELAY[0], timeout=20) as client:
            yield client


def store_and_read(client: godwit.Client) -> None:
    """Each third GET of a size is guessed, and so is the first of the next size, until the handle has stopped guessing."""
    values = {f"size-{size}": os.urandom(size) for size in SIZES}
    client.set_many(values)
    assert client.get_many(values) == values
    for key, value in values.items():
        version = client.set(key, value[::-1], flags=7)
        for _ in range(3):
            assert client.get_item(key, with_flags=True) == (value[::-1], version, 7), key


def eager(relay: Relay) -> None:
    value = os.urandom(32768)
    with relay.client(lambda packet: is_of(packet, REPLY, PUT_PART)) as client:
        client.set("k", value)
        assert len({packet for packet in relay.packets if is_of(packet, REQUEST, PUT_PART)}) == 5
        assert client.get("k") == value
        client.set("k", value)
        assert relay.longest_message > 32000, "the parts have not left together"


def bundle(relay: Relay) -> None:
    """A short upload leaves in one message. A stall of this machine causes repetitions, so there are five tries."""
    def count_messages(size: int) -> int:
        value = os.urandom(size)
        with relay.client() as client:
            client.set("k", bytes(size))
            client.set("k", bytes(size))
            relay.message_count = 0
            client.set("k", value)
            count = relay.message_count
            assert client.get("k") == value, size
        return count

    for size in 8193, 10000, 16328, 16329, 32768, 62000:
        assert any(count_messages(size) == 1 for _ in range(5)), size


def bundle_sizes(_: Relay) -> None:
    """The write begins at each place of a segment, and the largest values no longer fit one message."""
    with godwit.Client(NODE[0], timeout=20) as client:
        for size in (*range(10000, 11500), *range(62000, 66000, 7)):
            value = os.urandom(size)
            client.set("k", value)
            assert client.get("k") == value, size


def bundle_loss(relay: Relay) -> None:
    """Each segment of a bundle is lost in turn. A second execution of the CAS would be refused."""
    for lost in range(1, 15):
        value = os.urandom(20000)
        with relay.client() as client:
            client.set("k", bytes(20000))
            version = client.set("k", bytes(20000))
            relay.packets.clear()
            relay.drops = lambda _: len(relay.packets) == lost
            assert client.cas("k", value, version) and client.get("k") == value, lost


def descriptor(relay: Relay) -> None:
    with relay.client() as client:
        client.set("k", bytes(32768))
        assert client.get("k") == bytes(32768)
        assert {packet[HEADER_SIZE + 1] for packet in relay.packets if is_of(packet, REQUEST, GET_PART)} == {1}, "a part names no version"


def guess(relay: Relay) -> None:
    value = os.urandom(32768)
    for other in (None, *map(os.urandom, SIZES)):
        with relay.client() as client:
            client.set("k", value)
            client.execute([godwit.operation.delete("other") if other is None else godwit.operation.set("other", other)])
            assert client.get("k") == client.get("k") == value
            relay.drops = lambda packet: is_of(packet, REQUEST, GET)
            assert client.get("k") == value
            assert client.get("other") == other


def refusal(relay: Relay) -> None:
    """The relay answers the first 100 parts with RETRY. After the first window, only the first part may ask again."""
    offsets: dict[bytes, bytes] = {}

    def refuses(packet: bytes) -> bool:
        if len(offsets) == 100 or not is_of(packet, REQUEST, PUT_PART):
            return False
        request = packet[SEGMENT_HEADERS_SIZE:] if packet[1] == SEGMENT else packet
        offsets[request[:HEADER_SIZE]] = request.partition(b"refused")[2][8:12]
        header = request[:2] + bytes([REPLY]) + request[3:HEADER_SIZE]
        relay.socket.sendto(header + bytes([PUT_PART, RETRY]).ljust(REPLY_OP_SIZE, bytes(1)), relay.sender)
        return True

    value = os.urandom(500000)
    with relay.client(refuses) as client:
        client.set("refused", value)
        assert set(list(offsets.values())[64:]) == {bytes(4)} and client.get("refused") == value


def held(relay: Relay) -> None:
    """The first three replies to a write are withheld. A stall of this machine may end the series too, so there are five tries."""
    def withholds(packet: bytes) -> bool:
        return is_of(packet, REPLY, SET) and sum(is_of(seen, REPLY, SET) for seen in relay.packets) <= 3

    def keeps_series() -> bool:
        with relay.client(withholds) as client:
            client.set("held", bytes(20000))
            relay.longest_message = 0
            client.set("held", bytes(20000))
        return relay.longest_message > 8192

    assert any(keeps_series() for _ in range(5))


def dates(relay: Relay) -> None:
    """The relay delays an import's write by twice the error that its date may have."""
    def delays(packet: bytes) -> bool:
        if waits and is_of(packet, REQUEST, SET):
            time.sleep(waits.pop())
        return False

    for size in 100, 5000, 65535, 100000:
        waits, date = [0.3], int(time.time()) + 100
        line = json.dumps({"key": "dated", "value": "v" * size, "expires_at_ms": 1000 * date})
        with relay.client(delays) as client:
            subprocess.run([os.environ["GODWITCTL"], "--server", RELAY[0], "import"], input=line.encode(), check=True)
            assert not waits and client.get("dated") == b"v" * size
            before, left, after = time.time(), client.ttl("dated") or 0, time.time()
            assert before + left - 0.15 < date < after + left + 1, (size, before + left - date)


def loss(relay: Relay) -> None:
    with relay.client(lambda _: random.random() < 0.01) as client:
        store_and_read(client)


def direct(_: Relay) -> None:
    with godwit.Client(NODE[0], timeout=20) as client:
        store_and_read(client)
        assert client.cas("k", b"new", client.set("k", b"old", ttl=100), keep_ttl=True) and 50 < (client.ttl("k") or 0) < 150


def last_parts(_: Relay) -> None:
    """With a short key, a last part can fit a frame although it is longer than the value of one item."""
    with godwit.Client(NODE[0], timeout=20) as client:
        for size in range(1200, 1500):
            value = os.urandom(8164 + size)
            client.set("k", value)
            assert client.get("k") == value, size


def expiry(relay: Relay) -> None:
    for size in (3, 4096, 32768):
        with relay.client() as client:
            version = client.set("k", b"old", ttl=100)
            late = time.monotonic() + 0.2
            relay.drops = lambda packet: is_of(packet, REQUEST, CAS) and time.monotonic() < late
            assert client.cas("k", bytes(size), version, keep_ttl=True)
            assert 50 < (client.ttl("k") or 0) < 99.81 and client.get("k") == bytes(size)


if __name__ == "__main__":
    the_relay = Relay()
    for name in sys.argv[2:]:
        globals()[name](the_relay)
