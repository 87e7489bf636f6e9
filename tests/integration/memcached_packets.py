# SPDX-License-Identifier: BSD-3-Clause
"""The packets of memcached's binary protocol, for tests that say them byte by byte."""
import struct
import typing

HEADER = struct.Struct(">BBHBBHIIQ")

GET, SET, ADD, REPLACE, DELETE, INCREMENT, DECREMENT, QUIT, FLUSH, GETQ, NOOP, VERSION, GETK, GETKQ, APPEND, PREPEND = range(16)
STAT, SETQ, ADDQ, REPLACEQ, DELETEQ, INCREMENTQ, DECREMENTQ, QUITQ, FLUSHQ, APPENDQ, PREPENDQ = range(0x10, 0x1b)
TOUCH, GAT, GATQ = range(0x1c, 0x1f)
SASL_LIST, SASL_AUTH, SASL_STEP, GATK, GATKQ = range(0x20, 0x25)


class Request(typing.NamedTuple):
    opcode: int
    key: bytes = b""
    extras: bytes = b""
    value: bytes = b""
    cas: int = 0

    def packed(self, opaque: int = 0) -> bytes:
        body = self.extras + self.key + self.value
        return HEADER.pack(0x80, self.opcode, len(self.key), len(self.extras), 0, 0, len(body), opaque, self.cas) + body


class Response(typing.NamedTuple):
    opcode: int
    status: int
    opaque: int
    cas: int
    extras: bytes
    key: bytes
    value: bytes


def read_response(stream: typing.BinaryIO) -> Response | None:
    """None: the server has closed the connection."""
    try:
        header = stream.read(HEADER.size)
    except ConnectionResetError:
        return None
    if not header:
        return None
    magic, opcode, key_size, extras_size, data_type, status, size, opaque, cas = HEADER.unpack(header)
    if (magic, data_type) != (0x81, 0):
        raise ValueError(f"{header!r} is no header of a response")
    body = stream.read(size)
    return Response(opcode, status, opaque, cas, body[:extras_size], body[extras_size:][:key_size], body[extras_size + key_size:])
