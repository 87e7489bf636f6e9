# SPDX-License-Identifier: BSD-3-Clause
"""Runs tests/bench/tcp_load, the generator for the TCP ports."""
import contextlib
import json
import pathlib
import subprocess
from collections.abc import Callable, Iterator, Mapping, Sequence

from benchmark.process import Failed, program_of

# This runs one turn, which is "fill" or a number of seconds, and returns its figures.
Turn = Callable[[float | str], dict[str, float]]


def tcp_load(build: pathlib.Path, options: Mapping[str, object]) -> list[str]:
    """Returns the command without its turns. A list repeats its option."""
    argv = [program_of(build, "tcp_load")]
    for name, values in options.items():
        for value in values if isinstance(values, list) else [values]:
            argv += ["--" + name.replace("_", "-"), str(value)]
    return argv


@contextlib.contextmanager
def connected(argv: Sequence[str], last_arguments: Sequence[str] = ("-",)) -> Iterator[Turn]:
    """The clients stay connected between their turns, so no handshake is measured."""
    def turn(what: float | str) -> dict[str, float]:
        assert process.stdin and process.stdout
        process.stdin.write(f"{what}\n".encode())
        if not (line := process.stdout.readline()).startswith(b"{"):
            raise Failed(f"{' '.join(argv)}\n{line.decode(errors='replace')}")
        return dict(json.loads(line))

    with subprocess.Popen([*argv, *last_arguments], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          bufsize=0) as process:
        yield turn
