# SPDX-License-Identifier: BSD-3-Clause
"""usage: touch_probe.py SERVER NAMESPACE PID TTL_S

Reads and touches keys all over the cluster, while the node in NAMESPACE cannot answer this client. That node is killed meanwhile.
"""
import os
import signal
import subprocess
import sys
import threading
import time

import godwit

TTL_S = float(sys.argv[4])
ITEMS = {f"key{number}": b"%0100d" % number for number in range(100)}
MISDIRECT_REPLIES = "neighbour replace 10.77.0.254 lladdr 02:00:00:00:00:99 dev data"

with godwit.Client([sys.argv[1]], timeout=25) as client:
    client.set_many(ITEMS)
    client.get_many(list(ITEMS))
    subprocess.run(["ip", "-n", sys.argv[2], *MISDIRECT_REPLIES.split()], check=True)
    begun = time.monotonic()
    threading.Timer(1, os.kill, (int(sys.argv[3]), signal.SIGKILL)).start()
    unknown = 0
    for key, value in ITEMS.items():
        try:
            assert client.get_and_touch(key, TTL_S) == value, key
        except godwit.OutcomeUnknownError:
            unknown += 1
    # An item that has expired before the failover cannot be read again, but it must not be reported as absent.
    assert unknown == (1 if TTL_S < 1 else 0), unknown
    assert time.monotonic() - begun >= 1, "no request has waited for the failover"
