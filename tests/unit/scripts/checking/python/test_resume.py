#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Tests which stages `make check` repeats."""
import re

from checkout import TOP, Checkout
import unit


class Resume(Checkout):
    FILES = {
        "Makefile": "STAGES = model\ncheck:; +@scripts/run-tests --stages --resume build/green $(STAGES)\n"
                    "model check-docs:; @echo made $@ $(CASES); [ ! -e .git/step ] || . .git/step\n",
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
        self.assertRegex(self.said, r"model +earlier +- +0\n.*\nall +ok .* 0\n")
        self.assertEqual(self.made("make check"), [])
        self.assertEqual(self.made("echo >>code.c; make check"), ["model"])
        self.assertEqual(self.made("touch new; make check"), ["model"])

    def test_a_stage_with_skipped_cases_is_not_recorded(self):
        self.assertEqual(self.made("echo 'echo 3 skipped' >.git/step; make check; make check"), ["model", "model"])
        self.assertRegex(self.said, r"all +ok .* 3\n")

    def test_a_missing_temporary_folder_fails_no_stage(self):
        self.assertEqual(self.made("echo 'echo 3 skipped' >.git/step; TMPDIR=/no/folder make check"), ["model"])
        self.assertRegex(self.said, r"all +ok .* 3\n")

    def test_an_interrupt_ends_the_check_although_its_stage_survives_it(self):
        check = "exec env --default-signal=INT scripts/run-tests --stages model check-docs"
        self.assertEqual(self.made(f"echo kill -INT $$ >.git/step; {check}", 130), ["model"])

    def test_a_dry_run_claims_no_result(self):
        self.assertNotIn("ok", self.shell("make -n check").split())

    def test_other_flags_compile_the_objects_again(self):
        (self.top / "Makefile").write_text(f"BUILD = build\ninclude {TOP}/scripts/checks.mk\n.SECONDARY:\n"
                                           "build/code.o: code.c; @echo made it; touch $@\n")
        for change, count in (("true", 1), ("export CASES=a", 0), ("echo >>Makefile", 1),
                              ("mkdir -p tests/include; touch tests/include/a.h", 1), ("export CFLAGS=-O0", 1)):
            self.assertEqual(len(self.made(f"{change}; make outdate-objects && make build/code.o")), count, change)

    def test_an_ended_run_ends_programs_with_their_own_process_group(self):
        (self.top / "Makefile").write_text("long:; @flock lock timeout 100 sh -c 'touch started; sleep 100'\n"
                                           "end:; @until [ -e started ]; do sleep 0.1; done; kill $$RUN\n")
        # At idle priority, the program might not start while other tests run.
        self.shell("sed -i 's/chrt --[a-z]* 0//g' scripts/run-tests")
        self.shell("sh -c 'RUN=$$ exec scripts/run-tests --beside long end'; flock -w 20 lock true")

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
