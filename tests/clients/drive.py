# SPDX-License-Identifier: BSD-3-Clause
"""Lets a client library do round after round of one job, and judges its failures.

    drive.py WORK JOB ERRORS COMMAND...

The command gets the job's name as its last argument. For each line of its input, which is a new prefix for keys, it does a round and
answers "ok", "error TEXT" or "wrong TEXT". No value may be wrong. ERRORS rounds may fail, but only once WORK/killed exists.
This program makes WORK/JOB.ready after the first round, and ends after three good rounds in a row that began when WORK/stop existed.
"""
import pathlib
import subprocess
import sys
import time


def main(folder: str, job: str, errors_max: str, *command: str) -> None:
    work = pathlib.Path(folder)
    rounds, good = 0, 0
    errors: list[str] = []
    with subprocess.Popen([*command, job], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as client:
        assert client.stdin and client.stdout
        while good < 3:
            rounds += 1
            good += (work / "stop").exists()
            print(f"{job.replace('_', '')}{rounds}x", file=client.stdin, flush=True)
            if (answer := client.stdout.readline().strip()) != "ok":
                good = 0
                errors.append(answer)
                if not answer.startswith("error") or not (work / "killed").exists() or len(errors) > int(errors_max):
                    sys.exit(f"round {rounds}: {errors[-3:]}")
            (work / f"{job}.ready").touch()
            time.sleep(0.1)
    print(f"{rounds} rounds, {len(errors)} failed {errors[:1] or ''}")


if __name__ == "__main__":
    main(*sys.argv[1:])
