# SPDX-License-Identifier: BSD-3-Clause
"""Gives each test a small git repository with this tree's scripts for `make verify` and `make check`."""
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

TOP = pathlib.Path(__file__).resolve().parents[5]
sys.path.append(str(TOP / "tests/unit/dataplane/client/python"))


class Checkout(unittest.TestCase):
    FILES = {}

    def setUp(self):
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(TOP / "scripts/checking", self.top / "scripts/checking")
        for name in ("verify", "stage-key", "run-tests", "run-units", "return-build", "environment", "compiler", "help.sh"):
            shutil.copy(TOP / "scripts" / name, self.top / "scripts")
        for name, text in self.FILES.items():
            (self.top / name).parent.mkdir(parents=True, exist_ok=True)
            (self.top / name).write_text(text)
            if text.startswith("#!"):
                (self.top / name).chmod(0o755)
        self.shell("git init -qb main && printf '/scripts\\n/build\\n' >.git/info/exclude && git add . && git commit -qm first")

    def shell(self, command, code=0):
        """Returns the output of a command, which must end with this code."""
        names = {f"GIT_{who}_{what}": "test" for who in ("AUTHOR", "COMMITTER") for what in ("NAME", "EMAIL")}
        done = subprocess.run(command, shell=True, cwd=self.top, env={"PATH": f"/usr/bin:{os.environ['PATH']}", **names}, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout
