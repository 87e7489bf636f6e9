#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Runs the commands of a page of the manual in one shell, on a terminal, and compares what they print with the page.

A command is an indented line that begins with `$ `. It must succeed. If indented lines follow it, it must print their words; blanks
and line breaks do not count, and `...` stands for any words. The rows of a table of nodes may come in any order. A word before the `$`
names a machine, which matters only with --machines.

Comments directly before a block, which a reader does not see, say more:

    <!-- varies: 4ms AGE -->    These words of the output may be any word. In a table of nodes, a column's head stands for the column.
    <!-- wait: nodes -->        Commands with this text are repeated until they succeed and print what the page shows.
    <!-- fails: check -->       Commands with this text must fail instead.
    <!-- program NAME -->       The fenced code that follows is saved as the file NAME in the current folder.
"""
import argparse
import dataclasses
import fcntl
import itertools
import os
import pathlib
import re
import select
import shlex
import struct
import subprocess
import sys
import tempfile
import termios
import time

COLUMNS = 120
BLOCK = re.compile(r"((?:^<!-- .* -->\n)*)\n?(^    [a-z]*\$ .*\n(?:\n?    .*\n)*)", re.M)
PROGRAM = re.compile(r"^<!-- program (\S+) -->\n```\w*\n(.*?)^```$", re.M | re.S)


@dataclasses.dataclass
class Command:
    machine: str
    text: str
    shown: list[str]
    marks: list[tuple[str, str]]

    def is_marked(self, kind: str) -> bool:
        return any(name == kind and text in self.text for name, text in self.marks)

    def pattern(self) -> str:
        """A regular expression for words_of(the output)."""
        varying = {word for name, text in self.marks if name == "varies" for word in text.split()}
        start = ""
        rows: list[str] = []
        columns: set[int] = set()
        is_in_table = False
        for words in filter(None, map(str.split, self.shown)):
            line = "".join(r"(?:\S+ )*" if word == "..." else r"\S+ " if word in varying or column in columns
                           else re.escape(word + " ") for column, word in enumerate(words))
            if is_in_table:
                rows.append(line)
            elif words[0] == "NODE":
                is_in_table = True
                columns = {column for column, word in enumerate(words) if word in varying}
                start += re.escape(" ".join(words) + " ")
            else:
                start += line
        return start + ("(?:" + "|".join(map("".join, itertools.permutations(rows))) + ")" if rows else "")


def as_seen(output: str) -> str:
    """Without colours, and without what a line of progress has overwritten."""
    lines = re.sub(r"\x1b\[[0-9;?]*[A-Za-z]", "", output).split("\n")
    return "\n".join(line.rstrip("\r").rpartition("\r")[2] for line in lines)


def words_of(output: str) -> str:
    return "".join(word + " " for word in as_seen(output).split())


def blocks_of(text: str) -> list[list[Command]]:
    blocks = []
    for comments, lines in BLOCK.findall(text):
        marks = re.findall(r"<!-- (\w+): (.*) -->", comments)
        if unknown := {name for name, _ in marks} - {"varies", "wait", "fails"}:
            sys.exit(f"unknown marks: {' '.join(unknown)}")
        parts = re.split(r"^    ([a-z]*)\$ (.*)\n", lines, flags=re.M)
        blocks.append([Command(parts[at], parts[at + 1], parts[at + 2].split("\n"), marks) for at in range(1, len(parts), 3)])
    return blocks


class Shell:
    def __init__(self) -> None:
        self.process = subprocess.Popen(["bash", "-u"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        self.terminal, self.its_end = os.openpty()
        fcntl.ioctl(self.terminal, termios.TIOCSWINSZ, struct.pack("4H", 50, COLUMNS, 0, 0))
        self.background = tempfile.NamedTemporaryFile("r", errors="replace")

    def run(self, command: str, deadline: float) -> tuple[int, str]:
        """Returns the exit code and the output. What a command in the background prints goes to a file."""
        assert self.process.stdin and self.process.stdout
        target = self.background.name if command.endswith("&") else os.ttyname(self.its_end)
        self.process.stdin.write(f"{{ {command}\n}} </dev/null >>{target} 2>&1; echo $?\n".encode())
        output = b""
        while ready := select.select([self.terminal, self.process.stdout], [], [], max(0, deadline - time.monotonic()))[0]:
            if self.terminal not in ready:
                while select.select([self.terminal], [], [], 0)[0]:
                    output += os.read(self.terminal, 65536)
                return int(self.process.stdout.readline() or 255), output.decode(errors="replace")
            output += os.read(self.terminal, 65536)
        sys.exit(f"$ {command}\n{output.decode(errors='replace')}FAULT: it does not end\n{self.background.read()}")


def fault_of(command: Command, code: int, output: str) -> str:
    if (code != 0) != command.is_marked("fails"):
        return f"its exit code is {code}"
    if command.pattern() and not re.fullmatch(command.pattern(), words_of(output)):
        return "the page shows:\n" + "\n".join(command.shown)
    return ""


def run_page(text: str, wait_s: float, machines: str | None) -> int:
    commands = [command for block in blocks_of(text) for command in block]
    if not commands and not PROGRAM.search(text):
        sys.exit("the page has no commands and no program")
    for name, code in PROGRAM.findall(text):
        pathlib.Path(name).write_text(code, encoding="utf-8")
    shell = Shell()
    for command in commands:
        deadline = time.monotonic() + wait_s
        line = shlex.join([machines, command.machine, command.text]) if machines else command.text
        while True:
            status, output = shell.run(line, time.monotonic() + wait_s + 60)
            fault = fault_of(command, status, output)
            if not fault or not command.is_marked("wait") or time.monotonic() > deadline:
                break
            time.sleep(0.2)
        print(f"{command.machine}$ {command.text}\n{as_seen(output)}".rstrip("\n"), flush=True)
        if fault:
            print(f"FAULT: {fault}\n{shell.background.read()}")
            return 1
    return 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("page", type=pathlib.Path)
    parser.add_argument("--only", default="", metavar="REGEX", help="take only the sections whose heading (##) begins so")
    parser.add_argument("--skip", default="$.", metavar="REGEX", help="leave out those whose heading begins so")
    parser.add_argument("--wait", type=float, default=60, metavar="SECONDS", help="how long a command is repeated")
    parser.add_argument("--machines", metavar="PROGRAM", help="run each command as PROGRAM MACHINE COMMAND")
    options = parser.parse_args()
    sections = re.split(r"^## ", options.page.read_text(encoding="utf-8"), flags=re.M)
    text = "## ".join(part for part in sections if re.match(options.only, part) and not re.match(options.skip, part))
    return run_page(text, options.wait, options.machines)


if __name__ == "__main__":
    sys.exit(main())
