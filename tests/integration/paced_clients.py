# SPDX-License-Identifier: BSD-3-Clause
"""Counts the answers that eight paced clients of Redis' TLS port get, and checks what they read.

Usage: paced_clients.py SECRETS ADDRESS...
It prints the number of good answers once a second. At SIGTERM it reads every key once more, and
exits with 1 if a read has ever missed an acknowledged write.
"""
import itertools
import signal
import ssl
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from resp_link import Link

CLIENTS, KEYS, PAUSE_S = 8, 61, 0.02
SIZES = (100, 400, 2000, 4000)


def run_client(number: int, answers: list[int], is_over: threading.Event) -> list[bytes]:
    """Returns the errors that the last reads got before their answers."""
    secrets, addresses = Path(sys.argv[1]), sys.argv[2:]
    link = Link(addresses[number % len(addresses)], ssl.create_default_context(cafile=secrets / "ca.pem"))
    assert link.ask("AUTH", "web", (secrets / "web.secret").read_text().strip()) == b"+OK\r\n"
    possible = {f"session:{number}:{key}": {b"$-1\r\n"} for key in range(KEYS)}
    for count, key in enumerate(itertools.cycle(possible)):
        if is_over.wait(PAUSE_S - time.monotonic() % PAUSE_S):
            break
        if count % 2:
            value = b"%010d" % count * (SIZES[count // 2 % len(SIZES)] // 10)
            reply = link.ask("SET", key, value)
            if reply == b"+OK\r\n":
                possible[key].clear()
            possible[key].add(b"$%d\r\n%s\r\n" % (len(value), value))
        else:
            reply = link.ask("GET", key)
            assert reply.startswith(b"-") or reply in possible[key], f"{key} is wrong"
        answers[number] += not reply.startswith(b"-")
    errors, deadline = [], time.monotonic() + 60
    for key, values in possible.items():
        while (reply := link.ask("GET", key)).startswith(b"-"):
            assert time.monotonic() < deadline, f"{key} cannot be read: {reply!r}"
            errors.append(reply)
        assert reply in values, f"{key} is lost"
    return errors


def main() -> None:
    answers, is_over, printed = [0] * CLIENTS, threading.Event(), 0
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    with ThreadPoolExecutor(CLIENTS) as pool:
        clients = [pool.submit(run_client, number, answers, is_over) for number in range(CLIENTS)]
        while not signal.sigtimedwait([signal.SIGTERM], 1):
            total = sum(answers)
            print(total - printed, flush=True)
            printed = total
        is_over.set()
        errors = [error for client in clients for error in client.result()]
        assert not errors, f"no write is missing, but {len(errors)} of the last reads had to be repeated: {errors[0]!r}"


if __name__ == "__main__":
    main()
