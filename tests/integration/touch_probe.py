# SPDX-License-Identifier: BSD-3-Clause
"""usage: touch_probe.py SERVER NAMESPACE PID

Reads and touches keys all over the cluster, while the node in NAMESPACE cannot answer this client. That node is killed meanwhile.
"""
import os
import signal
import subprocess
import sys
import threading
import time

import godwit

ITEMS = {f"key{number}": b"%0100d" % number for number in range(100)}
MISDIRECT_REPLIES = "neighbour replace 10.77.0.254 lladdr 02:00:00:00:00:99 dev data"

with godwit.Client([sys.argv[1]], timeout=25) as client:
    client.set_many(ITEMS)
    client.get_many(list(ITEMS))
    subprocess.run(["ip", "-n", sys.argv[2], *MISDIRECT_REPLIES.split()], check=True)
    begun = time.monotonic()
    threading.Timer(1, os.kill, (int(sys.argv[3]), signal.SIGKILL)).start()
    for key, value in ITEMS.items():
        assert client.get_and_touch(key, 100) == value, key
    assert time.monotonic() - begun >= 1, "no request has waited for the failover"
