# SPDX-License-Identifier: BSD-3-Clause
"""usage: failover_probe.py SERVER FAULT [AFTER]

Runs the shell command FAULT, and prints the milliseconds until keys all over the cluster were written again. Then it runs AFTER at once.
"""
import subprocess
import sys
import time

import godwit

ITEMS = {f"key{number}": b"v" * 100 for number in range(300)}
SECONDS_MAX = 20


def write_all(client: godwit.Client) -> None:
    """Without copies, a write to a dead owner fails, and the program has to repeat it."""
    deadline = time.monotonic() + SECONDS_MAX
    while True:
        try:
            client.set_many(ITEMS)
            return
        except godwit.GodwitError:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.02)


def main() -> None:
    with godwit.Client([sys.argv[1]], timeout=SECONDS_MAX) as client:
        write_all(client)
        subprocess.run(sys.argv[2], shell=True, check=True)
        begun = time.monotonic()
        write_all(client)
        print(round(1000 * (time.monotonic() - begun)), flush=True)
        for command in sys.argv[3:]:
            subprocess.run(command, shell=True, check=True)


main()
