# SPDX-License-Identifier: BSD-3-Clause
"""Prints whether each call of Python's libraries on several keys works, raises an error, or is silently lost."""
import uuid

import redis  # type: ignore[import]
from django.conf import settings  # type: ignore[import]
from django.core.cache import caches  # type: ignore[import]

URL = "redis://127.0.0.1:6379"
settings.configure(CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": URL}})
cache, client = caches["default"], redis.Redis.from_url(URL)
cluster = redis.RedisCluster("127.0.0.1", 7379)
ITEMS = {str(uuid.UUID(int=number)): 1 for number in range(1000)}
CALLS = {
    "set_many": lambda: cache.set_many(ITEMS, 600) or cache.get_many(list(ITEMS)) == ITEMS,
    "pipeline_of_sets": lambda: client.pipeline().set("p", 1, ex=600).set("q", 1).execute() == [True, True],
    "pipeline_of_incrs": lambda: client.pipeline().incr("i").incr("j").execute() == [1, 1],
    "pipeline_without_transaction": lambda: client.pipeline(transaction=False).incr("m").incr("n").execute() == [1, 1],
    "rename": lambda: client.set("old", 1) and client.rename("old", "new"),
    "mset_nonatomic": lambda: all(cluster.mset_nonatomic(ITEMS)) and cluster.mget_nonatomic(list(ITEMS)) == [b"1"] * len(ITEMS),
}
for name, call in CALLS.items():
    try:
        print(name, "works" if call() else "silent")
    except redis.ResponseError:
        print(name, "error")
