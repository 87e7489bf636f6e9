# SPDX-License-Identifier: BSD-3-Clause
"""Each function here asks one part of Godwit what it offers, and yields the answer as facts of one line each."""

import http.client
import importlib
import inspect
import json
import pathlib
import re
import socket
import struct
import subprocess
import sys
import typing
from collections.abc import Iterable, Iterator

import yaml

HOST = "127.0.0.1"
TIMEOUT_S = 20
FLAG = r"(?<![\w-])--?[A-Za-z][\w-]*"
JSON_TYPES = {dict: "object", list: "array", str: "string", bool: "boolean", int: "integer", float: "real"}


def output_of(*argv: str | pathlib.Path) -> str:
    return subprocess.run(argv, capture_output=True, text=True, check=False).stdout


def found_in(folder: pathlib.Path, pattern: str) -> set[str]:
    """Returns all matches in the C files below the folder."""
    return {match for file in folder.rglob("*.[ch]") for match in re.findall(pattern, file.read_text())}


# ---- programs and files ----

def options(godwitd: pathlib.Path) -> Iterator[str]:
    for key, default in re.findall(r"^\| `(\S+)` \| .*? \| (.*?) \|", output_of(godwitd, "--help-config"), re.M):
        yield f"{key} = {default.strip('`')}".rstrip()


def usage(program: pathlib.Path) -> Iterator[str]:
    """Yields the flags, variables and exit codes that the program's help defines."""
    text = output_of(program, "--help")
    for flags in re.findall(rf"(?:^ {{2,6}}|; also )({FLAG}(?:, {FLAG})?)", text, re.M):
        yield from flags.split(", ")
    yield from re.findall(r"GODWITD?_\w+", text)
    yield from (f"exit code {code}" for code in re.findall(r"^  (\d)  ", text, re.M))


def commands(program: pathlib.Path) -> Iterator[str]:
    for name, arguments in re.findall(r"^  ([a-z][a-z-]*(?: [a-z][a-z-]*)?)(.*?)(?:  |$)", output_of(program, "--help"), re.M):
        yield name
        yield from (f"{name} {flag}" for flag in re.findall(FLAG, arguments))
        if "OPTION" in arguments:  # only the command's own help names these
            yield from (f"{name} {flag}" for flag in re.findall(FLAG, output_of(program, *name.split(), "--help")))


def problems(tree: pathlib.Path) -> set[str]:
    """No cluster has all problems of `cluster check` at once, so their names are read from the calls that report them."""
    return found_in(tree / "controlplane", r'(?:cluster_check_(?:found|notice)\(\s*&?\w+|add\(findings|advise\(\w+, node),\s*"(\w+)"')


def chart_values(tree: pathlib.Path) -> Iterator[str]:
    def leaves(path: str, value: object) -> Iterator[str]:
        if isinstance(value, dict) and value:
            for key, inner in value.items():
                yield from leaves(f"{path}.{key}", inner)
        else:
            yield f"{path} = {json.dumps(value)}"

    return leaves("", yaml.safe_load((tree / "scripts/container/chart/values.yaml").read_text()))


def parameters(name: str, function: typing.Callable[..., object]) -> Iterator[str]:
    for position, parameter in enumerate(inspect.signature(function).parameters.values()):
        if parameter.name not in ("self", "_cls"):
            place = "keyword" if parameter.kind >= parameter.KEYWORD_ONLY else f"argument {position}"
            yield f"{name} {place} {parameter.replace(annotation=parameter.empty)}"


def python_names(tree: pathlib.Path) -> Iterator[str]:
    sys.path.insert(0, str(tree / "dataplane/client/python"))
    package = importlib.import_module("godwit")
    for name in package.__all__:
        yield name
        if not inspect.isclass(public := getattr(package, name)):
            continue
        if issubclass(public, Exception):
            yield from (f"{name} is a {base.__name__}" for base in public.__mro__[1:-2])
        own = {member for base in public.__mro__ if base.__module__.startswith("godwit") for member in vars(base)}
        for member in filter(re.compile(r"[^_]|__(init|new|a?enter|a?exit|contains|...item)__").match, own):
            yield f"{name}.{member}"
            if inspect.isfunction(value := getattr(public, member)) or inspect.ismethod(value):
                yield from parameters(f"{name}.{member}", value)


# ---- a running node ----

def fetch(path: str, method: str = "GET") -> str:
    connection = http.client.HTTPConnection(HOST, 7780, timeout=TIMEOUT_S)
    try:
        connection.request(method, path)
        return connection.getresponse().read().decode()
    finally:
        connection.close()


def fields(value: object, path: str = "") -> Iterator[str]:
    """Yields each path without a type, and also with its type unless the value is null."""
    if path:
        yield path
        if value is not None:
            yield f"{path} {JSON_TYPES[type(value)]}"
    if isinstance(value, dict):
        for key, inner in value.items():
            yield from fields(inner, f"{path}.{key}")
    elif isinstance(value, list):
        for inner in value:
            yield from fields(inner, f"{path}[]")


def routes(paths: Iterable[str]) -> Iterator[str]:
    """No route takes PATCH, so the node executes nothing, and answers with the methods that the path takes."""
    for path in paths:
        for methods in re.findall(r"this path takes ([A-Z, ]+)", fetch(path, "PATCH")):
            for method in methods.split(", "):
                if method != "DELETE" or path.endswith("*"):  # other paths take DELETE only because a pattern matches them
                    yield f"{path} {method}"


def counters() -> Iterator[str]:
    return (counter["name"] for counter in json.loads(fetch("/v1/counters"))["counters"])


def metrics() -> Iterator[str]:
    page = fetch("/metrics")
    yield from re.findall(r"^# TYPE (.*)", page, re.M)
    for name, labels in re.findall(r"^(\w+)\{(.*)\}", page, re.M):
        yield from (f"{name} label {label}" for label in re.findall(r'(\w+)="', labels))


def columns(godwitctl: pathlib.Path, command: str) -> Iterator[str]:
    """A heading is one fact, so that a column that moves shows too. With --wide, only the order of the columns counts."""
    for heading in re.findall(r"^ *[A-Z][A-Z0-9/.-]+(?:  +[A-Z][A-Z0-9/.-]+)+ *$", output_of(godwitctl, *command.split()), re.M):
        if "--wide" in command:
            yield from (f"{number:02} {name}" for number, name in enumerate(heading.split(), 1))
        else:
            yield " ".join(heading.split())


def exchange(port: int, request: bytes) -> bytes:
    with socket.create_connection((HOST, port), TIMEOUT_S) as connection:
        connection.sendall(request)
        connection.shutdown(socket.SHUT_WR)
        return connection.makefile("rb").read()


def redis_commands(names: Iterable[str]) -> Iterator[str]:
    return (name for name in names if re.match(rb"(?!-ERR unknown command).", exchange(6379, f"{name} x\r\n".encode())))


def memcached_commands(names: Iterable[str]) -> Iterator[str]:
    """A command with the wrong arguments gets the same answer as an unknown one, so each is tried with several."""
    tries = [" x" * count for count in range(6)] + [" get cluster", " metadump all"]
    return (name for name in names if any(exchange(11211, f"{name}{words}\r\n".encode()) != b"ERROR\r\n" for words in tries))


def memcached_opcodes() -> Iterator[str]:
    """The requests have one byte of extras, which no command takes, so none is executed. Status 0x81 means an unknown command."""
    for opcode in range(64):
        if exchange(11211, struct.pack(">BBHB3xI13x", 0x80, opcode, 0, 1, 1))[6:8] not in (b"", b"\x00\x81"):
            yield f"{opcode:#04x}"


def statistics(port: int, command: str) -> list[str]:
    """It leaves out Redis' line db0, which is there only while the node has items."""
    return re.findall(r"^(?:STAT )?(?!db0)([a-z]\w+)[: ]", exchange(port, f"{command}\r\n".encode()).decode(), re.M)
