# SPDX-License-Identifier: BSD-3-Clause
"""The rounds of redis-py for cluster_drive.py. With an argument, it makes a new client after a RedisClusterException."""
import logging
import os
import sys

from redis.cluster import ClusterNode, RedisCluster
from redis.exceptions import RedisClusterException

logging.disable()
options = {}
if "CA" in os.environ:
    options.update(ssl=True, ssl_ca_certs=os.environ["CA"], username=os.environ["LOGIN"], password=os.environ["SECRET"])
seeds = [seed.split(":") for seed in os.environ["SEEDS"].split(",")]
client = None
for key, value in map(str.split, sys.stdin):
    try:
        client = client or RedisCluster(startup_nodes=[ClusterNode(host, int(port)) for host, port in seeds], **options)
        client.set(key, value)
        client.incr(key)
        print(int(client.get(key) or 0), int(client.eval(os.environ["SCRIPT"], 1, key) or 0), flush=True)
    except Exception as error:
        print("error", repr(error), flush=True)
        if sys.argv[1:] and isinstance(error, RedisClusterException):
            client = None
