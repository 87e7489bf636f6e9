# SPDX-License-Identifier: BSD-3-Clause
"""Lets a cluster client do round after round, and counts the failed rounds of each event.

    cluster_drive.py WORK NAME COMMAND...

For each line "KEY NUMBER" of its input, the command stores the number, increments it, and prints what GET and the script SCRIPT
read, or else "error TEXT". Its environment has SEEDS, and for TLS also CA, LOGIN and SECRET.

When WORK/EVENT.over appears, the client gets PATIENCE_S to begin GOOD_ROUNDS in a row. WORK/NAME.EVENT then has the number of rounds
that have failed since the event before, or one of the words "stuck", "hung", "crashed" and "wrong".
"""
import binascii
import itertools
import os
import pathlib
import select
import subprocess
import sys
import time

# So many rounds in a row visit every partition.
GOOD_ROUNDS = 64
PATIENCE_S = 20


def do_round(client, key, number):
    try:
        client.stdin.write(f"{key} {number}\n".encode())
    except BrokenPipeError:
        return "crashed"
    if not select.select([client.stdout], [], [], PATIENCE_S)[0]:
        client.kill()
        return "hung"
    answer = client.stdout.readline().decode().strip()
    if answer == f"{number + 1} {number + 1}":
        return "ok"
    print(time.strftime("%T"), number, answer, flush=True)
    # A client may repeat an increment whose reply was lost.
    if answer.startswith("error") or answer == f"{number + 2} {number + 2}":
        return "error"
    return "wrong" if answer else "crashed"


def go_through_event(work, name, rounds):
    results = []
    while not (events := [path.stem for path in work.glob("*.over") if not (work / f"{name}.{path.stem}").exists()]):
        results.append(next(rounds))
    good, deadline = 0, time.monotonic() + PATIENCE_S
    while good < GOOD_ROUNDS and (good or time.monotonic() < deadline) and "crashed" not in results:
        results.append(next(rounds))
        good = good + 1 if results[-1] == "ok" else 0
    results += ["stuck"] * (good < GOOD_ROUNDS)
    verdict = next((word for word in ("wrong", "hung", "crashed", "stuck") if word in results), str(results.count("error")))
    (work / f"{name}.{events[0]}").write_text(verdict)


def do_rounds(name, command):
    client = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0,
                              env={**os.environ, "SCRIPT": "return redis.call('get', KEYS[1])"})
    keys = (f"app:{number}:{name}" for number in itertools.count())
    for number in itertools.count():
        partition = 27 * number % 64
        yield do_round(client, next(key for key in keys if binascii.crc_hqx(key.encode(), 0) // 256 % 64 == partition), 10 * number)
        time.sleep(0.02)


def main(folder, name, *command):
    rounds = do_rounds(name, command)
    while True:
        go_through_event(pathlib.Path(folder), name, rounds)


if __name__ == "__main__":
    main(*sys.argv[1:])
