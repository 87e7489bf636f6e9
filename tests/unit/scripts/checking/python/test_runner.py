#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Tests how cases are run, counted and recorded. Case NAME does what the file .git/NAME says, which is no input of the record."""
import re

from checkout import TOP, Checkout
import unit


def suite(**cases):
    bodies = (f"test_{name}() {{\n\techo ran {name} {words}; [ ! -e .git/{name} ] || . .git/{name}\n}}\n" for name, words in cases.items())
    return "".join(['. "$(dirname "$0")/lib.sh"\n', *bodies, "run_tests\n"])


class Runner(Checkout):
    FILES = {
        "Makefile": "STAGES = cases\ncheck:; +@scripts/run-tests --stages --resume build/green $(STAGES)\n"
                    "cases:; @[ ! -e .git/build ] || . .git/build; JOBS=1 tests/integration/run\n"
                    "unit:; @scripts/run-units tests/unit/test_u.py\n",
        **{f"tests/integration/{name}": (TOP / "tests/integration" / name).read_text() for name in ("run", "lib.sh")},
        "tests/integration/missing-ability": "#!/bin/sh\n",
        "tests/integration/slow_cases": "test_two/test_c\n",
        "tests/integration/test_one.sh": suite(a="", b="a-page.md"),
        "tests/integration/test_two.sh": suite(c=""),
        "tests/unit/test_u.py": "#!/bin/sh\n[ ! -e .git/u ] || . .git/u\necho unit: 2 tests\n",
        "code.c": "",
        "docs/a-page.md": "",
    }

    def ran(self, command, code=0, **steps):
        for name, step in steps.items():
            (self.top / ".git" / name).write_text(step)
        self.said = self.shell(command, code)
        return "".join(re.findall(r"^ran (\w)", self.said, re.M))

    def test_only_cases_with_changed_inputs_run_again(self):
        self.assertEqual(self.ran("make check"), "abc")
        self.assertEqual(self.ran("echo >>tests/integration/test_two.sh; make check"), "c")
        self.assertIn("3 passed, 0 failed", self.said)
        self.assertEqual(self.ran("echo >>docs/a-page.md; make check"), "b")
        self.assertEqual(self.ran("echo >>code.c; make check"), "abc")
        self.assertEqual(self.ran("make check BUILD=build/other"), "abc")
        self.assertEqual(self.ran("make check FORCE=1"), "abc")

    def test_a_failed_case_voids_no_other(self):
        self.assertEqual(self.ran("make check", 2, a="false"), "abca")
        self.assertRegex(self.said, "failed: test_one/test_a\nstage")
        self.assertEqual(self.ran("make check", a="true"), "a")
        self.assertIn("passed only at a second try: test_one/test_a\nstage", self.said)

    def test_a_damaged_record_repeats_its_case(self):
        damage = r"""for file in $(find build/green -type f); do printf '\n\377\n' >$file; done"""
        self.assertEqual(self.ran(f"make check; {damage}; find build/green -maxdepth 1 -type f -delete; make check"), "abcabc")

    def test_a_program_has_no_blocked_signal(self):
        show = "exec grep -qP '^SigBlk:\\s+0+$' /proc/self/status"
        (self.top / "tests/unit/test_u.py").write_text(f"#!/bin/bash\necho unit: 1 tests\n{show}\n")
        self.shell("env --block-signal=USR2 scripts/run-units tests/unit/test_u.py")

    def test_a_second_try_is_named_in_every_later_run(self):
        for cases in "abca", "":
            self.assertEqual(self.ran("make check", a="rm .git/a; false"), cases)
            self.assertIn("passed only at a second try: test_one/test_a\nstage", self.said)

    def test_there_is_no_second_try_outside_a_check_or_after_a_sanitizers_report(self):
        self.assertEqual(self.ran("make cases", 2, a="rm .git/a; false"), "abc")
        self.assertEqual(self.ran("make check", 2, a="rm .git/a; echo 'ERROR: AddressSanitizer: x' >$WORK/sanitizer.log.1"), "abc")

    def test_a_skipped_case_is_explained_and_not_recorded(self):
        self.ran("make check", a="skip no card", c="skip no card")
        self.assertIn(" 2 skipped: no card\nstage", self.said)
        self.assertEqual(self.ran("make check"), "ac")

    def test_a_program_with_a_skipped_test_is_not_recorded(self):
        for step, is_run in ("echo skip u/x: no tap", True), ("true", True), ("true", False):
            self.ran("make check STAGES=unit", u=step)
            self.assertEqual("ok   unit/test_u.py" in self.said, is_run)

    def test_an_interrupted_check_keeps_what_has_passed(self):
        # The suite's parent is timeout, whose parent is the runner.
        self.ran("make check", 2, b="wait_until 1 grep -rq test_a build/green; kill $(cut -d ' ' -f 4 /proc/$PPID/stat); sleep 100")
        self.assertEqual(self.ran("make check", b="true"), "bc")
        self.assertNotIn("second try", self.said)

    def test_nothing_is_recorded_after_an_edit_during_the_build(self):
        self.ran("make check", build="echo >>code.c")
        self.assertEqual(self.ran("make check", build="true"), "abc")

    def test_cases_that_a_suite_does_not_report_have_failed(self):
        self.ran("sed -i s/^run_tests/true/ tests/integration/test_one.sh; make cases", 2)
        self.assertIn("1 passed, 2 failed", self.said)

    def test_a_case_that_ends_its_suite_fails_no_other(self):
        self.assertEqual(self.ran("make cases", 2, a="kill $BASHPID"), "abc")
        self.assertIn("failed: test_one/test_a\n2 passed, 1 failed", self.said)

    def test_a_runner_that_cannot_print_ends_its_cases(self):
        self.ran("timeout -s KILL 100 tests/integration/run >/dev/full; [ $? != 137 ]", b="for _ in {1..200}; do sleep 1; done")

    def test_each_case_is_in_one_group_and_one_share(self):
        for groups in "quick slow", "all-1/2 all-2/2", "quick 1/2 2/2":
            self.assertEqual(sorted(self.ran(f"for group in {groups}; do SELECT=$group make cases; done; true")), list("abc"))
        self.assertIn("there is no case test_typo", self.shell("CASES='test_a test_typo' tests/integration/run", 2))
        self.assertIn("there is no case test_one/test_typo", self.shell("tests/integration/run tests/integration/test_one.sh:test_typo", 2))

    def test_a_case_sees_nothing_of_the_terminal(self):
        terminal = ("mkdir -p 'a b'; umask 077; ulimit -Sn 99; export LANG=de_DE.UTF-8 LC_NUMERIC=de_DE.UTF-8 TZ=Asia/Tokyo HOME=$PWD "
                    'CDPATH=. TMPDIR="$PWD/a b" http_proxy=x GODWIT_ADMIN=x GODWITD_CLUSTER_JOIN=x PYTHONOPTIMIZE=1 NODE=x GODWITD=true; ')
        show = '{ env; umask; ulimit -n; } | sed "s/godwit-test-.*//; /^RUNTIME_DIRECTORY/d" | sort >.git/seen'
        for command in "tests/integration/run", "bash tests/integration/test_one.sh", "scripts/run-units tests/unit/test_u.py":
            self.ran(f"{command} && mv .git/seen .git/plain; {terminal} {command} && diff .git/plain .git/seen", a=show, u=show)


if __name__ == "__main__":
    unit.run()
