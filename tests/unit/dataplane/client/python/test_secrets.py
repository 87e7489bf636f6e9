#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""No text of an error or a warning has a key or a value, and the error's attribute has the key."""
import asyncio
import ctypes
import inspect
import pickle
import socket
import traceback
import unittest
from unittest import mock

import unit
import godwit
from godwit import handle, native, operation

SECRET = "c0ffee"
KEY, VALUE = f"session:{SECRET}", f"user {SECRET}".encode()
# These are the arguments of all calls, by the names of their parameters.
ARGUMENTS = {"key": KEY, "value": VALUE, "version": 1, "ttl": 60, "keys": [KEY, KEY + "2"], "items": {KEY: VALUE, KEY + "2": VALUE},
             "operations": [operation.set(KEY, VALUE), operation.get(KEY + "2")]}


def texts_of(error):
    """Returns all that a log may show of an error, of its causes, also of suppressed ones, and of the errors of its batch."""
    if not isinstance(error, BaseException):
        return ""
    others = error.__cause__, error.__context__, *(getattr(error, "results", None) or ())
    return "\n".join([str(error), repr(error), repr(error.args), *traceback.format_exception(type(error), error, error.__traceback__),
                      *map(texts_of, others)])


def calls_with_keys(client):
    """Yields each method that takes keys, and arguments for it."""
    for name, method in inspect.getmembers(client, inspect.ismethod):
        needed = [one.name for one in inspect.signature(method).parameters.values() if one.default is one.empty]
        if needed and not name.startswith("_"):
            yield method, [ARGUMENTS[one] for one in needed]


class Secrets(unittest.TestCase):
    def setUp(self):
        silent = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.addCleanup(silent.close)
        silent.bind(("127.0.0.1", 0))
        self.address = "127.0.0.1:%d" % silent.getsockname()[1]
        self.client = godwit.Client(self.address, timeout=0.002, connect_timeout=0)
        self.addCleanup(self.client.close)

    def expect_key_only_in_attribute(self, error):
        for one in error, pickle.loads(pickle.dumps(error)):
            self.assertNotIn(SECRET, texts_of(one))
            self.assertEqual(one.key, KEY.encode())
            if one.results:
                self.assertEqual([result.key for result in one.results], [KEY.encode(), KEY.encode() + b"2"])

    def expect_of_all_calls(self, text):
        calls = list(calls_with_keys(self.client))
        self.assertGreaterEqual(len(calls), 20)
        for method, arguments in calls:
            with self.subTest(method.__name__):
                with self.assertRaisesRegex(godwit.UnavailableError, text) as caught:
                    method(*arguments)
                self.expect_key_only_in_attribute(caught.exception)

    def test_calls_that_no_node_answers(self):
        self.expect_of_all_calls("no server answers")

    def test_calls_beside_a_stranger(self):
        with mock.patch.object(handle.LIBRARY, "godwit_stranger", return_value=True):
            self.expect_of_all_calls("belongs to another cluster")

    def test_calls_after_a_failed_login(self):
        tls = mock.Mock(godwit_tls_copy_error=lambda _, reason, __: setattr(reason, "value", b"refused"))
        with mock.patch.multiple(self.client._cluster, security=ctypes.c_void_p(1), tls=tls, create=True):
            self.expect_of_all_calls("the login has failed")

    def test_each_status_of_the_library(self):
        for status in native.Status:
            if status > native.Status.VERSION_MISMATCH and status != native.Status.NO_MEMORY:
                with self.subTest(status):
                    with self.assertRaises(godwit.GodwitError) as caught:
                        operation.set(KEY, VALUE).outcome(native.Result(status=status))
                    self.expect_key_only_in_attribute(caught.exception)

    def test_calls_for_asyncio_that_time_out_are_refused_or_meet_a_close(self):
        async def expect(text, prepare, finish, **options):
            async with godwit.AsyncClient(self.address, **options) as client:
                prepare(client)
                calls = []
                for method, arguments in calls_with_keys(client):
                    try:
                        calls.append(method(*arguments))
                    except godwit.GodwitError as error:
                        calls.append(asyncio.sleep(0, error))
                finish(client)
                errors = await asyncio.gather(*calls, return_exceptions=True)
            self.assertGreaterEqual(len(errors), 20)
            for error in errors:
                self.assertIn(text, str(error))
                self.expect_key_only_in_attribute(error)

        asyncio.run(expect("no server answers", id, id, timeout=0.002))
        asyncio.run(expect("too many operations", lambda client: client.get("other").cancel(), id, pending_max=1))
        asyncio.run(expect("the handle was closed", id, godwit.AsyncClient.close))

    def test_wrong_arguments(self):
        number = 2**64 + 4711
        wrong = [("set", KEY, SECRET), ("set", KEY, VALUE, SECRET), ("cas", KEY, VALUE, SECRET), ("set_many", [(KEY, VALUE)]),
                 ("set_many", {KEY: SECRET}), ("execute", [KEY]), ("increment", KEY, number), ("count", KEY, 1, number)]
        for key in KEY * 50, KEY + "\udc80", bytearray(VALUE), (KEY,):
            wrong += ("get", key), ("get_many", [key]), ("delete_many", [key])
        wrong.append(("set_many", {KEY + "\udc80": VALUE}))
        for client in self.client, godwit.AsyncClient(self.address):
            for place, (name, *arguments) in enumerate(wrong):
                with self.subTest(place):
                    with self.assertRaises((TypeError, ValueError)) as caught:
                        getattr(client, name)(*arguments)
                    self.assertNotRegex(texts_of(caught.exception), f"{SECRET}|{number}")

    def test_the_password_of_a_url(self):
        servers = f"redis://app:{SECRET}@127.0.0.1:6379"
        with self.assertRaisesRegex(godwit.UnavailableError, "Each server is ADDRESS") as caught:
            godwit.Client(servers)
        self.assertNotIn(SECRET, texts_of(caught.exception))

    def test_a_key_in_place_of_a_list_or_with_no_value(self):
        for call in lambda: operation.set(KEY, None), lambda: operation.list_keys(KEY), lambda: operation.delete(KEY, None):
            with self.assertRaises(TypeError) as caught:
                call()
            self.assertNotIn(SECRET, texts_of(caught.exception))


if __name__ == "__main__":
    unit.run()
