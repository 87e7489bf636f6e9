#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Runs a command with the user, capabilities and system calls that a unit and its drop-ins allow. nobody stands for the user godwit.

    as_service.py UNIT [DROP-IN...] -- COMMAND...
"""
import ctypes
import errno
import os
import subprocess
import sys

SECCOMP_ERRNO, SECCOMP_ALLOW = 0x00050000, 0x7FFF0000


def read_settings(paths):
    """Returns the words of each setting, in the order of the files."""
    settings = {}
    for path in paths:
        with open(path, encoding="utf-8") as file:
            for line in file:
                name, _, words = line.partition("=")
                settings.setdefault(name, []).extend(words.split())
    return settings


def expand(names):
    """Replaces systemd's groups of system calls by their members."""
    groups = {}
    for paragraph in subprocess.check_output(["systemd-analyze", "syscall-filter"], text=True).split("\n\n"):
        group, *lines = paragraph.strip().splitlines() or [""]
        groups[group] = [line.strip() for line in lines if "#" not in line]
    calls, left = set(), list(names)
    while left:
        name = left.pop()
        calls.add(name)
        left += groups.get(name, [])
    return calls


def allow_only(calls):
    library = ctypes.CDLL("libseccomp.so.2")
    library.seccomp_init.restype = ctypes.c_void_p
    rules = ctypes.c_void_p(library.seccomp_init(SECCOMP_ERRNO | errno.EPERM))
    for call in calls:
        library.seccomp_rule_add(rules, SECCOMP_ALLOW, library.seccomp_syscall_resolve_name(call.encode()), 0)
    assert library.seccomp_load(rules) == 0


def main(paths, command):
    settings = read_settings(paths)

    def capabilities(setting):
        return ",".join(["-all", *("+" + name.removeprefix("CAP_").lower() for name in settings.get(setting, []))])

    user = {"godwit": "65534", "root": "0"}[settings["User"][-1]]
    ambient = capabilities("AmbientCapabilities")
    allow_only(expand(settings["SystemCallFilter"]))
    os.execvp("setpriv", ["setpriv", "--reuid", user, "--regid", user, "--clear-groups", "--inh-caps", ambient, "--ambient-caps", ambient,
                          "--bounding-set", capabilities("CapabilityBoundingSet"), *command])


if __name__ == "__main__":
    main(sys.argv[1:sys.argv.index("--")], sys.argv[sys.argv.index("--") + 1:])
