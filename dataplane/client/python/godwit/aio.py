# SPDX-License-Identifier: BSD-3-Clause
"""The client for asyncio: one socket, which the event loop watches, and any number of calls that wait."""
import asyncio
import math
from typing import Any, AnyStr, Callable, Iterable, Mapping, Optional, TypeVar, Union, cast

from godwit import operation
from godwit.call import Call, call_of
from godwit.client import SideClient
from godwit.errors import GodwitError
from godwit.handle import TIMEOUT_S_DEFAULT, Cluster, Handle, Login, Settings
from godwit.native import LIBRARY
from godwit.operation import ANY_VERSION, Item, Key, Operation, Unchecked, Value
from godwit.pending import Pending, Work

T = TypeVar("T")


def without_port(address: str) -> str:
    """An IPv6 address has several colons, and a port only behind its brackets."""
    return address.rpartition(":")[0] if address.count(":") == 1 or "]:" in address else address


class AsyncClient:
    """A client of one cluster for one event loop: that of its first call, until that loop is closed.

        async with godwit.AsyncClient("10.77.0.2") as client:
            await client.set("user:7", b"Ada", ttl=3600)
            names = await asyncio.gather(*[client.get(f"user:{number}") for number in range(100)])

    The methods are those of Client, and return coroutines. In the event loop a call begins at once, and is a future too.
    Calls that are made before the event loop goes on share datagrams. Only after a lone call, the next one leaves at once.
    Opening a client does not wait for a node; the first calls do. ping() and remove_all() run in the event loop's default executor.

    Cancelling a call withdraws what has not been sent. A write that has been sent may still be executed.
    Host names are looked up in the event loop's thread, which can block it for some seconds: give addresses, or names in /etc/hosts.
    After a fork the client is the parent's alone.
    """

    def __init__(self, servers: Union[str, Iterable[str]], *, timeout: float = TIMEOUT_S_DEFAULT, local_address: Optional[str] = None,
                 login: Optional[Login] = None, pending_max: int = 65536) -> None:
        """See Client. While 'pending_max' operations wait for their results, another one fails at once with UnavailableError."""
        settings = Settings(timeout, local_address, operation.checked("pending_max", pending_max, 1, 2**31))
        self._handle = Handle(Cluster(servers, login), settings)
        # This makes the calls that the library offers only in a blocking form. Its handles need UDP ports of their own.
        self._blocking = SideClient(self._handle.cluster, Settings(timeout, without_port(local_address or "")))
        self._pending = Pending(self._handle, pending_max)
        self._loop: Optional[asyncio.AbstractEventLoop] = None
        self._timer: Optional[asyncio.TimerHandle] = None
        # The timer expires at this time of the event loop. A time in the past means that there is none.
        self._timer_at = -math.inf
        self._is_due = False

    def close(self) -> None:
        """Ends the sessions with all nodes. Calls that wait get an error, which says whether a write may have been executed."""
        if self._handle.pointer is None:
            return
        if self._loop:
            self._loop.remove_reader(LIBRARY.godwit_fd(self._handle.pointer))
        if self._timer:
            self._timer.cancel()
        self._pending.close()
        self._blocking.close()
        self._handle.close()

    async def __aenter__(self) -> "AsyncClient":
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()

    # ---- operations: see Client ----

    def get(self, key: Key) -> Call[Optional[bytes]]:
        return self._run(operation.get(key))

    def get_item(self, key: Key, with_flags: bool = False) -> Call[Optional[Item]]:
        return self._run(operation.get_item(key, with_flags))

    def get_and_touch(self, key: Key, ttl: Optional[float]) -> Call[Optional[bytes]]:
        return self._run(operation.get_and_touch(key, ttl))

    def get_item_and_touch(self, key: Key, ttl: Optional[float]) -> Call[Optional[Item]]:
        return self._run(operation.get_item_and_touch(key, ttl))

    def set(self, key: Key, value: Value, ttl: Optional[float] = None, flags: Optional[int] = None) -> Call[int]:
        return self._run(operation.set(key, value, ttl, flags))

    def add(self, key: Key, value: Value, ttl: Optional[float] = None, flags: Optional[int] = None) -> Call[Optional[int]]:
        return self._run(operation.add(key, value, ttl, flags))

    def replace(self, key: Key, value: Value, ttl: Optional[float] = None, flags: Optional[int] = None) -> Call[Optional[int]]:
        return self._run(operation.replace(key, value, ttl, flags))

    def cas(self, key: Key, value: Value, version: int, ttl: Optional[float] = None,
            flags: Optional[int] = None, *, keep_ttl: bool = False) -> Call[Optional[int]]:
        return self._run(operation.cas(key, value, version, ttl, flags, keep_ttl=keep_ttl))

    def append(self, key: Key, value: Value) -> Call[Optional[int]]:
        return self._run(operation.append(key, value))

    def prepend(self, key: Key, value: Value) -> Call[Optional[int]]:
        return self._run(operation.prepend(key, value))

    def delete(self, key: Key, version: Union[int, Unchecked] = ANY_VERSION) -> Call[bool]:
        return self._run(operation.delete(key, version))

    def increment(self, key: Key, delta: int = 1, initial: Optional[int] = None, ttl: Optional[float] = None) -> Call[Optional[int]]:
        return self._run(operation.increment(key, delta, initial, ttl))

    def count(self, key: Key, delta: int = 1, initial: Optional[int] = None, ttl: Optional[float] = None) -> Call[Optional[int]]:
        return self._run(operation.count(key, delta, initial, ttl))

    def touch(self, key: Key, ttl: Optional[float]) -> Call[bool]:
        return self._run(operation.touch(key, ttl))

    def exists(self, key: Key) -> Call[bool]:
        return self._run(operation.exists(key))

    def ttl(self, key: Key) -> Call[Optional[float]]:
        return self._run(operation.ttl(key))

    def get_many(self, keys: Iterable[AnyStr]) -> Call[dict[AnyStr, bytes]]:
        wanted = operation.list_keys(keys)
        return self._run_all([], lambda values: {key: value for key, value in zip(wanted, values) if value is not None},
                             map(operation.encode_key, wanted))

    def set_many(self, items: Mapping[AnyStr, Value], ttl: Optional[float] = None) -> Call[None]:
        return self._run_all([operation.set(key, value, ttl) for key, value in operation.pairs_of(items)], lambda _: None)

    def delete_many(self, keys: Iterable[Key]) -> Call[int]:
        return self._run_all([operation.delete(key) for key in operation.list_keys(keys)], sum)

    def execute(self, operations: Iterable[Operation[Any]]) -> Call[list[Any]]:
        return self._run_all(operation.list_operations(operations), list)

    def remove_all(self, delay: float = 0) -> Call[None]:
        return self._run_in_thread(lambda: self._blocking.remove_all(delay))

    def ping(self, server: Optional[str] = None) -> Call[float]:
        return self._run_in_thread(lambda: self._blocking.ping(server))

    # ---- the library and the event loop ----

    def _run_all(self, operations: list[Operation[Any]], combine: Callable[[list[Any]], T], keys: Iterable[bytes] = ()) -> Call[T]:
        """Executes all operations, or reads all keys, also if some fail. 'combine' makes the call's result from their outcomes."""
        def submit(loop: asyncio.AbstractEventLoop) -> Call[T]:
            future: Call[T] = Call(loop=loop)
            future._client = self
            self._process_soon(loop)
            self._pending.add_batch(Work(future, operations, listed, combine))
            return future

        listed = list(keys)
        return self._begin(submit)

    def _run_in_thread(self, call: Callable[[], T]) -> Call[T]:
        return self._begin(lambda loop: call_of(loop.run_in_executor(None, call)))

    def _run(self, wanted: Operation[T]) -> Call[T]:
        loop = asyncio._get_running_loop()
        if loop is not None and loop is self._loop and self._handle.pointer is not None:
            return self._submit(loop, wanted)
        return self._begin(lambda loop: self._submit(loop, wanted))

    def _begin(self, start: Callable[[asyncio.AbstractEventLoop], Call[T]]) -> Call[T]:
        """Starts a call. If there is no event loop for it, as before asyncio.run(), returns a coroutine that will start it."""
        async def later() -> T:
            return await start(self._attach())

        try:
            asyncio.get_running_loop()
        except RuntimeError:
            if self._loop is None or self._loop.is_closed():
                return cast(Call[T], later())
            if self._loop.is_running():  # It runs in another thread, and only that one may use the handle.
                call: Call[T] = Call(loop=self._loop)
                self._loop.call_soon_threadsafe(lambda: call_of(asyncio.create_task(later()), call))
                return call
        return start(self._attach())

    def _submit(self, loop: asyncio.AbstractEventLoop, wanted: Operation[T]) -> Call[T]:
        """A call that follows a lone one is sent at once, which saves a turn of the event loop. Others wait for more calls."""
        future: Call[T] = Call(loop=loop)
        future._client = self
        if not self._pending.follows_lone_call():
            self._process_soon(loop)
            self._pending.add_one(wanted, future)
            return future
        try:
            self._pending.add_one(wanted, future)
            LIBRARY.godwit_flush(self._handle.pointer)
            self._set_timer(loop)
        except BaseException:  # A signal handler may have raised after the library has accepted the call.
            self._process_soon(loop)
            raise
        return future

    def _withdraw(self, tag: int) -> None:
        """Has the operations of a cancelled call ended in the next turn of the event loop."""
        self._pending.note_cancelled(tag)
        if self._loop and not self._loop.is_closed():
            self._process_soon(self._loop)

    def _process_soon(self, loop: asyncio.AbstractEventLoop) -> None:
        if not self._is_due:
            loop.call_soon(self._process)
            self._is_due = True

    def _attach(self) -> asyncio.AbstractEventLoop:
        if self._handle.pointer is None:
            raise GodwitError("the client is closed")
        if self._loop is None or self._loop.is_closed():
            self._is_due, self._timer_at = False, -math.inf
            self._loop = asyncio.get_running_loop()
            self._loop.add_reader(LIBRARY.godwit_fd(self._handle.pointer), self._process)
        return self._loop

    def _process(self) -> None:
        """Lets the library send and receive."""
        self._is_due = False
        if self._handle.pointer is None or self._loop is None:
            return
        try:
            # When a lone call has ended, its timer is soon enough for whatever an idle handle has to do.
            if not (self._pending.collect() and self._pending.follows_lone_call() and self._timer_at > -math.inf):
                self._set_timer(self._loop)
        except BaseException:  # A signal handler has raised. The other calls go on if the program does.
            self._process_soon(self._loop)
            raise

    def _set_timer(self, loop: asyncio.AbstractEventLoop) -> None:
        """Sees to it that the library is called when it wants, if nothing arrives before. A timer that expires earlier stays, because
        one needless turn costs less than a new timer for each call."""
        seconds, now = LIBRARY.godwit_timeout_ms(self._handle.pointer) / 1000, loop.time()
        if seconds < 0 or now < self._timer_at <= now + seconds:
            return
        self._timer_at = -math.inf
        if self._timer:
            self._timer.cancel()
        self._timer = loop.call_later(seconds, self._on_timer)
        self._timer_at = now + seconds

    def _on_timer(self) -> None:
        """An event loop with a coarse clock may call this before the timer's time."""
        self._timer_at = -math.inf
        self._process()
        self._blocking.sweep()
