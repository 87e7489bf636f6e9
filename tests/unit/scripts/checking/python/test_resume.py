#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Tests which stages `make check` repeats."""
import re

from checkout import Checkout
import unit


class Resume(Checkout):
    FILES = {
        "Makefile": "STAGES = model\ncheck:; +@scripts/run-tests --stages --resume build/green $(STAGES)\n"
                    "model check-docs:; @echo made $@ $(CASES); echo 3 skipped; [ ! -e .git/step ] || . .git/step\n",
        "code.c": "",
        "docs/a-page.md": "",
    }

    def made(self, command, code=0):
        self.said = self.shell(command, code)
        return re.findall(r"^made (\S+)", self.said, re.M)

    def test_a_stage_runs_again_when_its_inputs_have_changed(self):
        check = "make check STAGES='model check-docs'"
        self.assertEqual(self.made(check), ["model", "check-docs"])
        self.assertEqual(self.made(f"echo >>docs/a-page.md; {check}"), ["check-docs"])
        self.assertRegex(self.said, r"model +earlier +- +3\n.*\nall +ok .* 6\n")
        self.assertEqual(self.made("make check"), [])
        self.assertEqual(self.made("echo >>code.c; make check"), ["model"])
        self.assertEqual(self.made("touch new; make check"), ["model"])

    def test_a_partial_run_does_not_count(self):
        self.shell("make check CASES=a && CASES=b make check && make check STAGES=model:1/2 && make -n check")
        self.assertEqual(self.made("make check"), ["model"])

    def test_a_forced_run_that_fails_removes_the_record(self):
        self.assertEqual(self.made("make check; echo false >.git/step; make check FORCE=1", 2), ["model", "model"])
        self.assertEqual(self.made("make check", 2), ["model"])

    def test_a_run_during_an_edit_does_not_count(self):
        self.shell("echo 'echo >>code.c' >.git/step; make check")
        self.assertEqual(self.made("rm .git/step; git checkout code.c; make check"), ["model"])


if __name__ == "__main__":
    unit.run()
