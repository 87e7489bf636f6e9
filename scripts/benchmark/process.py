# SPDX-License-Identifier: BSD-3-Clause
"""Processes that serve or ask, and what they take from their CPU."""
import contextlib
import json
import os
import pathlib
import signal
import statistics
import subprocess
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from types import TracebackType
from typing import Any

CPU_SAMPLE_S = 0.1


class Failed(Exception):
    """Something could not be measured; its text says what and why."""


def wait_until(what: str, is_so: Callable[[], bool], seconds: float = 60, poll_s: float = 0.02) -> None:
    deadline = time.monotonic() + seconds
    while not is_so():
        if time.monotonic() > deadline:
            raise Failed(f"waited {seconds:.0f} s in vain for {what}")
        time.sleep(poll_s)


class Server:
    """A process that serves until the block ends."""

    def __init__(self, log: pathlib.Path, argv: Sequence[str], ready: Callable[[str], bool],
                 stop_signal: signal.Signals = signal.SIGTERM) -> None:
        self.log, self.argv, self.ready, self.stop_signal = log, list(argv), ready, stop_signal
        self.process: subprocess.Popen[bytes]

    def start(self) -> None:
        """Starts the process, or starts it again after its end, and does not wait for it. The caller sees to __exit__()."""
        with self.log.open("ab") as log:
            # An open pipe as standard input: testpmd ends when it reads the end of it.
            self.process = subprocess.Popen(self.argv, stdin=subprocess.PIPE, stdout=log, stderr=log)

    def has_ended(self) -> bool:
        return self.process.poll() is not None

    def __enter__(self) -> "Server":
        self.log.write_bytes(b"")
        self.start()
        deadline = time.monotonic() + 60
        try:
            while not self.ready(text := self.log.read_text(errors="replace")):
                if self.has_ended() or time.monotonic() > deadline:
                    raise Failed(f"{self.argv[0]} does not start:\n{text}")
                time.sleep(0.05)
        except BaseException:
            self.process.kill()
            self.process.wait()
            raise
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        self.process.send_signal(self.stop_signal)
        self.process.send_signal(signal.SIGCONT)
        try:
            self.process.wait(20)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()

    @contextlib.contextmanager
    def paused(self) -> Iterator[None]:
        """Leaves its CPU to others until the block ends."""
        self.process.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.process.send_signal(signal.SIGCONT)

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        """Within paused()."""
        self.process.send_signal(signal.SIGCONT)
        try:
            yield
        finally:
            self.process.send_signal(signal.SIGSTOP)

    def resident_bytes(self) -> int:
        """Resident memory, huge pages included."""
        total = 0
        for line in pathlib.Path(f"/proc/{self.process.pid}/smaps_rollup").read_text().splitlines():
            if line.startswith(("Rss:", "Private_Hugetlb:", "Shared_Hugetlb:")):
                total += int(line.split()[1]) * 1024
        return total

    def settled_resident_bytes(self, poll_s: float = 0.5) -> int:
        """Once it stands still: the index grows, and gives old tables back, also after the last request."""
        history = [self.resident_bytes()]
        while len(history) < 60 and (len(history) < 6 or history[-1] != history[-6]):
            time.sleep(poll_s)
            history.append(self.resident_bytes())
        return history[-1]


def cpu_ns(pid: int) -> int:
    """Time that all threads of a process have had a CPU."""
    total = 0
    for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(OSError):  # the thread has ended
            total += int((task / "schedstat").read_text().split()[0])
    return total


class CpuUse:
    """How much of a CPU a server uses while the block runs: 'share' is the median of short intervals, so that the time before and after the
    load does not count."""

    def __init__(self, server: Server) -> None:
        self.pid = server.process.pid
        self.share = 0.0
        self.shares: list[float] = []
        self.is_over = threading.Event()
        self.thread = threading.Thread(target=self.watch)

    def watch(self) -> None:
        before, at = cpu_ns(self.pid), time.monotonic_ns()
        while not self.is_over.wait(CPU_SAMPLE_S):
            used, now = cpu_ns(self.pid), time.monotonic_ns()
            self.shares.append((used - before) / (now - at))
            before, at = used, now

    def __enter__(self) -> "CpuUse":
        self.thread.start()
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        self.is_over.set()
        self.thread.join()
        if self.shares:
            self.share = statistics.median(self.shares)


def output_of(argv: Sequence[str], environment: dict[str, str] | None = None) -> str:
    """What a command prints; Failed with its errors when it fails."""
    done = subprocess.run(argv, env={**os.environ, **(environment or {})}, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                          timeout=900, check=False)
    if done.returncode != 0:
        raise Failed(f"{' '.join(argv)}\n{done.stdout}{done.stderr}")
    return done.stdout


def program_of(build: pathlib.Path, name: str) -> str:
    """One of tests/bench."""
    path = build / "tests/bench" / name
    if not path.exists():
        raise Failed(f"there is no {path}: run `make {path}`")
    return str(path)


def generator_result(argv: Sequence[str], path: pathlib.Path) -> dict[str, Any]:
    """Runs godwit-bench; its JSON, of a run whose result is valid or not."""
    done = subprocess.run([*argv, "--quiet", "--json", str(path)], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=900, check=False)
    if done.returncode not in (0, 3):
        raise Failed(f"{' '.join(argv)}\n{done.stdout}")
    result: dict[str, Any] = json.loads(path.read_text())
    return result
