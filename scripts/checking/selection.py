# SPDX-License-Identifier: BSD-3-Clause
"""Chooses the tests for changed files: by headers and symbols, by the file names that tests mention, and by tests/affected.txt."""
import collections
import dataclasses
import functools
import os
import re
import subprocess

from checking.sources import all_files, git, inputs_of, language, reachable, text_of

TABLE = "tests/affected.txt"
SLOW_CASES = "tests/integration/slow_cases"
INCLUDE_FOLDERS = (".", "dataplane/client", "dataplane/client_tls")
EVERYTHING = ("lint", "test", "check-units")
# Each changed C file gets so many test programs under sanitizers. The others that link it run without.
SANITIZED_MAX = 6
CASE = re.compile(r"^(test_\w+)\(\).*?(?=^\w+\(\)|\Z)", re.M | re.S)

is_manual = re.compile(r".*\.md|docs/.*\.(svg|png)").fullmatch
is_suite = re.compile(r"tests/integration/test_\w+\.sh").fullmatch
is_program = re.compile(r"tests/(unit/.*test_\w+\.(c|py)|simulation/test_\w+\.c|fuzz/target_\w+\.c)").fullmatch
is_control_list = re.compile(r"tests/controls/.*\.txt").fullmatch
is_linked = re.compile(r"(storage|dataplane|controlplane|tests/unit|tests/fuzz)/.*\.c").fullmatch


@dataclasses.dataclass
class Choice:
    """Programs and suites are the paths of their sources, and a case is a pair of suite and name."""
    sources: set[str] = dataclasses.field(default_factory=set)  # the changed files, and those that include, source or import them
    controls: set[str] = dataclasses.field(default_factory=set)  # the files whose negative controls run
    programs: set[str] = dataclasses.field(default_factory=set)
    sanitized_programs: set[str] = dataclasses.field(default_factory=set)
    cases: set[tuple[str, str]] = dataclasses.field(default_factory=set)
    sanitized_cases: set[tuple[str, str]] = dataclasses.field(default_factory=set)
    slow_cases: set[tuple[str, str]] = dataclasses.field(default_factory=set)  # They are affected, but run only if they are in 'cases'.
    targets: set[str] = dataclasses.field(default_factory=set)
    later_targets: set[str] = dataclasses.field(default_factory=set)
    unknown: set[str] = dataclasses.field(default_factory=set)


def matches(pattern: str, path: str) -> bool:
    return bool(re.fullmatch(re.escape(pattern).replace(r"\*\*", ".*").replace(r"\*", "[^/]*"), path))


@functools.cache
def rows() -> list[list[str]]:
    return [line.split() for line in text_of(TABLE).splitlines() if line.strip() and not line.startswith("#")]


def row_of(path: str) -> list[str] | None:
    return next((words for pattern, *words in rows() if matches(pattern, path)), None)


@functools.cache
def tests_of(word: str) -> list[str]:
    """Returns the suites or programs that a word of the table names."""
    kind, _, name = word.rpartition(":")
    pattern = {"": f"tests/integration/test_{name}.sh", "sim": f"tests/simulation/test_{name}.c", "unit": f"tests/unit/{name}"}.get(kind)
    return [path for path in all_files() if pattern and (is_suite(path) or is_program(path)) and matches(pattern, path)]


def table_problems() -> list[str]:
    """Only tracked files need a row. Without git, nothing tells them from stray or built files, so only the table's words are checked."""
    has_git = os.path.exists(".git")
    tracked = set(git("ls-files")).intersection(all_files()) if has_git else set()
    words = {word for row in rows() for word in row[1:] if not word.startswith(("make:", "later:", "everything"))}
    named = {path for word in words for path in tests_of(word)}
    return [f"{TABLE}: {problem}" for problem in sorted({
        *(f"add a row for {os.path.dirname(path) or path}" for path in tracked if row_of(path) is None),
        *(f"add {path} to the row of a folder that it tests" for path in tracked if is_suite(path) and path not in named),
        *(f"remove '{word}', which names no test" for word in words if not tests_of(word)),
        *(f"remove the row {row[0]}, which matches no file" for row in rows()
          if has_git and not any(matches(row[0], path) for path in all_files()))})]


def without_comments(text: str) -> str:
    return re.sub(r'^[ \t]*(#|/?\* ).*\n|^"""[\s\S]*?"""', "", text, flags=re.M)


@functools.cache
def code_of(path: str) -> str:
    return without_comments(text_of(path))


def cases_in(code: str) -> dict[str, str]:
    """Returns each case's text, up to the next function."""
    return {found[1]: found[0].split("\nrun_tests")[0].strip() for found in CASE.finditer(code)}


@functools.cache
def slow_marks() -> dict[str, str]:
    """Returns the mark of each slow SUITE/CASE, or '' if it has none."""
    return dict(re.findall(r"^(test_\S+) *(\S*)", text_of(SLOW_CASES), re.M))


def is_slow(case: tuple[str, str]) -> bool:
    return f"{os.path.basename(case[0])[:-3]}/{case[1]}" in slow_marks()


def add_quick_cases(choice: Choice, suite: str) -> set[tuple[str, str]]:
    """Returns the cases that it adds."""
    cases = {(suite, name) for name in cases_in(code_of(suite))}
    quick = {case for case in cases if not is_slow(case)}
    choice.slow_cases |= cases - quick
    choice.cases |= quick
    return quick


def add_row(choice: Choice, path: str) -> None:
    words = row_of(path)
    if words is None:
        choice.unknown.add(path)
    if words is None or "everything" in words:
        choice.targets.update(EVERYTHING)
    for place, word in enumerate(words or []):
        if word.startswith(("make:", "later:")):
            (choice.targets if word.startswith("make:") else choice.later_targets).add(word.partition(":")[2])
        choice.programs.update(filter(is_program, tests_of(word)))
        for suite in filter(is_suite, tests_of(word)):
            quick = add_quick_cases(choice, suite)
            if place == 0 and path.endswith(".c"):
                choice.sanitized_cases |= quick


def mentions(code: str, path: str) -> bool:
    """Tests name a file without its folder, and a program without '.c'. A name without a dot could be any word, so it needs its folder."""
    name = os.path.basename(path) if "." in os.path.basename(path) else "/".join(path.split("/")[-2:])
    name = name.removesuffix(".c")
    return name in code and bool(re.search(rf"(?<![\w-]){re.escape(name)}\b", code))


def add_readers(choice: Choice, path: str) -> None:
    """Adds the tests that mention a file, themselves or through their helpers."""
    tests = [test for test in all_files() if test.startswith(("tests/unit/", "tests/integration/")) and language(test)]
    readers = reachable([path], lambda read: [] if is_suite(read) or is_program(read) else
                        [test for test in tests if mentions(code_of(test), read)])
    choice.programs.update(filter(is_program, readers & set(tests)))
    for suite in filter(is_suite, readers - {path}):
        cases = cases_in(code_of(suite))
        named = {name for name, code in cases.items() if mentions(code, path)}
        if not named or mentions(CASE.sub("", code_of(suite)), path):
            # Any case may read the file. `make check` relies on getting all readers of the manual.
            if not add_quick_cases(choice, suite) and not path.endswith(".sh") or is_manual(path):
                named = set(cases)
        choice.cases.update((suite, name) for name in named)


def add_edited_cases(choice: Choice, suite: str, base: str) -> None:
    """Adds the quick cases, and the slow ones that differ from commit 'base'. If that gives none, it adds all."""
    shown = subprocess.run(["git", "show", f"{base}:{suite}"], capture_output=True, check=False, encoding="latin-1")
    old, new = cases_in(without_comments(shown.stdout)), cases_in(code_of(suite))
    edited = {name for name in new if new[name] != old.get(name)}
    choice.cases.update((suite, name) for name in (edited if add_quick_cases(choice, suite) or edited else new))


def has_deleted_code(changed: set[str]) -> bool:
    """A deleted file has no symbols by which its users could be found."""
    return any(is_linked(path) and not is_program(path) for path in changed.difference(all_files()))


def choose(changed: set[str], base: str) -> Choice:
    """Makes the part of the choice that needs no build. 'changed' may name deleted files."""
    choice = Choice({path for path in all_files() if language(path) and inputs_of([path], INCLUDE_FOLDERS) & changed})
    choice.programs.update(filter(is_program, choice.sources))
    for path in changed | {source for source in choice.sources if not source.endswith(".h")}:
        add_row(choice, path)
        if not is_linked(path) and not path.endswith(".h"):
            add_readers(choice, path)
    for suite in filter(is_suite, changed & choice.sources):
        add_edited_cases(choice, suite, base)
    for suite in set(filter(is_suite, choice.sources)) - {suite for suite, _ in choice.cases}:
        # The suite sources a changed library, and all its cases are slow.
        choice.cases.update((suite, name) for name in list(cases_in(code_of(suite)))[:1])
    choice.sanitized_programs.update(path for path in changed & choice.programs if path.startswith("tests/simulation/"))
    choice.controls = {path for path in choice.sources if path.endswith(".c")} | set(filter(is_control_list, changed))
    if has_deleted_code(changed):
        choice.targets.update(("unit", "fuzz-corpus"))
    return choice


def drop_what_make_test_runs(choice: Choice) -> None:
    """Keeps a choice with the targets of EVERYTHING from running tests twice."""
    choice.programs.clear()
    choice.cases = set(filter(is_slow, choice.cases))
    choice.targets -= {"check-controls", "check-instructions", "examples", "fuzz-corpus", "integration-quick", "simulation", "unit"}


def symbol_users(build: str) -> dict[str, set[str]]:
    """Returns, for each C file, the files whose objects need one of its symbols."""
    objects = {name: path for path in filter(is_linked, all_files()) for folder in ("obj", "client")
               if os.path.exists(name := f"{build}/{folder}/{path[:-2]}.o")}
    defined: dict[str, set[str]] = collections.defaultdict(set)
    needed: dict[str, set[str]] = collections.defaultdict(set)
    for line in subprocess.check_output(["nm", "--extern-only", "--portability", "--print-file-name", *objects], text=True).splitlines():
        name, symbol, kind, *_ = line.split()
        (needed if kind in "Uwv" else defined)[symbol].add(objects[name[:-1]])
    users: dict[str, set[str]] = collections.defaultdict(set)
    for symbol, paths in defined.items():
        for path in paths:
            if not is_program(path):  # A test's stand-in for a function serves only that test.
                users[path] |= needed[symbol]
    return users


def add_linking_programs(choice: Choice, build: str) -> None:
    """Adds the unit tests and fuzz targets that link a changed object. Those with the fewest objects in between get sanitizers."""
    users = symbol_users(build)
    for source in filter(is_linked, choice.sources):
        folder, name = os.path.split(source)
        own_test = f"tests/unit/{folder}/test_{name}"
        nearest_first: list[str] = []
        layer = {source}
        while layer:
            nearest_first += sorted(layer, key=lambda path: (-len(os.path.commonprefix([path, own_test])), path))
            layer = {user for path in layer for user in users[path]}.difference(nearest_first)
        programs = list(filter(is_program, nearest_first))
        choice.programs.update(programs)
        choice.sanitized_programs.update(programs[:SANITIZED_MAX], {own_test}.intersection(programs))
