#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""The Debian package, of which the image is made, is optimized and hardened as a build by make is. Nothing is built here."""
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

TOP = pathlib.Path(__file__).resolve().parents[5]
sys.dont_write_bytecode = True
sys.path.append(str(TOP / "tests/unit/dataplane/client/python"))

import unit  # noqa: E402

# With these arguments, make considers one file of the request path, and the daemon's main file and link.
GOALS = "-o all -o build/libcontrolplane.a -o build/libdataplane.a build/obj/dataplane/worker/request_dispatch.o build/godwitd"
FAST_PATH, MAIN, LINK = "/request_dispatch.c -o", "/daemon/main.c -o", "-o build/godwitd "
ENVIRONMENT = {name: os.environ[name] for name in ("PATH", "CC") if name in os.environ}
HAS_DPKG = os.path.exists("/usr/share/dpkg/default.mk")


def commands(*arguments: str) -> dict[str, list[str]]:
    """Returns the words of the commands with which make would compile those two files, and link the daemon."""
    with tempfile.TemporaryDirectory() as folder:
        for name in "Makefile", "VERSION", "scripts", "storage", "dataplane", "controlplane", "tests", "docs":
            pathlib.Path(folder, name).symlink_to(TOP / name)
        done = subprocess.run(["make", "-n", *arguments], cwd=folder, env=ENVIRONMENT, capture_output=True, text=True,
                              timeout=120, check=False)
    return {step: line.split() for line in done.stdout.splitlines() for step in (FAST_PATH, MAIN, LINK) if step in line}


def code_flags(words: list[str]) -> list[str]:
    """Returns the compiler, and the flags that decide optimization and hardening."""
    return [words[0], *(word for word in words if re.match(r"-O|-f(?!file-prefix|debug-prefix)|-m|-specs|-pie|-Wl,-z|-._FORTIFY", word))]


def debian_flags(hardening: str) -> set[str]:
    environment = ENVIRONMENT | {"DEB_BUILD_MAINT_OPTIONS": f"hardening={hardening}"}
    return {word for name in ("CPPFLAGS", "CFLAGS", "LDFLAGS")
            for word in subprocess.check_output(["dpkg-buildflags", "--get", name], env=environment, text=True).split()}


class Rules(unittest.TestCase):
    @unittest.skipUnless(HAS_DPKG, "needs dpkg-dev")
    def test_the_package_has_the_flags_of_a_build_by_make(self) -> None:
        machine = subprocess.check_output(["dpkg-architecture"], text=True).split()  # The rules would ask for each value alone.
        # dh exports the flags of dpkg-buildflags, as this variable does.
        packaged = commands("-f", "scripts/debian/rules", "DPKG_EXPORT_BUILDFLAGS=1", *machine, f"MAKE=make {GOALS}",
                            "override_dh_auto_build")
        made = commands(*GOALS.split())
        for step in FAST_PATH, MAIN, LINK:
            self.assertEqual(code_flags(packaged[step]), code_flags(made[step]))

    @unittest.skipUnless(HAS_DPKG, "needs dpkg-dev")
    def test_make_has_all_hardening_of_this_debian(self) -> None:
        made = commands(*GOALS.split())
        # Warnings change no program.
        wanted = {re.sub("SOURCE=2", "SOURCE=3", flag) for flag in debian_flags("+all") - debian_flags("-all,+pie")
                  if not re.match("-W[^l]", flag)}
        self.assertIn("-Wl,-z,now", wanted)
        self.assertEqual(wanted - {*made[MAIN], *made[LINK]}, set())

    def test_fortification_gives_way_to_flags_that_conflict_with_it(self) -> None:
        for setting, levels in (("OPT=-O1", ["3"]), ("OPT=-O0", []), ("CFLAGS=-O0", []), ("SANITIZE=-fsanitize=address", []),
                                ("CPPFLAGS=-D_FORTIFY_SOURCE=2", ["2"])):
            words = commands(setting, *GOALS.split())[MAIN]
            self.assertEqual(re.findall(r"-D_FORTIFY_SOURCE=(\d)", " ".join(words)), levels, setting)


if __name__ == "__main__":
    unit.run()
