# SPDX-License-Identifier: BSD-3-Clause
"""The frame of a unit test program in Python: finds the package and the library of this tree, and ends as scripts/run-units wants it."""
import os
import pathlib
import sys
import unittest

TOP = pathlib.Path(__file__).resolve().parents[5]
# The product's variables are removed, because they may name the user's cluster.
for name in list(os.environ):
    if name.startswith(("GODWIT_", "GODWITD_")) and name != "GODWIT_LIBRARY":
        del os.environ[name]
os.environ.setdefault("GODWIT_LIBRARY", str(TOP / "build/libgodwit.so"))
sys.dont_write_bytecode = True
sys.path.insert(0, str(TOP / "dataplane/client/python"))


def run():
    """Runs the tests of the program that calls this."""
    result = unittest.main(exit=False).result
    failed = len(result.failures) + len(result.errors)
    for test, reason in result.skipped:
        print(f"skip {pathlib.Path(sys.argv[0]).stem}/{test.id().rpartition('.')[2]}: {reason}")
    print(f"unit: {result.testsRun} tests, {failed} failed")
    sys.exit(failed > 0)
