#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Runs scripts/negative-controls and its make rules on a product of two functions."""
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

TOP = pathlib.Path(__file__).resolve().parents[5]
sys.dont_write_bytecode = True
sys.path.append(str(TOP / "tests/unit/dataplane/client/python"))

import unit  # noqa: E402

FILES = {
    "Makefile": """BUILD := build
CFLAGS_CONTROL := -I. -MMD
LINK_TEST := $(CC)
obj = $(1)
include scripts/controls.mk
build/tests/unit/test_size: tests/unit/test_size.c storage/size.c storage/size.h
\tmkdir -p $(@D) && $(CC) -I. -o $@ $(filter %.c,$^)
""",
    "storage/size.h": "#define LIMIT 9\n",
    "storage/size.c": """#include "storage/size.h"
int fits(int size);

int also_fits(int size)
{
    return size > 0 && size < LIMIT;
}

int fits(int size)
{
    return size > 0 && /* size > 0 */
           size < LIMIT;
}
""",
    "tests/unit/test_size.c": r"""#include <stdio.h>
int fits(int size);
int main(int count, char **words) /* UNIT_TEST(limits) */
{
    fprintf(fopen("runs", "a"), "%s\n", words[0]);
    return (fits(0) || fits(9)) && puts("  tests/unit/test_size.c:6: it fits");
}
""",
}


def row(name="upper", old="&& size<LIMIT", new="&& 1", place="storage/size.c fits", case="limits"):
    return (f"Control: {name}\nProtection: a limit\nWithout: all fits\nRun: unit tests/unit/test_size.c {case}\n"
            f"In: {place}\n- {old}\n+ {new}\n\n")


class Controls(unittest.TestCase):
    def setUp(self):
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in ("scripts", "storage", "tests/unit", "tests/controls"):
            (self.top / folder).mkdir(parents=True)
        for name, text in FILES.items():
            (self.top / name).write_text(text)
        for name in ("scripts/negative-controls", "scripts/controls.mk"):
            shutil.copy(TOP / name, self.top / name)
        shutil.copytree(TOP / "scripts/checking", self.top / "scripts/checking")

    def expect(self, rows, arguments, code, text):
        (self.top / "tests/controls/list.txt").write_text(rows)
        done = subprocess.run([sys.executable, self.top / "scripts/negative-controls", "build", *arguments.split()], text=True,
                              env={"PATH": os.environ["PATH"]}, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertIn(text, done.stdout)
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout

    def test_a_wrong_row_is_told_what_to_do(self):
        self.expect(row(), "--check", 0, "1 of 1 rows apply")
        for rows, text in ((row(old="size < LIM"), "0 times. Rewrite"), (row(old="size"), "3 times. Lengthen"),
                           (row(place="storage/size.c fit"), "does not define fit."), (row(case="limit"), "runs no case limit."),
                           (row(place="storage/gone.c fits"), "there is no storage/gone.c"), (row() + row(), "Rename one"),
                           (row(place="tests/unit/test_size.c main"), "only .c files of the product"), ("", "has no rows"),
                           (row() + row("other", old=""), "list.txt:9: this row is malformed")):
            self.expect(rows, "--check", 1, text)

    def test_only_the_mutant_may_fail(self):
        self.expect(row(), "", 0, "caught by test_size.c:6")
        self.expect(row(new="&& (__builtin_abort(), 1)"), "", 0, "caught by signal 6")
        self.expect(row(new="&& (__builtin_exit(2), 1)"), "", 1, "not caught")
        self.expect(row(place="storage/size.c also_fits"), "", 1, "not caught")
        self.expect(row(new="&&"), "", 1, "the build failed")
        (self.top / "storage/size.h").write_text("#define LIMIT 10\n")
        self.expect(row(), "", 1, "the product fails too")

    def test_no_work_is_done_twice(self):
        rows = row() + row("lower", "size > 0", "1")
        self.expect(rows, "", 0, "2 passed, 0 failed")
        self.assertEqual((self.top / "runs").read_text().split().count("build/tests/unit/test_size"), 1)
        self.assertNotIn(" -c ", self.expect(rows, "", 0, "2 passed"))
        (self.top / "storage/size.h").touch()
        self.expect(rows, "", 0, " -c build/controls/upper/storage/size.c")

    def test_controls_are_chosen_by_name_share_or_file(self):
        rows = row() + row("lower", "size > 0", "1")
        self.assertNotIn("upper", self.expect(rows, "lower", 0, "ok   lower"))
        self.assertNotIn("lower", self.expect(rows, "--share 2/2", 0, "ok   upper"))
        self.expect(rows, "--files ./storage/size.c", 0, "2 passed")
        self.expect(rows, "--files tests/unit/test_size.c", 0, "2 passed")
        self.expect(rows, "--files tests/controls/list.txt", 0, "2 passed")
        self.expect(rows, "--files storage/other.c", 0, "0 passed, 0 failed")
        self.expect(rows, "middle", 1, "no control is named middle")
        self.expect(rows, "--share 3/2", 1, "is no share")


if __name__ == "__main__":
    unit.run()
