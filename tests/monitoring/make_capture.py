#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Writes the datagrams of the documentation as a capture: make_capture.py FILE. Questions go to 10.77.0.2, answers come back."""
import pathlib
import re
import socket
import struct
import sys

TOP = pathlib.Path(__file__).resolve().parent.parent.parent
CLIENT, NODE, OTHER = ("10.77.0.1", 50000), ("10.77.0.2", 7700), ("10.77.0.3", 7700)
ANSWERS = (2, 4, 6, 8, 10)  # kinds


def vectors():
    """(name, datagram) of docs/examples/datagrams.txt, then of the example in docs/internals/protocol.md."""
    for line in (TOP / "docs/examples/datagrams.txt").read_text(encoding="utf-8").splitlines():
        if line and line[0] != "#":
            name, text = line.split()
            yield name, bytes.fromhex(text)
    page = (TOP / "docs/internals/protocol.md").read_text(encoding="utf-8")
    for name, block in re.findall(r"<!-- example (\w+) -->\n```\n(.*?)```", page, re.S):
        yield f"example_{name}", bytes.fromhex("".join(line.split("|")[0] for line in block.splitlines()))


def operation(opcode, flags, key, value):
    return struct.pack(">BBHI", opcode, flags, len(key), len(value)) + key + value


def more():
    """What the documentation has no datagram of."""
    session = struct.pack(">I8s", 1, b"\x5d\x1c\x8f\x0e\x7a\x3b\x29\x46")
    part = operation(14, 0, b"movie", struct.pack(">IIIHH", 9, 3000, 1024, 1024, 0) + b"x" * 1024)
    yield "put_part", b"G\1\3\1" + session + struct.pack(">II", 20, 7) + part
    yield "upload", b"G\1\3\1" + session + struct.pack(">II", 21, 7) + operation(2, 0x08, b"movie", struct.pack(">II", 9, 3000))
    yield "binary_key", b"G\1\3\1" + session + struct.pack(">II", 22, 7) + operation(1, 0, b"\0\xffk", b"")
    yield "binary_key_again", b"G\1\3\1" + session + struct.pack(">II", 22, 7) + operation(1, 0, b"\0\xffk", b"")
    reply = dict(vectors())["hello_reply"]
    yield "no_slots", b"G\2" + reply[2:40] + b"\3" + reply[41:76] + b"\x10" + reply[77:]
    head = b"G\1\3\1" + session + struct.pack(">II", 24, 7)
    yield "series", head + operation(1, 0, b"a", b"") + head + operation(1, 0, b"b", b"")
    yield "get_part", head + operation(13, 0x04, b"movie", struct.pack(">II", 0, 8164))
    yield "meta", head + operation(19, 0x04, b"city", b"Delft" + struct.pack(">IB15xQ", 32, 2, 7))
    yield "date", head + struct.pack(">BBHHHI", 2, 0x42, 4, 0x3bb, 5, 0x2cc3d800) + b"cityDelft"
    yield "sealed_in_segment", b"GA\0\0" + struct.pack(">IHH", 1, 64, 0) + b"G\x81\5" + bytes(61)
    yield "cut_off", b"G\1\3\2" + session + struct.pack(">II", 23, 7) + operation(1, 0, b"key", b"") + b"\1"


def frame(datagram, source, target):
    udp = struct.pack(">HHHH", source[1], target[1], 8 + len(datagram), 0) + datagram
    ip = struct.pack(">BBHHHBBH4s4s", 0x45, 0, 20 + len(udp), 0, 0, 64, 17, 0, socket.inet_aton(source[0]), socket.inet_aton(target[0]))
    return b"\2\0\0\0\0\2\2\0\0\0\0\1\x08\0" + ip + udp


def frames():
    both = dict(vectors())
    for name, datagram in (*both.items(), *more()):
        if name in ("forward", "forward_reply"):  # of the vector, what stands before a client's datagram
            datagram += both["request" if name == "forward" else "reply"]
            yield name, frame(datagram, *((NODE, OTHER) if name == "forward" else (OTHER, NODE)))
        else:
            yield name, frame(datagram, *((NODE, CLIENT) if datagram[2] in ANSWERS else (CLIENT, NODE)))


def main():
    with open(sys.argv[1], "wb") as file:
        file.write(struct.pack("<IHHiIII", 0xa1b2c3d4, 2, 4, 0, 0, 65535, 1))
        for number, (name, data) in enumerate(frames(), 1):
            file.write(struct.pack("<IIII", 1700000000, 250 * number, len(data), len(data)) + data)
            print(number, name)


if __name__ == "__main__":
    main()
