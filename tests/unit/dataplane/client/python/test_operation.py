#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""What operations take, and what results and errors become of the library's."""
import ctypes
import math
import pickle
import unittest

import unit
import godwit
from godwit import native, operation
from godwit.errors import error_of, failure_of
from godwit.native import Status


def result(status=Status.OK, value=None, **fields):
    made = native.Result(status=status, **fields)
    if value is not None:
        made.buffer = ctypes.create_string_buffer(value, len(value) or 1)
        made.value, made.value_size = made.buffer, len(value)
    return made


class Arguments(unittest.TestCase):
    def test_keys_are_bytes_or_text_in_utf_8(self):
        self.assertEqual(operation.encode_key("straße:7"), b"stra\xc3\x9fe:7")
        self.assertEqual(operation.encode_key(bytes(250)), bytes(250))
        for key in ("", b"", "x" * 251, "ß" * 126):
            with self.subTest(key), self.assertRaisesRegex(ValueError, "a key has 1 to 250 bytes, not"):
                operation.encode_key(key)
        for key in (7, None, bytearray(b"x")):
            with self.subTest(key), self.assertRaisesRegex(TypeError, "a key is str or bytes"):
                operation.encode_key(key)
        with self.assertRaises(UnicodeEncodeError):
            operation.encode_key("\udc80")

    def test_values_are_bytes_and_nothing_else_is_guessed(self):
        every_byte = bytes(range(256))
        for value in (every_byte, bytearray(every_byte), memoryview(every_byte)):
            self.assertEqual(operation.encode_value(value), every_byte)
        for value in ("text", 7, [1]):
            with self.subTest(value), self.assertRaisesRegex(TypeError, "a value is bytes.*encode it first"):
                operation.set("k", value)

    def test_bytes_of_all_values_are_passed_on(self):
        wanted = operation.set(b"a\0b", b"\0\xff\0", ttl=1.5).native
        self.assertEqual((wanted.key_size, wanted.value_size, wanted.ttl_ms), (3, 3, 1500))
        address = ctypes.c_void_p.from_buffer(wanted, native.Operation.value.offset).value
        self.assertEqual(ctypes.string_at(address, 3), b"\0\xff\0")

    def test_a_time_to_live_is_in_seconds(self):
        self.assertEqual(operation.set("k", b"").native.ttl_ms, 0)
        self.assertEqual(operation.touch("k", None).native.ttl_ms, 0)
        self.assertEqual(operation.touch("k", 0.0001).native.ttl_ms, 1)
        self.assertEqual(operation.touch("k", 4294967.295).native.ttl_ms, 2**32 - 1)
        year = operation.set("k", b"", 365 * 86400.0, flags=7)
        self.assertEqual((year.native.opcode, year.native.ttl_ms, year.name()), (0x302, 365 * 86400, "set_flags"))
        for ttl in (0, -1, 2**32, math.inf, math.nan):
            with self.subTest(ttl), self.assertRaisesRegex(ValueError, "a TTL is above 0 and at most 4294967295 seconds"):
                operation.set("k", b"", ttl)

    def test_numbers_that_do_not_fit_are_refused(self):
        self.assertEqual(operation.increment("k", -2**63, initial=2**63 - 1).native.delta, -2**63)
        for make in (lambda: operation.increment("k", 2**63), lambda: operation.increment("k", 1, -2**63 - 1),
                     lambda: operation.cas("k", b"", 0), lambda: operation.cas("k", b"", 2**64 - 1), lambda: operation.delete("k", 0)):
            with self.assertRaisesRegex(ValueError, "is -?[0-9]+ to [0-9]+, not"):
                make()
        self.assertEqual(operation.count("k", initial=2**64 - 1).native.initial, -1)
        for make in (lambda: operation.count("k", initial=-1), lambda: operation.set("k", b"", flags=2**32)):
            with self.assertRaisesRegex(ValueError, "is 0 to [0-9]+, not"):
                make()
        with self.assertRaisesRegex(ValueError, "for a new counter only"):
            operation.increment("k", ttl=5)


class Outcomes(unittest.TestCase):
    def test_each_operation_has_its_result(self):
        for wanted, given, expected in (
                (operation.get("k"), result(value=b"a\0b"), b"a\0b"),
                (operation.get("k"), result(value=b""), b""),
                (operation.get("k"), result(), b""),
                (operation.get_item("k"), result(value=b"v", version=2**64 - 1), godwit.Item(b"v", 2**64 - 1)),
                (operation.set("k", b"v"), result(version=7), 7),
                (operation.cas("k", b"v", 7), result(version=8), 8),
                (operation.increment("k"), result(number=-2**63), -2**63),
                (operation.count("k"), result(number=-1), 2**64 - 1),
                (operation.get_item("k", with_flags=True), result(value=b"v", version=7, number=5), godwit.Item(b"v", 7, 5)),
                (operation.delete("k"), result(), True),
                (operation.ttl("k"), result(ttl_ms=1500), 1.5),
                (operation.ttl("k"), result(ttl_ms=native.TTL_NEVER), math.inf)):
            self.assertEqual(wanted.outcome(given), expected)

    def test_an_item_that_is_not_as_it_has_to_be_is_no_error(self):
        for wanted, status, expected in (
                (operation.get("k"), Status.NOT_FOUND, None), (operation.add("k", b""), Status.EXISTS_ALREADY, None),
                (operation.cas("k", b"", 1), Status.VERSION_MISMATCH, None), (operation.cas("k", b"", 1), Status.NOT_FOUND, None),
                (operation.increment("k"), Status.NOT_FOUND, None), (operation.ttl("k"), Status.NOT_FOUND, None),
                (operation.delete("k", 1), Status.VERSION_MISMATCH, False), (operation.touch("k", 1), Status.NOT_FOUND, False),
                (operation.exists("k"), Status.NOT_FOUND, False)):
            self.assertIs(wanted.outcome(result(status, version=9)), expected)

    def test_a_ttl_that_a_full_node_refuses_is_an_error_although_the_value_comes(self):
        for make in operation.get_and_touch, operation.get_item_and_touch:
            with self.subTest(make.__name__), self.assertRaises(godwit.NoSpaceError):
                make("k", 5).outcome(result(Status.NO_SPACE, b"v"))
        with self.assertRaises(godwit.NoSpaceError):
            operation.set("k", b"v").outcome(result(Status.NO_SPACE))


class Errors(unittest.TestCase):
    def test_errors_are_also_those_that_python_has_for_it(self):
        for status, kinds in ((Status.NO_SERVER, (godwit.UnavailableError, ConnectionError)),
                              (Status.UNKNOWN, (godwit.OutcomeUnknownError, TimeoutError)),
                              (Status.NOT_A_NUMBER, (godwit.NotANumberError, ValueError)),
                              (Status.TOO_LARGE, (godwit.TooLargeError, ValueError)), (Status.NO_MEMORY, (MemoryError,))):
            for kind in kinds:
                self.assertIsInstance(error_of(status, "get"), kind)

    def test_every_failure_says_what_failed_and_why(self):
        for status in native.Status:
            with self.subTest(status.name):
                text = str(error_of(status, "get"))
                self.assertRegex(text, "^get: [a-z]")
                self.assertNotIn("unknown status", text)
        self.assertEqual(str(error_of(Status.RETRY, "get")),
                         "get: the server asked to try later until the time-out passed. Nothing was changed. Try again later")
        self.assertIn("passed. Some are gone. Try again", str(error_of(Status.RETRY, "remove_all", "Some are gone")))

    def test_of_many_failures_an_unknown_outcome_is_raised_first(self):
        results = [b"v", error_of(Status.NO_SERVER, "a"), error_of(Status.UNKNOWN, "b"), None]
        failure = failure_of(results)
        self.assertIsInstance(failure, godwit.OutcomeUnknownError)
        self.assertEqual(failure.results, results)
        self.assertRegex(str(failure), "^2 of 4 operations failed, such as b: ")
        self.assertIsNone(failure_of([b"v", None]))

    def test_errors_can_be_sent_to_other_processes(self):
        error = error_of(Status.UNKNOWN, "set")
        copy = pickle.loads(pickle.dumps(error))
        self.assertEqual((type(copy), str(copy)), (type(error), str(error)))


if __name__ == "__main__":
    unit.run()
