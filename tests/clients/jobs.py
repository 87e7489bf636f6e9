# SPDX-License-Identifier: BSD-3-Clause
"""jobs.py SERVERS JOB: Python's libraries, as drive.py runs them. SERVERS is HOST:PORT, or several with commas."""
import functools
import os
import sys
from typing import Any

import bmemcached  # type: ignore[import]
import redis  # type: ignore[import]
from django.conf import settings  # type: ignore[import]
from django.core.cache import caches  # type: ignore[import]

SERVERS, JOB = sys.argv[1:]
URL = f"rediss://{os.environ.get('LOGIN')}:{os.environ.get('SECRET')}@{SERVERS}"
settings.configure(CACHES={
    "django_redis": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": f"{URL}/2"},
    "django_pymemcache": {"BACKEND": "django.core.cache.backends.memcached.PyMemcacheCache", "LOCATION": SERVERS},
    "django_pylibmc": {"BACKEND": "django.core.cache.backends.memcached.PyLibMCCache", "LOCATION": SERVERS},
})


def same(found: object, expected: object) -> None:
    """Some libraries report a broken connection as a miss."""
    if found != expected:
        raise (AssertionError if found else LookupError)(f"{found!r:.80} instead of {expected!r:.80}")


@functools.cache
def client() -> Any:
    if JOB == "redis_py":
        return redis.Redis.from_url(URL)
    return bmemcached.Client(SERVERS) if JOB == "bmemcached" else caches[JOB]


def count(key: str) -> None:
    for number in range(12):
        client().set(f"{key}{number}", number + 1)
        same(client().incr(f"{key}{number}", 2), number + 3)


def django_redis(key: str) -> None:
    cache, items = client(), {key + "a": [1, "b"], key + "b": "x" * 5000}
    count(key)
    cache.set_many(items, 600)
    same(dict(cache.get_many(list(items))), items)
    same([cache.add(key + "a", 1), cache.persist(key + "b"), cache.ttl(key + "b")], [False, True, None])
    same(cache.delete_pattern(key + "*"), 14)


def redis_py(key: str) -> None:
    def double(pipe: Any) -> None:
        value = int(pipe.get(key))
        pipe.multi()
        pipe.set(key, 2 * value)
    with client().lock(key + "lock", timeout=600) as lock:
        same([client().lock(key + "lock").acquire(blocking=False), lock.extend(5), lock.reacquire()], [False, True, True])
        client().set(key, 21)
        client().transaction(double, key)
    same(client().mget(key, key + "lock"), [b"42", None])


for line in sys.stdin:
    try:
        {"django_redis": django_redis, "redis_py": redis_py}.get(JOB, count)(line.strip())
        print("ok", flush=True)
    except Exception as error:
        print("wrong" if isinstance(error, AssertionError) else "error", repr(error), flush=True)
