# SPDX-License-Identifier: BSD-3-Clause
"""Fails unless a network carries full datagrams in order and without loss. It prints the shortest time that one took, in microseconds.

Usage: numbered_datagrams.py receive|send ADDRESS. Start the receiver first, on the same machine; it prints "ready"."""
import os
import socket
import struct
import sys
import time

BURSTS, BURST_SIZE = 200, 100  # a burst fits into the receiver's buffer, and the next one waits for its answer
DATAGRAM = struct.Struct("QQ1456x")

os.sched_setaffinity(0, {min(os.sched_getaffinity(0))})  # each CPU has its own queue in the kernel
link = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
link.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 20)
link.settimeout(60)
address = (sys.argv[2], 9000)
if sys.argv[1] == "send":
    for number in range(1, BURSTS * BURST_SIZE + 1):
        link.sendto(DATAGRAM.pack(number, time.monotonic_ns()), address)
        if number % BURST_SIZE == 0:
            link.recv(1)
else:
    link.bind(address)
    print("ready", flush=True)
    times = []
    for expected in range(1, BURSTS * BURST_SIZE + 1):
        datagram, sender = link.recvfrom(DATAGRAM.size)
        number, sent = DATAGRAM.unpack(datagram)
        times.append(time.monotonic_ns() - sent)
        assert number == expected, f"datagram {number} came in the place of {expected}"
        if number % BURST_SIZE == 0:
            link.sendto(b".", sender)
    print(min(times) // 1000)
