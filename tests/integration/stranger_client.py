# SPDX-License-Identifier: BSD-3-Clause
"""The client of test_strangers.sh: stranger_client.py SERVERS [ADMINS FOLDER]. It logs in if it gets the last two arguments.

Each line of the input names a function below, and is answered with "done LINE". Only the client's own cluster has the key "own".
"""
import pathlib
import sys
import time

import godwit

SERVERS = sys.argv[1]
# This is longer than any wait after which a client changes its cluster.
OUTAGE_S = 12


def connect(timeout=1):
    login = None
    if len(sys.argv) > 2:
        files = pathlib.Path(sys.argv[3])
        login = godwit.Login(sys.argv[2], files / "ca.pem", (files / "admin.secret").read_text())
    return godwit.Client(SERVERS, timeout=timeout, connect_timeout=20, login=login)


def read_when_served():
    deadline = time.monotonic() + 60
    while True:
        try:
            return client.get("own")
        except godwit.UnavailableError:
            assert time.monotonic() < deadline, "no cluster serves the client"


def new_clients():
    for _ in range(10):
        with connect(timeout=20) as new:
            assert new.get("own") == b"yes"


def outage():
    deadline, texts = time.monotonic() + OUTAGE_S, []
    while time.monotonic() < deadline:
        try:
            client.set("astray", b"")
            raise AssertionError("a write was acknowledged while the own cluster was down")
        except (godwit.UnavailableError, godwit.OutcomeUnknownError) as error:
            texts.append(str(error))
    assert "belongs to another cluster" in texts[-1], texts


def own_cluster():
    assert read_when_served() == b"yes"


def new_cluster():
    assert read_when_served() is None


client = connect()
for line in sys.stdin:
    try:
        globals()[line.strip()]()
    except Exception:
        sys.excepthook(*sys.exc_info())
    print("done", line.strip(), flush=True)
