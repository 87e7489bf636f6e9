# SPDX-License-Identifier: BSD-3-Clause
"""Runs tests of any kind, several at a time, and counts them. Test programs, cases with real nodes, shapes and negative controls use it.

Each case prints a line that begins with 'ok', 'skip' or 'FAIL'. The last line is 'N passed, N failed', after 'N skipped' if any were.
In `make check`, a case that is recorded as passed does not run, and one that fails gets a second try at the end, while nothing else runs.
"""
import concurrent.futures
import contextlib
import os
import re
import signal
import subprocess
import sys
import tempfile
import threading
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from checking.record import open_record

# More failures than this are no accident, and trying them again one by one would take hours.
SECOND_TRIES_MAX = 10
# A sanitizer's report shows a fault even if the next try has none.
has_sanitizer_report = re.compile(r"\w+Sanitizer: |: runtime error: ").search
interrupted = threading.Event()


class Result(NamedTuple):
    name: str
    outcome: str  # 'ok', 'skip' or 'FAIL'
    remark: str  # It follows the name in the case's line.
    output: str = ""  # It stands before that line. A program that passes may name skipped tests here.

    def line(self) -> str:
        return f"{self.outcome:4} {self.name}{self.remark}"

    def count_skipped(self) -> int:
        return len(re.findall("^skip ", self.output, re.M)) if self.outcome == "ok" else int(self.outcome == "skip")


class Job(NamedTuple):
    """A job is some cases that run one after the other. 'run' gets the names of those that are due, and yields one result for each."""
    names: list[str]
    sources: tuple[str, ...]
    run: Callable[[list[str]], Iterator[Result]]


class Process:
    """A command with a time limit. timeout(1) passes signals on to all that it has started, and gives it 20 seconds to clean up."""

    def __init__(self, command: Sequence[str], seconds: int, variables: Mapping[str, str]) -> None:
        self.seconds = seconds
        self.log = tempfile.TemporaryFile()  # A pipe would stay open as long as any process that the command has left behind.
        self.child = subprocess.Popen(["timeout", "-k", "20", str(seconds), *command], env={**os.environ, **variables},
                                      stdin=subprocess.DEVNULL, stdout=self.log, stderr=self.log)
        self.has_ended = threading.Event()
        threading.Thread(target=self.wait).start()

    def wait(self) -> None:
        """Ends the command after an interrupt. A thread of its own does that, because the reader of the output may have failed."""
        while self.child.returncode is None and not interrupted.is_set():
            with contextlib.suppress(subprocess.TimeoutExpired):
                self.child.wait(0.2)
        self.child.terminate()
        self.child.wait()
        self.has_ended.set()

    def lines(self) -> Iterator[str]:
        """Yields the lines of the output as they come, until the command has ended."""
        offset, is_running = 0, True
        with self.log:
            while is_running:
                is_running = not self.has_ended.wait(0.2)
                new = os.pread(self.log.fileno(), max(0, os.fstat(self.log.fileno()).st_size - offset), offset)
                whole = new[:new.rfind(b"\n") + 1] if is_running else new
                offset += len(whole)
                yield from (line.decode(errors="replace") + "\n" for line in whole.splitlines())

    def output(self) -> str:
        return "".join(self.lines())

    @property
    def code(self) -> int:
        return self.child.returncode

    def ending(self) -> str:
        return f"took over {self.seconds} s" if self.code == 124 else f"exit {self.code}"


def setting(name: str, default: int) -> int:
    text = os.environ.get(name) or str(default)
    return int(text) if text.isdecimal() and int(text) > 0 else sys.exit(f"{name} must be a number from 1 on, not '{text}'")


def count_cpus() -> int:
    return len(os.sched_getaffinity(0))


class Runner:
    def __init__(self) -> None:
        self.record = open_record()
        self.lock = threading.Lock()
        self.passed = self.passed_before = self.skipped = 0
        self.failures: list[tuple[Job, Result]] = []
        self.second_tries: list[str] = []

    def outcomes(self, job: Job, name: str) -> list[str]:
        return self.record.outcomes(name, job.sources) if self.record else []

    def note_pass(self, job: Job, name: str, is_second_try: bool = False) -> None:
        self.passed += 1
        if is_second_try or "FAIL" in self.outcomes(job, name):
            self.second_tries.append(name)

    def due_names(self, job: Job) -> list[str]:
        """Returns the cases that must run, and counts the others as passed."""
        due = [name for name in job.names if os.environ.get("FORCE") or self.outcomes(job, name)[-1:] != ["ok"]]
        for name in set(job.names).difference(due):
            self.passed_before += 1
            self.note_pass(job, name)
        return due

    def note(self, job: Job, result: Result, is_second_try: bool) -> None:
        print(result.output + result.line(), flush=True)
        self.skipped += result.count_skipped()
        if result.outcome == "FAIL":
            self.failures.append((job, result))
        elif result.outcome == "ok":
            self.note_pass(job, result.name, is_second_try)
        if self.record and not result.count_skipped():
            self.record.add(result.name, job.sources, result.line())

    def work(self, jobs: Iterator[Job], is_second_try: bool = False) -> None:
        while not interrupted.is_set():
            with self.lock:
                if (job := next(jobs, None)) is None:
                    return
                names = job.names if is_second_try else self.due_names(job)
            for result in job.run(names) if names else ():
                if is_second_try and result.outcome == "skip":
                    result = result._replace(outcome="FAIL")
                with self.lock:
                    if not interrupted.is_set():
                        self.note(job, result, is_second_try)

    def try_again(self) -> None:
        for job, result in list(self.failures):
            if not has_sanitizer_report(result.output) and not interrupted.is_set():
                print(f"trying {result.name} again", flush=True)
                self.failures.remove((job, result))
                self.work(iter([job._replace(names=[result.name])]), is_second_try=True)

    def summarize(self) -> None:
        if interrupted.is_set():
            print("interrupted: some cases have not run")
        if self.passed_before:
            print(f"{self.passed_before} had passed with the same inputs; FORCE=1 repeats them")
        for name in sorted(self.second_tries):
            print(f"passed only at a second try: {name}")
        for _, result in self.failures:
            print(f"failed: {result.name}")
        if self.skipped:
            print(f"{self.skipped} skipped")
        print(f"{self.passed} passed, {len(self.failures)} failed")


def run_jobs(jobs: Iterable[Job], at_once: int, may_be_empty: bool = False) -> int:
    """Runs the jobs in their order, and returns the exit code. An interrupt ends what runs, and waits until it has cleaned up."""
    os.environ.pop("PYTHONPATH", None)  # It only served to find this package.
    signal.pthread_sigmask(signal.SIG_SETMASK, [])  # The tests would inherit the signals that the caller has blocked.
    runner, waiting = Runner(), iter(jobs)
    for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        if signal.getsignal(number) != signal.SIG_IGN:
            signal.signal(number, lambda *_: interrupted.set())
    pool = concurrent.futures.ThreadPoolExecutor(at_once)
    try:
        for worker in concurrent.futures.as_completed([pool.submit(runner.work, waiting) for _ in range(at_once)]):
            worker.result()
        if runner.record and len(runner.failures) <= SECOND_TRIES_MAX:
            runner.try_again()
    except BaseException:
        interrupted.set()
        raise
    runner.summarize()
    return 130 if interrupted.is_set() else int(bool(runner.failures) or not (runner.passed or runner.skipped or may_be_empty))
