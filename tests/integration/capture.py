# SPDX-License-Identifier: BSD-3-Clause
"""Listens at ports of the test's own switch to what nodes send each other, and looks for keys and values in it.

capture.py KEY_PREFIX PORT...; prints "listening", and after SIGTERM one JSON object of counts. A value is 32 equal letters in a row."""
import collections
import json
import re
import select
import signal
import struct
import sys

import frame as eth

KINDS = {5: "forward", 6: "forward_reply", 9: "ping", 10: "pong", 12: "copy", 13: "copied"}
VALUE = re.compile(b"|".join(bytes([letter]) * 32 for letter in b"abcdefg"))
HUB, SEALED, UNUSED_PROTOCOL = 254, 0x81, 0x88b5
BUS_PORT = 7800
CLIENT_SEALED, HANDSHAKE_KINDS = 0xc1, (1, 2, 9, 10)
SEGMENT, HEADERS_SIZE = b"\x47\x41", 42


def joined(frame, fragments):
    """Yields the frame, or for a segment one frame for each datagram that it completes. 'fragments' keeps the others."""
    if eth.word(frame, 12) != eth.IPV4 or frame[23] != eth.UDP or frame[42:44] != SEGMENT or eth.word(frame, 36) == BUS_PORT:
        yield frame
        return
    rest = frame[46:34 + eth.word(frame, 38)]
    while len(rest) > 8:
        number, total, offset = struct.unpack_from(">IHH", rest)
        name = frame[26:38], frame[44], number
        fragments[name][offset], rest = rest[8:8 + total - offset], rest[8 + total - offset:]
        if sum(map(len, fragments[name].values())) == total:
            yield frame[:HEADERS_SIZE] + b"".join(piece for _, piece in sorted(fragments.pop(name).items()))


def look_at_client(frame, counts, nonces):
    """Frames from and to the hub. Only handshakes, PINGs and NEED_HELLOs of a sealed client are in clear."""
    if frame[23] != eth.UDP:
        return
    if frame[43] == CLIENT_SEALED:
        counts["client_sealed"] += 1
        # A long write is repeated byte for byte, which does not use its nonce for a second text.
        counts["repeated_nonces"] += nonces.setdefault(frame[26:34] + frame[46:58], frame[-16:]) != frame[-16:]
    else:
        counts["client_clear"] += frame[44] not in HANDSHAKE_KINDS and frame[45] != 0


def search(frame, key_prefix, counts):
    """Each frame is searched as it came, so also a segment whose datagram stays incomplete."""
    if eth.word(frame, 12) != eth.IPV4:
        return
    has_key, has_value = key_prefix in frame, VALUE.search(frame) is not None
    if HUB not in (frame[29], frame[33]):
        counts.update(keys=int(has_key), values=int(has_value))
    elif frame[23] != eth.ICMP:
        counts["client_readable"] += has_key or has_value


def look_at(frame, counts, nonces):
    if eth.word(frame, 12) != eth.IPV4:
        return
    if HUB in (frame[29], frame[33]):
        look_at_client(frame, counts, nonces)
        return
    if frame[23] != eth.UDP or frame[31] != 77 or eth.word(frame, 36) == BUS_PORT:
        counts["bus"] += 1
    elif frame[43] == SEALED:
        counts[KINDS[frame[44]]] += 1
        nonce = frame[26:34] + frame[45:46] + frame[50:58]  # from whom to whom, sealer, counter
        counts["repeated_nonces"] += nonce in nonces
        nonces[nonce] = frame[-16:]
    else:
        counts["clear"] += 1


def main():
    stops = []
    signal.signal(signal.SIGTERM, lambda *_: stops.append(True))
    sockets = [eth.Wire(port).socket for port in sys.argv[2:]]
    counts = collections.Counter(dict.fromkeys(["keys", "values", "bus", "clear", "repeated_nonces", *KINDS.values(),
                                               "client_readable", "client_sealed", "client_clear"], 0))
    nonces, fragments = {}, collections.defaultdict(dict)

    def read(port):
        frame = port.recv(65536)
        search(frame, sys.argv[1].encode(), counts)
        for whole in joined(frame, fragments):
            look_at(whole, counts, nonces)

    print("listening", flush=True)
    while not stops:
        for ready in select.select(sockets, [], [], 0.1)[0]:
            read(ready)
    # Frames that came before the signal may still wait. A socket that is bound to an unused protocol gets no further ones.
    for one in sockets:
        one.bind((one.getsockname()[0], UNUSED_PROTOCOL))
        while select.select([one], [], [], 0)[0]:
            read(one)
    print(json.dumps(counts))


main()
