# SPDX-License-Identifier: BSD-3-Clause
"""Checks which refused commands remove their key. A cache removes it for a write that replaces any value. A store always keeps it.

    refused_writes.py cache|store ROUNDS WORK HOST...

Each round uses new keys. It stores at one node, is refused at the next, and reads at a third, as the user web over TLS.
"""
import itertools
import os
import pathlib
import ssl
import sys

from resp_link import Command, Link

MODE, ROUNDS, SECRETS = sys.argv[1], int(sys.argv[2]), pathlib.Path(sys.argv[3], "secrets")
OK, MISS = b"+OK\r\n", b"$-1\r\n"
SIZES = (100, 1500, 10000, 100000, 1000000)
TOO_LARGE = bytes(2000000)
# Each script comes with its argument, and with whether it reaches such a write.
SCRIPTS = [
    ("return redis.call('set', KEYS[1], ARGV[1])", TOO_LARGE, False),
    ("return redis.call('set', KEYS[1], cjson.encode(ARGV[1]))", "x", False),
    ("redis.call(ARGV[1], KEYS[1], 'x') while true do end", "set", True),
    ("return redis.call('setrange', KEYS[1], 0, ARGV[1])", "x", False),
    ("return redis.call('exists', KEYS[1]) + #ARGV[1]", TOO_LARGE, False),
    ("return cjson.encode(redis.call('exists', KEYS[1]))", "x", False),
    ("redis.call('exists', KEYS[1]) while true do end", "x", False),
    ("redis.call('set', KEYS[1], 'x') error(ARGV[1])", "its own error", False),
]


def connect(host: str) -> Link:
    link = Link(f"{host}:6380", ssl.create_default_context(cafile=SECRETS / "ca.pem"))
    assert link.ask("AUTH", "web", (SECRETS / "web.secret").read_text().strip()) == OK
    return link


def list_cases(loader: Link, key: str) -> list[tuple[str, list[Command], bool]]:
    cases: list[tuple[str, list[Command], bool]] = [
        ("SET", [["SET", key, TOO_LARGE]], True),
        ("SET NX", [["SET", key, TOO_LARGE, "NX"]], False),
        ("a transaction", [["MULTI"], ["SET", key, "x"], ["SADD", key, "x"], ["EXEC"]], True),
        ("a transaction after a refused WATCH", [["WATCH", key, f"{key}:2"], ["MULTI"], ["SET", key, "x"], ["EXEC"]], False),
        ("a transaction on a key that is not watched", [["WATCH", f"{key}:2"], ["MULTI"], ["SET", key, "x"], ["EXEC"]], False),
    ]
    for source, argument, is_write in SCRIPTS:
        source += f" -- {key}"  # Only the loader's node knows this source at first.
        digest = loader.ask("SCRIPT", "LOAD", source).split()[1]
        call: Command = ["EVALSHA", digest, 1, key, argument]
        cases.append((f"EVALSHA of the unknown {source}", [call], is_write))
        cases.append((f"EVALSHA of {source}", [["SCRIPT", "LOAD", source], call], is_write))
        cases.append((f"EVAL of {source}", [["EVAL", source, 1, key, argument]], is_write))
    return cases


def check_beside_scripts(writer: Link, refused: Link, reader: Link, key: str, value: bytes) -> None:
    """Checks that a transaction runs its other commands beside a script that is refused."""
    other = f"{key}:beside"
    scripts: list[Command] = [
        ["EVAL", "bad(", 1, key],
        ["EVAL", "return redis.call('set', KEYS[1], 'x')", 2, key, f"{key}:2"],
    ]
    for script in scripts:
        assert (reply := writer.ask("SET", key, value)) == OK, reply
        reply = refused.ask_all([["MULTI"], ["SET", other, value], script, ["EXEC"]])[-1]
        assert reply.startswith(b"*2\r\n+OK\r\n-"), (script, reply)
        assert reader.ask("GET", key) == b"$%d\r\n%s\r\n" % (len(value), value), script
        assert (reply := reader.ask("DEL", other)) == b":1\r\n", (script, reply)


def main() -> None:
    links = [connect(host) for host in sys.argv[4:]]
    sizes = itertools.cycle(SIZES)
    wrong = []
    for number in range(ROUNDS):
        writer, refused, reader = (links[(number + place) % len(links)] for place in range(3))
        key = f"session:{os.getpid()}:{number}"
        check_beside_scripts(writer, refused, reader, key, os.urandom(SIZES[number % len(SIZES)]))
        for name, commands, is_write in list_cases(writer, key):
            value = os.urandom(next(sizes))
            assert (reply := writer.ask("SET", key, value)) == OK, reply
            error = refused.ask_all(commands)[-1]
            expected = MISS if is_write and MODE == "cache" else b"$%d\r\n%s\r\n" % (len(value), value)
            found = reader.ask("GET", key)
            if not error.startswith(b"-") or error.startswith(b"-NO") or found != expected:
                wrong.append(f"{name} got {error!r}, and left {found[:12]!r} of {len(value)} bytes")
    assert not wrong, "\n".join(wrong)


if __name__ == "__main__":
    main()
