#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Clients without a node: addresses, time-outs, closing. tests/integration/test_python.sh has those with nodes."""
import asyncio
import gc
import inspect
import itertools
import os
import socket
import sys
import time
import unittest
from unittest import mock

import unit
import godwit
from godwit.native import LIBRARY


def silent_server():
    """A socket whose owner never answers, and its address."""
    server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    server.bind(("127.0.0.1", 0))
    return server, "127.0.0.1:%d" % server.getsockname()[1]


class Clients(unittest.TestCase):
    def setUp(self):
        self.server, self.address = silent_server()
        self.addCleanup(self.server.close)

    def test_without_a_node_connecting_fails_in_time_and_says_where(self):
        start = time.monotonic()
        with self.assertRaisesRegex(godwit.UnavailableError, f"^connect to {self.address}: no server answers. Nothing was sent. Check"):
            godwit.Client(self.address, connect_timeout=0.1)
        self.assertLess(time.monotonic() - start, 3)

    def test_a_name_without_an_address_is_no_wrong_argument(self):
        """A name with an empty label fails without a question to any name server."""
        with self.assertRaisesRegex(godwit.UnavailableError, "no server answers.*that the name has one"):
            godwit.Client("no..name", connect_timeout=0.1)

    def test_connecting_can_be_left_to_the_first_call(self):
        with godwit.Client([self.address, "127.0.0.1:1"], timeout=0.05, connect_timeout=0) as client:
            for call in (lambda: client.get("k"), lambda: client.set("k", b"v"), lambda: client.get_many(["a", "b"]),
                         lambda: client.set_many({"a": b""}), lambda: client.delete_many(["a"]), lambda: client.ping(self.address)):
                with self.assertRaises(godwit.UnavailableError):
                    call()

    def test_the_client_for_asyncio_has_the_same_calls_with_the_same_parameters(self):
        def calls(kind):
            return {name: inspect.signature(call).parameters for name, call in vars(kind).items() if not name.startswith("_")}
        self.assertIn("get_many", calls(godwit.Client))
        self.assertEqual(calls(godwit.AsyncClient), calls(godwit.Client))

    def test_a_failed_batch_tells_of_each_operation(self):
        with godwit.Client(self.address, timeout=0.05, connect_timeout=0) as client:
            with self.assertRaisesRegex(godwit.UnavailableError, "^2 of 2 operations failed, such as get: ") as caught:
                client.get_many(["a", "b"])
            self.assertEqual([type(result) for result in caught.exception.results], [godwit.UnavailableError] * 2)

    def test_a_batch_of_asyncio_sends_nothing_behind_a_timeout_of_its_key(self):
        async def execute():
            async with godwit.AsyncClient(self.address, timeout=0.05) as client:
                await client.execute([godwit.operation.delete(key) for key in "abab" * 500])

        with mock.patch.object(LIBRARY, "godwit_enqueue", wraps=LIBRARY.godwit_enqueue) as enqueue:
            with self.assertRaisesRegex(godwit.UnavailableError, "^2000 of 2000 operations failed") as caught:
                asyncio.run(execute())
        self.assertEqual([call.args[2] for call in enqueue.call_args_list], [2])
        self.assertEqual([error.key for error in caught.exception.results], [b"a", b"b"] * 1000)

    def test_a_closed_batch_of_asyncio_reports_no_timeout(self):
        async def execute():
            client = godwit.AsyncClient(self.address, timeout=20)
            call = asyncio.ensure_future(client.execute([godwit.operation.delete("k")] * 3))
            await asyncio.sleep(0.01)
            client.close()
            await call

        with self.assertRaises(godwit.UnavailableError) as caught:
            asyncio.run(execute())
        self.assertEqual(["Use a new client" in str(error) for error in caught.exception.results], [True] * 3)

    def test_wrong_arguments_are_refused(self):
        for servers in ("", "127.0.0.1:99999", "127.0.0.1:x"):
            with self.subTest(servers), self.assertRaisesRegex(godwit.UnavailableError, "Each server is ADDRESS"):
                godwit.Client(servers, connect_timeout=0.1)
        for arguments in ({"timeout": 0}, {"timeout": 26}, {"connect_timeout": -1}):
            with self.subTest(arguments), self.assertRaisesRegex(ValueError, "timeout is 0.001 to 25 seconds"):
                godwit.Client(self.address, **arguments)

    def test_an_argument_of_a_wrong_type_is_a_type_error_that_states_the_rule(self):
        for client in godwit.Client(self.address, connect_timeout=0), godwit.AsyncClient(self.address):
            for name, *arguments in (("set", "k", 1), ("append", "k", "v"), ("set", "k", b"", "60"), ("cas", "k", b"", None),
                                     ("increment", "k", 1.5), ("get_many", b"key"), ("delete_many", [1]), ("execute", ["get"]),
                                     ("set_many", [("k", b"")]), ("set_many", {"k": 1}), ("set_many", {"k": b""}, "60")):
                with self.subTest(name), self.assertRaisesRegex(TypeError, " (is|are) .*, not "):
                    getattr(client, name)(*arguments)
        for options in ({"timeout": None}, {"local_address": ("127.0.0.1", 0)}, {"login": "secret"}, {"login": ""},
                        {"connect_timeout": None}):
            with self.subTest(options), self.assertRaisesRegex(TypeError, " is .*, not "):
                godwit.Client(self.address, **options)

    def test_a_closed_client_says_so(self):
        client = godwit.Client(self.address, connect_timeout=0)
        client.close()
        client.close()
        with self.assertRaisesRegex(godwit.GodwitError, "the client is closed"):
            client.get("k")

    def test_a_forgotten_client_closes_its_socket(self):
        before = os.listdir("/proc/self/fd")
        client = godwit.Client(self.address, connect_timeout=0)
        self.assertEqual(len(os.listdir("/proc/self/fd")), len(before) + 1)
        del client
        gc.collect()
        self.assertEqual(os.listdir("/proc/self/fd"), before)

    def test_the_garbage_collector_may_finalize_the_parts_of_a_client_in_any_order(self):
        for order in itertools.permutations(range(2)):
            client = godwit.Client(self.address, timeout=0.001, connect_timeout=0)
            parts = client._cluster, client._idle[0]
            parts[order[0]].__del__()
            with self.assertRaises(godwit.UnavailableError):
                client.get("k")
            for part in parts[order[1]], *client._idle:
                part.__del__()
            with self.assertRaisesRegex(godwit.GodwitError, "the client is closed"):
                client.get("k")


class AsyncClients(unittest.TestCase):
    def setUp(self):
        self.server, self.address = silent_server()
        self.addCleanup(self.server.close)

    def test_calls_fail_in_time_without_a_node(self):
        async def call():
            async with godwit.AsyncClient(self.address, timeout=0.05) as client:
                return await asyncio.gather(client.get("k"), client.set("k", b"v"), return_exceptions=True)
        self.assertEqual([type(result) for result in asyncio.run(call())], [godwit.UnavailableError] * 2)

    def test_a_task_passes_on_the_error_and_the_cancellation_of_its_call(self):
        async def run():
            async with godwit.AsyncClient(self.address, timeout=0.05) as client:
                for begin in lambda: client.get("k"), lambda: client.get_many(["k"]):
                    call = begin()
                    asyncio.create_task(call).cancel()
                    with self.assertRaises(godwit.UnavailableError):
                        await asyncio.create_task(begin())
                    self.assertTrue(call.cancelled())
        asyncio.run(run())

    def test_closing_ends_the_calls_that_wait(self):
        async def call():
            client = godwit.AsyncClient(self.address)
            cancelled, waiting = client.get("k"), client.get("k")
            await asyncio.sleep(0.01)
            cancelled.cancel()
            client.close()
            with self.assertRaisesRegex(godwit.UnavailableError, "the handle was closed"):
                await waiting
            with self.assertRaisesRegex(godwit.GodwitError, "the client is closed"):
                client.get("k")
        asyncio.run(call())

    def test_closing_ends_the_parts_of_a_batch_that_have_not_begun(self):
        async def call():
            client = godwit.AsyncClient(self.address, pending_max=2)
            waiting = client.get_many("a b c d e".split())
            client.close()
            with self.assertRaisesRegex(godwit.UnavailableError, "^5 of 5 operations failed.*the handle was closed"):
                await waiting
        asyncio.run(call())

    def test_a_call_beyond_pending_max_fails_at_once(self):
        async def call():
            async with godwit.AsyncClient(self.address, timeout=0.01, pending_max=2) as client:
                waiting = [client.get("a"), client.get("b")]
                with self.assertRaisesRegex(godwit.UnavailableError, "too many operations are pending"):
                    client.get("c")
                with self.assertRaisesRegex(godwit.UnavailableError, "^2 of 2 .*too many operations are pending"):
                    await client.get_many(["c", "d"])
                await asyncio.gather(*waiting, return_exceptions=True)
                with self.assertRaisesRegex(godwit.UnavailableError, "no server answers"):
                    await client.get("c")
        asyncio.run(call())
        with self.assertRaisesRegex(ValueError, "pending_max is 1 to"):
            godwit.AsyncClient(self.address, pending_max=0)

    def test_cancelled_calls_are_withdrawn_together_and_make_room_in_one_turn(self) -> None:
        async def run() -> None:
            async with godwit.AsyncClient(self.address, timeout=20, pending_max=5000) as client:
                staying = client.get("k")
                calls = [client.get_many(["a", "b"]), client.set_many({"a": b"", "b": b""}), *(client.increment("n") for _ in range(4995))]
                await asyncio.wait(calls[::2], timeout=0)
                with mock.patch.object(LIBRARY, "godwit_cancel_tags", wraps=LIBRARY.godwit_cancel_tags) as cancel_tags:
                    self.assertEqual([call.cancel() for call in calls[::-1] + calls], [True] * len(calls) + [False] * len(calls))
                    await asyncio.sleep(0)
                self.assertEqual([call.args[2] for call in cancel_tags.call_args_list], [4999])
                self.assertEqual((len(client._pending._singles), client._pending._works, staying.done()), (1, {}, False))
                for call in [staying, *(client.get("k") for _ in range(4999))]:
                    call.cancel()
        asyncio.run(run())

    def test_a_task_finds_room_as_soon_as_it_learns_of_the_cancellation(self) -> None:
        async def retry(client: godwit.AsyncClient) -> None:
            for begin in (lambda: client.delete("k"), lambda: client.delete_many("a b c".split())) * 2:
                asyncio.get_running_loop().call_later(0.001, task.cancel)
                with self.assertRaises(asyncio.CancelledError):
                    await begin()

        client, loop = godwit.AsyncClient(self.address, timeout=20, pending_max=1), asyncio.new_event_loop()
        self.addCleanup(loop.close)
        self.addCleanup(client.close)
        task = loop.create_task(retry(client))
        loop.run_until_complete(task)

    def test_a_later_part_of_a_batch_is_withdrawn(self) -> None:
        async def run() -> None:
            async with godwit.AsyncClient(self.address, timeout=20, pending_max=2) as client:
                with mock.patch.object(LIBRARY, "godwit_enqueue_gets", wraps=LIBRARY.godwit_enqueue_gets) as enqueue:
                    call = client.get_many("a b c d e".split())
                    LIBRARY.godwit_cancel(client._handle.pointer)  # This ends the first part.
                    await asyncio.sleep(0)
                    call.cancel()
                    await asyncio.sleep(0)
                self.assertEqual((enqueue.call_count, client._pending._works), (2, {}))
        asyncio.run(run())

    def test_a_call_of_a_closed_event_loop_is_withdrawn_in_the_next_one(self) -> None:
        async def begin() -> list[asyncio.Future[bool]]:
            return [client.delete("k")]

        async def count_waiting() -> int:
            client.get("k").cancel()
            await asyncio.sleep(0)
            return len(client._pending._singles)

        client = godwit.AsyncClient(self.address, timeout=20)
        self.addCleanup(client.close)
        self.assertTrue(asyncio.run(begin())[0].cancel())
        self.assertEqual(asyncio.run(count_waiting()), 0)

    def timers_for(self, *waits_ms: int) -> list[float]:
        """Returns the delays of the timers that a client sets if the library asks for these waits, one after each call."""
        async def call() -> list[float]:
            loop = asyncio.get_running_loop()
            async with godwit.AsyncClient(self.address, timeout=20) as client:
                with mock.patch.object(loop, "call_later", wraps=loop.call_later) as call_later:
                    for wait_ms in waits_ms:
                        with mock.patch.object(LIBRARY, "godwit_timeout_ms", return_value=wait_ms):
                            client.get("k").cancel()
                            await asyncio.sleep(0)
            return [timer.args[0] for timer in call_later.call_args_list]
        return asyncio.run(call())

    def test_calls_share_a_timer_unless_it_would_be_late(self):
        self.assertEqual(self.timers_for(*[600_000] * 100), [600])
        self.assertEqual(self.timers_for(600_000, 900_000, -1, 300_000, 600_000), [600, 300])

    def test_a_timer_of_a_closed_event_loop_is_not_awaited(self):
        async def abandon():
            with mock.patch.object(LIBRARY, "godwit_timeout_ms", return_value=500):
                client.get("k").cancel()
                await asyncio.sleep(0)

        async def call():
            with mock.patch.object(LIBRARY, "godwit_timeout_ms", return_value=600):
                await asyncio.wait_for(client.get("k"), 20)

        client = godwit.AsyncClient(self.address, timeout=0.01)
        self.addCleanup(client.close)
        asyncio.run(abandon())
        with self.assertRaises(godwit.UnavailableError):
            asyncio.run(call())

    def test_only_a_call_that_follows_a_lone_one_is_sent_at_once(self):
        async def count_sent_at_once(client, count):
            with mock.patch.object(LIBRARY, "godwit_flush", wraps=LIBRARY.godwit_flush) as flush:
                calls = [client.get("k") for _ in range(count)]
            outcomes = await asyncio.wait_for(asyncio.gather(*calls, return_exceptions=True), 20)
            self.assertEqual([type(outcome) for outcome in outcomes], [godwit.UnavailableError] * count)
            return flush.call_count

        async def run():
            async with godwit.AsyncClient(self.address, timeout=0.01) as client:
                return [await count_sent_at_once(client, count) for count in (1, 1, 5, 5, 1, 1)]
        self.assertEqual(asyncio.run(run()), [0, 1, 1, 0, 0, 1])

    def test_pings_share_a_socket_until_the_client_is_closed(self):
        async def run():
            before = len(os.listdir("/proc/self/fd"))
            async with godwit.AsyncClient(self.address, timeout=0.01) as client:
                with mock.patch.object(LIBRARY, "godwit_cluster_open", wraps=LIBRARY.godwit_cluster_open) as opening:
                    for _ in range(3):
                        with self.assertRaises(godwit.UnavailableError):
                            await client.ping(self.address)
            self.assertEqual((opening.call_count, len(os.listdir("/proc/self/fd"))), (1, before))
        asyncio.run(run())

    def interrupt_at(self, line):
        """Raises at the given line of those that the collecting of results runs. Returns whether there are so many."""
        def trace(frame, event, _):
            nonlocal line
            if event == "line" and (line := line - 1) == 0:
                raise SystemExit
            return trace if frame.f_code.co_filename.endswith("pending.py") else None

        async def begin():
            calls = [client.get("a"), client.set("b", b""), client.get_many(["c", "d"])]
            time.sleep(0.002)
            return calls

        loop, client = asyncio.new_event_loop(), godwit.AsyncClient(self.address, timeout=0.001)
        with mock.patch.object(client, "_process"):
            calls = loop.run_until_complete(begin())
        ended = asyncio.gather(*calls, return_exceptions=True)
        loop.call_soon(client._process)
        has_exited = False
        sys.settrace(trace)
        try:
            loop.run_until_complete(ended)
        except SystemExit:
            has_exited = True
        finally:
            sys.settrace(None)
        self.assertEqual(has_exited, line <= 0)
        outcomes = loop.run_until_complete(asyncio.wait_for(ended, 20))
        self.assertEqual([type(outcome) for outcome in outcomes], [godwit.UnavailableError] * 3)
        client.close()
        loop.close()
        return has_exited

    def test_the_exit_of_a_signal_handler_gets_through_and_loses_no_result(self):
        line = 1
        while self.interrupt_at(line):
            line += 1
        self.assertGreater(line, 40)


if __name__ == "__main__":
    unit.run()
