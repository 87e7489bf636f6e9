# SPDX-License-Identifier: BSD-3-Clause
"""Lists the files of the checkout in the current folder, and finds the files that a source includes, sources or imports.

The search reads only text and ignores conditions such as #if, so it may find more files than a compiler reads.
"""
import functools
import glob
import hashlib
import os
import pathlib
import re
import subprocess
from collections.abc import Callable, Iterable

SYSTEM_FOLDERS = ("/usr/local/include", *sorted(glob.glob("/usr/include/*-linux-gnu")), "/usr/include")


def git(*arguments: str) -> list[str]:
    """Returns the lines that git prints."""
    return subprocess.run(["git", "-c", "core.quotePath=off", "-c", "diff.renameLimit=0", *arguments],
                          stdout=subprocess.PIPE, check=True, text=True).stdout.splitlines()


def has_commit(name: str) -> bool:
    return subprocess.run(["git", "cat-file", "-e", f"{name}^{{commit}}"], stderr=subprocess.DEVNULL, check=False).returncode == 0


@functools.cache
def all_files() -> list[str]:
    """Returns the files that git does not ignore, whether they were added or not."""
    names = git("ls-files", "--cached", "--others", "--exclude-standard") if os.path.exists(".git") else glob.glob("**", recursive=True)
    return sorted(set(filter(os.path.isfile, names)))


@functools.cache
def text_of(path: str) -> str:
    return pathlib.Path(path).read_bytes().decode("latin-1")


@functools.cache
def hash_of(path: str) -> str:
    return hashlib.sha256(text_of(path).encode("latin-1")).hexdigest()


def fingerprint(words: Iterable[str], paths: Iterable[str]) -> str:
    """Returns one hash of the words, and of the names and contents of the files."""
    return hashlib.sha256(repr([*words, *((path, hash_of(path)) for path in sorted(paths))]).encode()).hexdigest()


def language(path: str) -> str:
    """Returns 'c', 'shell', 'python', or '' for other files."""
    if path.endswith((".c", ".h")):
        return "c"
    if path.endswith(".py") or re.match(r"#!.*python", text_of(path)):
        return "python"
    return "shell" if path.endswith(".sh") or re.match(r"#!.*sh\b", text_of(path)) else ""


def reachable(starts: Iterable[str], neighbours: Callable[[str], Iterable[str]]) -> set[str]:
    """Returns the starts, their neighbours, the neighbours of those, and so on."""
    found = set(starts)
    waiting = list(found)
    while waiting:
        new = set(neighbours(waiting.pop())) - found
        found |= new
        waiting += new
    return found


def headers_named(names: Iterable[str], folders: tuple[str, ...]) -> list[str]:
    """Returns the matches in all folders, because #include_next reads more than the first."""
    return [path for name in names for folder in folders if os.path.isfile(path := os.path.normpath(os.path.join(folder, name)))]


@functools.cache
def used_by(path: str, folders: tuple[str, ...]) -> list[str]:
    """Returns the files that this one names itself. Headers are searched in the folders, and scripts by their name in the checkout."""
    text, kind = text_of(path), language(path)
    if kind == "shell":
        names = set(re.findall(r"[\w.-]+", " ".join(re.findall(r"(?:(?:^|[;&|{(])\s*\. |\bsource[ =])(.*)", text, re.M))))
        return [other for other in all_files() if os.path.basename(other) in names]
    if kind == "python":
        names = set(re.findall(r"\w+", " ".join(re.findall(r"^\s*(?:from \S+ )?import (?:\([^)]*|.*)", text, re.M))))
        names.add(os.path.basename(os.path.dirname(path)))
        return [other for other in all_files()
                if other.endswith(".py") and os.path.basename(other[:-3].removesuffix("/__init__")) in names]
    named = re.findall(r'^[ \t]*#\s*(?:include(?:_next)?|embed)\s*["<]([^">]+)', text, re.M)
    return headers_named(named, (os.path.dirname(path), *folders))


def inputs_of(paths: Iterable[str], folders: tuple[str, ...] = ()) -> set[str]:
    """Returns the files, and all that they use directly or through others."""
    return reachable(paths, lambda path: used_by(path, folders))


def compiler_inputs(path: str, flags: list[str]) -> set[str]:
    """Returns a C file and the headers that these flags give it, with those of the system."""
    line = " " + " ".join(flags)
    folders = (*re.findall(r" -(?:I|isystem|iquote) ?(\S+)", line), *SYSTEM_FOLDERS)
    return inputs_of([path, *headers_named(re.findall(r" -include (\S+)", line), (".", *folders))], folders)
