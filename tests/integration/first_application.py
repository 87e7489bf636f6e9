# SPDX-License-Identifier: BSD-3-Clause
"""Uses redis-py's locks, a limiter and default pipelines on a cluster of `godwitctl init`, and leaves no key behind.

    first_application.py FOLDER HOST
"""
import pathlib
import sys

import redis

FOLDER, HOST = pathlib.Path(sys.argv[1]), sys.argv[2]
LOGIN = {"username": "app", "password": (FOLDER / "app.secret").read_text().strip(), "ssl": True, "ssl_ca_certs": FOLDER / "ca.pem",
         "ssl_check_hostname": True, "socket_timeout": 30}

for client in redis.Redis(HOST, 6380, **LOGIN), redis.RedisCluster(HOST, 7380, **LOGIN):
    with client.lock("report", timeout=600) as lock:
        assert not client.lock("report").acquire(blocking=False)
        assert lock.extend(60)
    assert not client.exists("report")
    for count in 1, 2:
        assert client.pipeline().incr("limit").expire("limit", 600, nx=True).execute() == [count, count == 1]
    assert client.pipeline(transaction=False).set("a", 1).set("b", 2).get("a").get("b").execute() == [True, True, b"1", b"2"]
    assert client.delete("limit", "a", "b") == 3
