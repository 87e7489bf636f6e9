#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""A client of the binary protocol, with its default settings, writes and reads while a node of a cache dies. Each value is checked.

    cache_clients.py dalli|sessions|bmemcached HOST:PORT COPIES FOLDER

It makes FOLDER/NAME.ready when its keys are stored. The test makes FOLDER/killed before the kill, and FOLDER/recovered after the takeover.
Errors and time-outs are counted and printed. Exits 0 when no value was wrong, and keys were missing only with one copy, after the kill.

A client is asked `set KEY VALUE` or `get KEY...`. It answers `ok`, with a value or `-` for each key of a get, or `error TEXT`.
"""
import collections
import functools
import itertools
import pathlib
import signal
import subprocess
import sys
import time
from collections.abc import Callable

import bmemcached

HERE = pathlib.Path(__file__).parent
PROGRAMS = {"dalli": ["ruby", str(HERE / "cache_client.rb")], "sessions": ["php", str(HERE / "cache_client.php")]}
TIMEOUT_S = {"dalli": 1, "sessions": 5, "bmemcached": 3}  # their defaults
KEYS = 60  # of each kind: so many that each node has some
KEYS_OF_A_GET = 6
RUN_S_MAX = 180


def ask_program(program: "subprocess.Popen[str]", words: list[str]) -> str:
    assert program.stdin and program.stdout
    print(*words, file=program.stdin, flush=True)
    return program.stdout.readline().strip() or sys.exit("the client has ended")


def ask_bmemcached(client: bmemcached.Client, words: list[str]) -> str:
    command, *keys = words
    try:
        if command == "set":
            return "ok" if client.set(*keys) else "error not stored"
        found = client.get_multi(keys) if len(keys) > 1 else {keys[0]: client.get(keys[0])}
    except (bmemcached.exceptions.MemcachedException, OSError) as error:
        return f"error {type(error).__name__}: {error}"
    return "ok " + " ".join(found.get(key) or "-" for key in keys)


class Checker:
    def __init__(self, ask: Callable[[list[str]], str], timeout_s: float, may_miss: Callable[[], bool]) -> None:
        self.ask, self.timeout_s, self.may_miss = ask, timeout_s, may_miss
        self.stored: dict[str, str] = {}
        self.in_doubt: dict[str, set[str]] = collections.defaultdict(set)  # writes that may be carried out at any later time
        self.errors: collections.Counter[str] = collections.Counter()
        self.requests = self.misses = 0
        self.slowest_s = 0.0
        self.is_troubled = False  # after a time-out, clients report misses without asking until they have connected again

    def request(self, *words: str) -> tuple[list[str] | None, bool]:
        """The values, or None after an error; and whether it took less than the client's time-out."""
        begin = time.monotonic()
        verdict, _, rest = self.ask(list(words)).partition(" ")
        seconds = time.monotonic() - begin
        self.requests += 1
        self.slowest_s = max(self.slowest_s, seconds)
        is_in_time = seconds < 0.9 * self.timeout_s
        self.is_troubled |= not is_in_time
        if verdict == "ok":
            return rest.split(), is_in_time
        self.errors[f"{words[0]}: {rest[:100]}"] += 1
        time.sleep(0.05)  # a client that refuses at once would take a whole CPU
        return None, is_in_time

    def set(self, key: str) -> bool:
        value = f"{key}={self.requests}"
        answer, is_in_time = self.request("set", key, value)
        if answer is None or not is_in_time:  # Dalli repeats a request on a new connection
            self.in_doubt[key].add(value)
        if answer is not None:
            self.stored[key] = value
            self.is_troubled = not is_in_time
        return answer is not None

    def get(self, keys: list[str]) -> int | None:
        """How many are missing; None when the client cannot tell."""
        values, _ = self.request("get", *keys)
        if values is None:
            return None
        missing = []
        for key, value in zip(keys, values, strict=True):
            if value == "-":
                missing.append(key)
            elif value != self.stored[key] and value not in self.in_doubt[key]:
                sys.exit(f"a wrong value: {value} instead of {self.stored[key]}")
        if missing and self.is_troubled:
            self.errors["get: no value after a time-out"] += 1
            return None
        if missing and not self.may_miss():
            sys.exit(f"missing: {missing}")
        self.misses += len(missing)
        return len(missing)

    def store(self, key: str) -> None:
        while not self.set(key):
            pass


def check_recovery(checker: Checker, name: str, kept: list[str], copies: int) -> int:
    """New keys are stored and come back. Returns how many of the old ones are gone."""
    gone: list[int | None] = [None]
    while gone.count(None) * 10 > len(gone):  # a few sessions may stay locked; Dalli leaves a server alone for 30 s after two time-outs
        checker.store(f"{name}-new-{checker.requests}")
        gone = [checker.get([key]) for key in kept]
    if copies == 1 and not (0 in gone and 1 in gone):
        sys.exit(f"some keys should be gone and some be there: {gone}")
    checker.may_miss = lambda: False
    done = 0
    while done < KEYS:
        key = f"{name}-new-{checker.requests}"
        done += checker.set(key) and checker.get([key]) == 0
    return gone.count(1)


def main() -> None:
    name, address, copies, folder = sys.argv[1], sys.argv[2], int(sys.argv[3]), pathlib.Path(sys.argv[4])
    signal.alarm(RUN_S_MAX)
    if name in PROGRAMS:
        program = subprocess.Popen([*PROGRAMS[name], address], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        ask = functools.partial(ask_program, program)
    else:
        ask = functools.partial(ask_bmemcached, bmemcached.Client([address]))
    ask(["get", f"{name}-first"])  # the start of an interpreter is no part of a request's time
    checker = Checker(ask, TIMEOUT_S[name], lambda: copies == 1 and (folder / "killed").exists())
    kept, changed = ([f"{name}-{kind}-{i}" for i in range(KEYS)] for kind in ("kept", "changed"))
    for key in kept + changed:
        checker.store(key)
    (folder / f"{name}.ready").touch()
    for at in itertools.cycle(range(KEYS)):
        if (folder / "recovered").exists():
            break
        checker.get([changed[at]])
        checker.set(changed[at])
        checker.get([*kept[at:at + KEYS_OF_A_GET - 1], changed[at]])
        time.sleep(0.005)  # leaves CPU time to the nodes
    gone = check_recovery(checker, name, kept, copies)
    print(f"{checker.requests} requests, the slowest {checker.slowest_s:.1f} s, {checker.misses} misses, {gone} of {KEYS} old keys gone, "
          f"{checker.errors.total()} errors {dict(checker.errors)}")


if __name__ == "__main__":
    main()
