#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Becomes $PROGRAM, after another interface has got the first fanout group that the kernel would choose."""

import os
import socket
import sys

SOL_PACKET, PACKET_FANOUT, ETH_P_ALL = 263, 18, 3

other = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0)
other.bind(("lo", ETH_P_ALL))
other.setsockopt(SOL_PACKET, PACKET_FANOUT, 0)
other.set_inheritable(True)
os.execv(os.environ["PROGRAM"], [os.environ["PROGRAM"], *sys.argv[1:]])
