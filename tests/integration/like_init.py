# SPDX-License-Identifier: BSD-3-Clause
"""Fails if a node differs from the file of `godwitctl init` in more than addresses, paths, sizes and the kind of its data port.

    like_init.py FILE "OPTION..." GODWITD ARGUMENT...

FILE is the unchanged godwitd.yaml. The options are those that the caller is about, and may differ too.
"""
import os
import re
import subprocess
import sys

# These may have another value, but must not be turned on or off.
PLACES = r"node\.name|data\.address|cluster\.(join|advertise)|.*listen|.*file|storage\.snapshot"
# The file's comment offers memcached's port. The CPUs and the polling of workers belong to the kind of port.
FREE = (r"node\.memory_max|storage\.(memory|partitions|value_size_max)|data\.workers|(tcp|memcached)\.threads|cluster\.expect|"
        r"memcached\.tls_listen|data\.(port\..*|cores|idle)")


def options_of(*command: str) -> dict[str, str]:
    options: dict[str, str] = {}
    path: list[str] = []
    # The variables that the tests set for other nodes would hide the file's values.
    environment = {name: value for name, value in os.environ.items() if not name.startswith("GODWITD_")}
    text = subprocess.check_output([*command, "--print-config"], text=True, timeout=60, env=environment)
    for indent, name, value in re.findall(r"^( *)(\w+): *(.*)", text, re.MULTILINE):
        path[len(indent) // 2:] = [name]
        options[".".join(path)] = value.strip('"')
    return options


def may_differ(name: str, written: str, used: str) -> bool:
    if name == "cluster.handover_ms":  # It grows with the memory.
        return int(used) > int(written)
    return bool(re.fullmatch(FREE, name) or (re.fullmatch(PLACES, name) and not {written, used} & {"off", "none"}))


def main(file: str, subject: str, godwitd: str, *arguments: str) -> None:
    written, used = options_of(godwitd, "--config", file, "--set", "data.address=127.0.0.1"), options_of(godwitd, *arguments)
    if changed := [name for name, value in used.items()
                   if value != written[name] and name not in subject.split() and not may_differ(name, written[name], value)]:
        sys.exit("this is not the set-up of godwitctl init: " + ", ".join(f"{name} is {used[name]}" for name in changed))


if __name__ == "__main__":
    main(*sys.argv[1:])
