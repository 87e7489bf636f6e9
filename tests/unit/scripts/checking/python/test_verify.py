#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Tests what scripts/verify chooses. The targets of the makefile here print the lists that they get."""
import re
import subprocess

from checkout import TOP, Checkout
import unit

ITEMS = "tests/integration/test_items.sh"
LOW, HIGH, APART = (f"tests/unit/storage/test_{name}.c" for name in ("low", "high", "apart"))


class Verify(Checkout):
    FILES = {
        "Makefile": "verify-objects: $(patsubst %.c,build/obj/%.o,$(wildcard storage/*.c tests/unit/*/*.c)) ;\n"
                    "build/obj/%.o: %.c; @mkdir -p $(@D); gcc -I. -c $< -o $@\n"
                    ".DEFAULT:; @echo made $@: $$(printenv $$(echo $@ | tr a-z- A-Z_)); [ $@ != '$(BROKEN)' ]\n",
        "storage/inner.h": "",
        "storage/outer.h": '#include "storage/inner.h"\n',
        "storage/low.c": "void low(void) {}\n",
        "storage/high.c": '#include "storage/outer.h"\nvoid low(void); void high(void) { low(); }\n',
        LOW: "void low(void); int main(void) { low(); }\n",
        HIGH: "void high(void); int main(void) { high(); }\n",
        APART: 'char *page = "docs/a-page.md"; int main(void) {}\n',
        "docs/a-page.md": "",
        ITEMS: "test_quick() {\n\ttrue\n}\n\ntest_slow() {\n\trun_page a-page.md\n}\n\ntest_rare() {\n\tfalse\n}\n",
        "tests/integration/test_other.sh": "# This comment names a-page.md.\ntest_one() {\n\tpython3 a_tool.py\n}\n",
        "tests/integration/a_tool.py": "import a_module\n",
        "tests/integration/a_module.py": "",
        "tests/integration/slow_cases": "test_items/test_slow\ntest_items/test_rare every-share\n",
        "tests/affected.txt": "storage/* items make:more later:long\nMakefile other\ndocs/*\ntests/**\n",
    }

    def made(self, change, options=""):
        self.said = self.shell(f"{change} && scripts/verify {options}")
        return dict(re.findall(r"^made (?:verify-)?(\S+): ?(.*)", self.said, re.M))

    def test_a_source_selects_the_programs_that_link_it_and_its_row(self):
        self.assertEqual(self.made("echo >>storage/low.c"), {
            "sources": "", "lint": "storage/low.c", "controls": "storage/low.c", "more": "", "programs": f"{HIGH} {LOW}",
            "asan-programs": f"{HIGH} {LOW}", "cases": f"{ITEMS}:test_quick", "asan-cases": f"{ITEMS}:test_quick"})
        self.assertRegex(self.said, "not run.*test_items:2\nnot run.*long")

    def test_a_header_selects_through_the_sources_that_include_it(self):
        made = self.made("echo >>storage/inner.h")
        self.assertEqual((made["programs"], made["controls"]), (HIGH, "storage/high.c"))

    def test_a_page_selects_only_its_readers(self):
        self.assertEqual(self.made("echo >>docs/a-page.md"), {"sources": "", "programs": APART, "cases": f"{ITEMS}:test_slow"})

    def test_a_module_selects_the_case_whose_tool_imports_it(self):
        self.assertEqual(self.made("echo >>tests/integration/a_module.py")["cases"], "tests/integration/test_other.sh:test_one")

    def test_an_edited_case_runs_although_it_is_slow(self):
        self.assertEqual(self.made(f"sed -i s/false/true/ {ITEMS}")["cases"], f"{ITEMS}:test_quick,test_rare")

    def test_an_unknown_file_selects_everything(self):
        self.assertEqual(set(self.made("mkdir storage/new && touch storage/new/file")), {"sources", "lint", "test", "check-units"})

    def test_deleted_files_select_their_rows_but_not_themselves(self):
        self.assertEqual(set(self.made(f"rm storage/high.c {HIGH}")), {"sources", "cases", "asan-cases", "more", "unit", "fuzz-corpus"})

    def test_a_deleted_source_outdates_the_libraries(self):
        self.made("mkdir build && touch build/libstorage.a && rm storage/high.c")
        self.shell("[ build/libstorage.a -ot storage/low.c ]")

    def test_scenes_and_lists_select_their_controls(self):
        scene, rows = "tests/simulation/test_scene.c", "tests/controls/list.txt"
        made = self.made(f"mkdir tests/simulation tests/controls && touch {scene} {rows}")
        self.assertEqual((made["controls"], made["asan-programs"]), (f"{rows} {scene}", scene))

    def test_a_library_of_slow_cases_selects_the_first(self):
        self.shell(f"sed -i '1,3c . ./a_lib.sh' {ITEMS} && git commit -am slow")
        self.assertEqual(self.made("touch tests/integration/a_lib.sh")["cases"], f"{ITEMS}:test_slow")

    def test_the_table_needs_neither_git_nor_rows_for_stray_files(self):
        self.shell("touch stray && scripts/verify --check-table && rm -rf .git && scripts/verify --check-table")

    def test_commits_count_until_upstream_has_them(self):
        self.assertIn("cases", self.made("git branch up && git branch -u up && echo >>docs/a-page.md && git commit -am edit"))
        self.assertEqual(self.made("git branch -f up"), {})
        self.assertIn("cases", self.made("true", "--since HEAD~1"))
        self.assertIn("git does not know typo", self.shell("scripts/verify --since typo", 1))

    def test_a_stage_that_fails_fails_all(self):
        self.assertRegex(self.shell("BROKEN=verify-programs scripts/verify --manual", 1), "verify-programs +FAILED")

    def test_gaps_in_a_table_are_named(self):
        self.shell(f"mkdir new && touch new/file && mv {ITEMS} tests/integration/test_new.sh && git add .")
        said = self.shell("scripts/verify --check-table", 1)
        self.assertRegex(said, "add a row for new\n.*add tests/integration/test_new.sh.*\n.*remove 'items'")

    def test_the_table_of_this_tree_is_complete(self):
        self.assertEqual(subprocess.call([TOP / "scripts/verify", "--check-table"]), 0)


if __name__ == "__main__":
    unit.run()
