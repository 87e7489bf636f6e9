#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""godwit/native.py says what godwit.h says: a C program prints sizes, offsets and numbers, and they are compared."""
import ctypes
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

import unit
from godwit import native

STRUCTS = {"godwit_options": native.Options, "godwit_operation": native.Operation, "godwit_result": native.Result,
           "godwit_completion": native.Completion, "godwit_login": native.Login}


def expressions():
    """What C computes, and what the package has for it."""
    for name, kind in STRUCTS.items():
        yield f"sizeof(struct {name})", ctypes.sizeof(kind)
        for field, _ in kind._fields_:
            yield f"offsetof(struct {name}, {field})", getattr(kind, field).offset
            yield f"sizeof(((struct {name} *)0)->{field})", getattr(kind, field).size
    yield from ((f"GODWIT_{status.name}", status.value) for status in native.Status)
    yield from ((f"GODWIT_OP_{opcode.name}", opcode.value) for opcode in native.Opcode)
    yield "GODWIT_KEY_SIZE_MAX", native.KEY_SIZE_MAX
    yield "GODWIT_TIMEOUT_MS_DEFAULT", native.TIMEOUT_MS_DEFAULT
    yield "GODWIT_OP_TTL_SECONDS", native.OP_TTL_SECONDS
    yield "GODWIT_TTL_MS_MAX", 1000 * native.TTL_SECONDS_MAX
    yield "GODWIT_NO_VERSION", native.NO_VERSION
    yield "GODWIT_TTL_NEVER", native.TTL_NEVER


def computed_by_c(texts):
    prints = "".join(f'printf("%llu\\n", (unsigned long long)({text}));' for text in texts)
    source = f"#include <stddef.h>\n#include <stdio.h>\n#include <godwit_tls.h>\nint main(void) {{ {prints} }}\n"
    with tempfile.TemporaryDirectory() as folder:
        program = pathlib.Path(folder, "program")
        subprocess.run(["cc", f"-I{unit.TOP}/dataplane/client", f"-I{unit.TOP}/dataplane/client_tls", "-xc", "-", "-o", program],
                       input=source.encode(), check=True)
        return [int(line) for line in subprocess.run([program], stdout=subprocess.PIPE, check=True).stdout.split()]


class Native(unittest.TestCase):
    def test_structs_and_numbers_are_those_of_the_header(self):
        expected = dict(expressions())
        self.assertGreater(len(expected), 60)
        self.assertEqual(dict(zip(expected, computed_by_c(expected))), expected)

    def test_results_are_unpacked_as_the_struct_is(self):
        self.assertEqual(native.RESULT.size, ctypes.sizeof(native.Result))
        value = ctypes.cast(1 << 40, ctypes.POINTER(ctypes.c_char))
        result = native.Result(status=3, value=value, value_size=5, version=2**64 - 1, number=-7, ttl_ms=2**63)
        self.assertEqual(native.RESULT.unpack(result), (3, 1 << 40, 5, 2**64 - 1, -7, 2**63))
        self.assertEqual(native.COMPLETION.unpack(native.Completion(2**63, result)), (2**63, 3, 1 << 40, 5))

    def test_a_program_that_has_unloaded_the_login_library_exits_normally(self):
        program = """if True:
            import _ctypes, ctypes, unit, godwit
            tls, security = godwit.native.load_tls(), ctypes.c_void_p()
            assert tls.godwit_tls_create(ctypes.byref(security), ctypes.byref(godwit.Login("127.0.0.1", secret="unused").encode())) == 0
            tls.godwit_tls_destroy(security)
            _ctypes.dlclose(tls._handle)"""
        subprocess.run([sys.executable, "-Bc", program], cwd=pathlib.Path(unit.__file__).parent, check=True,
                       env={**os.environ, "GODWIT_LIBRARY": os.path.abspath(native.library_path())})

    def test_a_library_that_cannot_be_loaded_is_an_import_error_that_says_what_to_do(self):
        for file, reason in (("/nowhere/libgodwit.so", "cannot open shared object file"), ("libc.so.6", "undefined symbol")):
            with self.subTest(file), mock.patch.dict(os.environ, GODWIT_LIBRARY=file):
                with self.assertRaisesRegex(ImportError, f"{reason}.*pip install dataplane/client/python.*GODWIT_LIBRARY"):
                    native.load()


if __name__ == "__main__":
    unit.run()
