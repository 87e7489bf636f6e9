# SPDX-License-Identifier: BSD-3-Clause
"""Remembers which cases of `make check` have passed, and with which inputs.

scripts/run-tests names the record's folder in $CHECK_RECORDS. Each case has a file there, whose name is a hash of the case's inputs.
The file has a line for each try. A skipped case gets no line, so it runs again.
"""
import functools
import os
import pathlib
import re
import subprocess

from checking import selection
from checking.sources import all_files, fingerprint, inputs_of

VERSIONS = ("uname -r; $(scripts/compiler) --version; clang-22 --version; python3 --version; "
            "pkg-config --modversion libdpdk libssl libevent liburcu")
# These variables differ between terminals, or only say which tests run and what they print.
IGNORED_VARIABLES = {"FORCE", "JOBS", "KEEP_LOGS", "MAKEFLAGS", "MAKELEVEL", "OLDPWD", "PATH", "PWD", "SHLVL", "_"}


def make_letters() -> list[str]:
    """Returns the options with which make succeeds although a command has failed or has not run."""
    return re.findall("[inqt]", os.environ.get("MAKEFLAGS", "").split(" ")[0])


def files_key(words: list[str], paths: list[str]) -> str:
    """Returns a hash of the words, of the files with their right to be executed, and of the tools' versions."""
    executable = [path for path in paths if os.access(path, os.X_OK)]
    return fingerprint([*words, *make_letters(), subprocess.getoutput(VERSIONS), *executable], paths)


@functools.cache
def shared_files() -> list[str]:
    """Returns the inputs of every case: the product, the scripts, and the tests' libraries and data."""
    is_own = selection.is_manual, selection.is_suite, selection.is_program, selection.is_control_list
    return [path for path in all_files() if path != selection.SLOW_CASES and not any(test(path) for test in is_own)]


class Record:
    def __init__(self, folder: str, stage_start_s: float) -> None:
        self.folder = pathlib.Path(folder)
        self.folder.mkdir(parents=True, exist_ok=True)
        self.stage_start_s = stage_start_s
        self.key = files_key([f"{name}={value}" for name, value in sorted(os.environ.items())
                              if name not in IGNORED_VARIABLES | {"SELECT"}], shared_files())
        self.pages = [path for path in all_files() if selection.is_manual(path)]
        self.readers = selection.Choice()
        for page in self.pages:
            selection.add_readers(self.readers, page)

    def own_files(self, name: str, sources: tuple[str, ...]) -> set[str]:
        """Returns a case's sources, and the manual if it may read a page. Suites outside tests/integration are not searched for pages."""
        reads_manual = any(source in self.readers.programs or (source, name.rpartition("/")[2]) in self.readers.cases or
                           source.endswith(".sh") and not selection.is_suite(source) for source in sources)
        return inputs_of(filter(os.path.isfile, sources), selection.INCLUDE_FOLDERS).union(self.pages if reads_manual else ())

    def file_of(self, name: str, sources: tuple[str, ...]) -> pathlib.Path:
        return self.folder / fingerprint([self.key, name], self.own_files(name, sources))

    def outcomes(self, name: str, sources: tuple[str, ...]) -> list[str]:
        """Returns 'ok' or 'FAIL' for each try with these inputs, the last try last. Damaged lines count as no try."""
        file = self.file_of(name, sources)
        return re.findall("^(ok|FAIL) ", file.read_text(encoding="utf-8", errors="replace"), re.M) if file.exists() else []

    def add(self, name: str, sources: tuple[str, ...], line: str) -> None:
        """Adds a try, unless an input has changed since the stage began. The programs might then have been built from other sources."""
        inputs = {*shared_files(), *self.own_files(name, sources)}
        if all(os.path.exists(path) and os.path.getctime(path) <= self.stage_start_s for path in inputs):
            with self.file_of(name, sources).open("a", encoding="utf-8") as file:
                print(line, file=file)


def open_record() -> Record | None:
    """Returns the record of this check, if there is one. Its variables are removed, so that a test of these scripts cannot write to it."""
    folder, start = os.environ.pop("CHECK_RECORDS", ""), os.environ.pop("CHECK_STAGE_START", "0")
    return Record(folder, float(start)) if folder else None
