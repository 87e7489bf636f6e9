#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Runs scripts/check-includes on trees of a few files."""
import pathlib
import subprocess
import sys
import tempfile
import unittest

TOP = pathlib.Path(__file__).resolve().parents[5]
sys.dont_write_bytecode = True
sys.path.append(str(TOP / "tests/unit/dataplane/client/python"))

import unit  # noqa: E402


def calling(name, other):
    return f"void {name}(void)\n{{\n\t{other}();\n}}\n"


class Includes(unittest.TestCase):
    def expect(self, files, complaint):
        with tempfile.TemporaryDirectory() as root:
            for name, text in {"controlplane/cluster/contract.h": "", **files}.items():
                path = pathlib.Path(root, name)
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_text(text)
            done = subprocess.run([sys.executable, TOP / "scripts/check-includes", root], capture_output=True, text=True)
        self.assertEqual(done.returncode, 1 if complaint else 0, done.stderr)
        self.assertIn(complaint, done.stderr)

    def expect_include(self, folder, header, complaint):
        self.expect({f"{folder}/a.c": f'#include "{header}"\n'}, complaint)

    def test_a_folder_uses_what_is_listed(self):
        for header in "dataplane/crypto/b.h", "dataplane/wire/b.h", "storage/b.h":
            self.expect_include("dataplane/session", header, "")

    def test_no_include_leads_upward(self):
        self.expect_include("dataplane/session", "dataplane/core/b.h", "may not use dataplane/core/")
        self.expect_include("dataplane/proxy", "dataplane/b.h", "may not use dataplane/")
        self.expect_include("storage", "dataplane/wire/b.h", "may not use dataplane/wire/")
        self.expect_include("dataplane", "controlplane/util/b.h", "comes before controlplane/")

    def test_only_the_main_file_of_the_load_generator_reads_secrets(self):
        self.expect({"dataplane/loadgen/main.c": '#include "controlplane/util/secret_file.h"\n'}, "")
        self.expect({"dataplane/loadgen/main.c": '#include "controlplane/util/log.h"\n'}, "comes before controlplane/")
        self.expect_include("dataplane/loadgen", "controlplane/util/secret_file.h", "comes before controlplane/")

    def test_a_lower_folder_must_be_listed_too(self):
        self.expect_include("dataplane/resp", "dataplane/replication/b.h", "may not use dataplane/replication/")
        self.expect_include("dataplane/client", "storage/shard.h", "knows nothing of the server")

    def test_a_new_folder_needs_a_row(self):
        self.expect({"dataplane/other/a.c": ""}, "has no place for dataplane/other/")
        self.expect({"controlplane/ctl/other/a.c": ""}, "has no place for controlplane/ctl/other/")

    def test_subfolders_have_an_order(self):
        self.expect_include("storage/index", "storage/base/b.h", "")
        self.expect_include("storage/index", "storage/b.h", "the order within storage/")
        self.expect_include("controlplane/admin", "controlplane/admin/routes/b.h", "the order within controlplane/admin/")
        self.expect_include("dataplane/net/host", "dataplane/net/port.h", "the order within dataplane/net/")

    def test_a_subfolder_has_the_rights_of_its_folder(self):
        self.expect_include("dataplane/session", "dataplane/net/packet/b.h", "")
        self.expect_include("dataplane/net/packet", "dataplane/core/b.h", "may not use dataplane/core/")
        self.expect_include("storage/base", "dataplane/wire/b.h", "may not use dataplane/wire/")
        self.expect_include("dataplane/client", "storage/base/b.h", "knows nothing of the server")

    def test_the_move_and_the_replica_manager_stay_apart(self):
        top = "controlplane/migration"
        self.expect_include(top, f"{top}/move/contract.h", "")
        self.expect_include(f"{top}/copies", f"{top}/move/move_hooks.h", "")
        self.expect_include(f"{top}/move", f"{top}/move/move_state.h", "")
        self.expect_include(f"{top}/move", f"{top}/copies/manager_state.h", "")
        self.expect_include(f"{top}/copies", f"{top}/move/move_state.h", "private to")
        self.expect_include(f"{top}/copies", f"{top}/move/contract.h", "open only to")
        self.expect_include(top, f"{top}/move/move_hooks.h", "open only to")
        self.expect_include(top, f"{top}/copies/manager_state.h", "open only to")

    def test_only_drivers_get_past_the_contract(self):
        self.expect_include("controlplane/health", "controlplane/cluster/contract.h", "")
        self.expect_include("controlplane/join", "controlplane/cluster/cluster.h", "")
        self.expect_include("controlplane/health", "controlplane/cluster/cluster.h", "open only to")
        self.expect_include("controlplane/join", "controlplane/cluster/cluster_state.h", "private to cluster/")

    def test_circles_are_found_everywhere(self):
        for folder in "storage", "dataplane", "dataplane/net", "dataplane/front", "dataplane/client", "controlplane/ctl":
            self.expect({f"{folder}/a.c": calling("a", "b"), f"{folder}/b.c": calling("b", "a")}, "in a circle")

    def test_a_circle_may_not_leave_its_machine(self):
        shard = {"storage/shard.c": calling("a", "b")}
        self.expect({**shard, "storage/eviction.c": calling("b", "a")}, "")
        self.expect({**shard, "storage/index/index.c": calling("b", "a")}, "in a circle")

    def test_a_shared_header_hides_no_circle(self):
        files = {"dataplane/net/port.h": "static inline " + calling("between", "b"), "dataplane/net/a.c": calling("a", "between")}
        self.expect({**files, "dataplane/net/b.c": calling("b", "c")}, "")
        self.expect({**files, "dataplane/net/b.c": calling("b", "a")}, "in a circle")


if __name__ == "__main__":
    unit.run()
