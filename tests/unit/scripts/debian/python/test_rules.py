#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""The Debian package, of which the image is made, is optimized as the measured build is, and hardened. Nothing is built here."""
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

# With these arguments, make considers one file of the request path and the daemon's link.
GOALS = "-o all -o build/libcontrolplane.a -o build/libdataplane.a build/obj/dataplane/worker/request_dispatch.o build/godwitd"


def commands(*arguments: str) -> str:
    """Returns how make would compile the request path, and link the daemon."""
    with tempfile.TemporaryDirectory() as folder:
        for name in "Makefile", "VERSION", "scripts", "storage", "dataplane", "controlplane", "tests", "docs":
            pathlib.Path(folder, name).symlink_to(TOP / name)
        done = subprocess.run(["make", "-n", *arguments], cwd=folder, env={"PATH": os.environ["PATH"]}, capture_output=True, text=True,
                              timeout=120, check=False)
    return " ".join(line for line in done.stdout.splitlines() if "/request_dispatch.c -o" in line or "-o build/godwitd " in line)


class Rules(unittest.TestCase):
    @unittest.skipUnless(os.path.exists("/usr/share/dpkg/default.mk"), "needs dpkg-dev")
    def test_the_package_is_optimized_and_hardened(self) -> None:
        machine = subprocess.check_output(["dpkg-architecture"], text=True).split()  # The rules would ask for each value alone.
        # dh exports the flags of dpkg-buildflags, as this variable does.
        packaged = commands("-f", "scripts/debian/rules", "DPKG_EXPORT_BUILDFLAGS=1", *machine, f"MAKE=make {GOALS}",
                            "override_dh_auto_build")
        self.assertEqual(re.findall(r" -O\w*", packaged), re.findall(r" -O\w*", commands("CC=gcc", *GOALS.split())))
        for flag in "-fstack-protector-strong", "-D_FORTIFY_SOURCE=", "-z,relro", "-z,now":
            self.assertIn(flag, packaged)


if __name__ == "__main__":
    unit.run()
