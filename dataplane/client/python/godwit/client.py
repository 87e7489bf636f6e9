# SPDX-License-Identifier: BSD-3-Clause
"""The client whose calls wait for their results."""
import contextlib
import time
from typing import Any, AnyStr, Callable, Iterable, Mapping, Optional, TypeVar, Union

from godwit import batch, operation
from godwit.errors import GodwitError
from godwit.handle import TIMEOUT_S_DEFAULT, Cluster, Handle, Login, Settings
from godwit.operation import ANY_VERSION, Item, Key, Operation, Unchecked, Value

T = TypeVar("T")
SWEEP_INTERVAL_S = 1.0


class Client:
    """A client of one cluster, for any number of threads.

        with godwit.Client("10.77.0.2") as client:
            client.set("user:7", b"Ada", ttl=3600)
            name = client.get("user:7")

    Keys are str (stored as UTF-8) or bytes, of 1 to 250 bytes; values are bytes. A time to live is in seconds, and None means for
    ever. Calls end within 'timeout' seconds. They raise UnavailableError when nothing was changed, OutcomeUnknownError when a write
    may have been executed, and other kinds of GodwitError when a node refuses.

    Threads: each thread that is in a call has a handle of libgodwit, with its own socket, for the time of the call. Handles are kept
    for later calls, and share one login. Processes: after a fork, parent and child can both use the client; the child gets sockets of
    its own.
    """
    # Idle handles are next compared with the login's ticket at this time.
    _sweep_at = 0.0

    def __init__(self, servers: Union[str, Iterable[str]], *, timeout: float = TIMEOUT_S_DEFAULT, connect_timeout: float = 3.0,
                 local_address: Optional[str] = None, login: Optional[Login] = None) -> None:
        """Connects to a cluster.

        servers          one to 16 of its nodes: "ADDRESS[:PORT]", separated by commas, or a list of them
        timeout          seconds that each operation may take, at most 25; the default outlasts the failover from a dead host
        connect_timeout  seconds to wait here for a node; 0: return at once, and let the first operations wait
        local_address    "ADDRESS[:PORT]" to send from; by default the kernel chooses
        login            who the client is; without it, it sends in clear
        """
        self._settings = Settings(timeout, local_address)
        # This is None once the client is closed.
        self._cluster: Optional[Cluster] = Cluster(servers, login)
        self._idle = [Handle(self._cluster, self._settings, connect_timeout)]

    def close(self) -> None:
        """Ends the sessions with all nodes. Calls of other threads may end first."""
        self._cluster = None
        while handle := self._pop():
            handle.close()

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    # ---- single operations ----

    def get(self, key: Key) -> Optional[bytes]:
        """The value; None if there is no such key."""
        return self._run(operation.get(key))

    def get_item(self, key: Key, with_flags: bool = False) -> Optional[Item]:
        """The value and its version, for cas(), and also its client flags if wanted; None if there is no such key."""
        return self._run(operation.get_item(key, with_flags))

    def get_and_touch(self, key: Key, ttl: Optional[float]) -> Optional[bytes]:
        """The value, which from now on lives for 'ttl' seconds; None if there is no such key. The item gets a new version;
        get_item_and_touch() returns it. Like touch(), it raises NoSpaceError if a full node has no room for an item's first TTL."""
        return self._run(operation.get_and_touch(key, ttl))

    def get_item_and_touch(self, key: Key, ttl: Optional[float]) -> Optional[Item]:
        """Like get_and_touch(), but returns the value and the item's new version. It compares no version; renew a lock with cas()."""
        return self._run(operation.get_item_and_touch(key, ttl))

    def set(self, key: Key, value: Value, ttl: Optional[float] = None, flags: Optional[int] = None) -> int:
        """Stores a value. Returns its version. 'flags' is a number below 2**32 that is kept with the value, for example to say how it
        was made from an object; add(), replace() and cas() take it, too. All four replace the time to live: without 'ttl' the item
        never expires."""
        return self._run(operation.set(key, value, ttl, flags))

    def add(self, key: Key, value: Value, ttl: Optional[float] = None, flags: Optional[int] = None) -> Optional[int]:
        """Stores a value if the key is absent. Returns its version; None if the key is present."""
        return self._run(operation.add(key, value, ttl, flags))

    def replace(self, key: Key, value: Value, ttl: Optional[float] = None, flags: Optional[int] = None) -> Optional[int]:
        """Stores a value if the key is present. Returns its version; None if the key is absent."""
        return self._run(operation.replace(key, value, ttl, flags))

    def cas(self, key: Key, value: Value, version: int, ttl: Optional[float] = None,
            flags: Optional[int] = None, *, keep_ttl: bool = False) -> Optional[int]:
        """Stores a value if the item still has this version. Returns the new version; None if the item was changed or deleted.

        With 'keep_ttl' the item keeps its expiry exactly."""
        return self._run(operation.cas(key, value, version, ttl, flags, keep_ttl=keep_ttl))

    def append(self, key: Key, value: Value) -> Optional[int]:
        """Adds bytes at the end of a value. Returns the new version; None if there is no such key."""
        return self._run(operation.append(key, value))

    def prepend(self, key: Key, value: Value) -> Optional[int]:
        """Adds bytes at the beginning of a value. Returns the new version; None if there is no such key."""
        return self._run(operation.prepend(key, value))

    def delete(self, key: Key, version: Union[int, Unchecked] = ANY_VERSION) -> bool:
        """Deletes a key, or only this version of its item. Returns whether it did.

        Without 'version' it deletes any version. None, which a refused add() or cas() returns, raises TypeError."""
        return self._run(operation.delete(key, version))

    def increment(self, key: Key, delta: int = 1, initial: Optional[int] = None, ttl: Optional[float] = None) -> Optional[int]:
        """Adds 'delta', which may be negative, to a decimal number, and returns the new one. If the key is absent, stores 'initial'
        for 'ttl' seconds and returns it; without 'initial' returns None."""
        return self._run(operation.increment(key, delta, initial, ttl))

    def count(self, key: Key, delta: int = 1, initial: Optional[int] = None, ttl: Optional[float] = None) -> Optional[int]:
        """Like increment() for numbers from 0 to 2**64 - 1: after the greatest it goes on at 0, and downwards it ends at 0."""
        return self._run(operation.count(key, delta, initial, ttl))

    def touch(self, key: Key, ttl: Optional[float]) -> bool:
        """Lets the item live for 'ttl' seconds from now on. Returns whether there is one. The item gets a new version;
        get_item_and_touch() returns it.

        Do not renew a lock with a touch: it compares no version, so it may renew the lock of a later holder. Use
        cas(key, value, version, ttl), which renews only the version that you hold and returns the new one."""
        return self._run(operation.touch(key, ttl))

    def exists(self, key: Key) -> bool:
        """Whether there is such a key."""
        return self._run(operation.exists(key))

    def ttl(self, key: Key) -> Optional[float]:
        """The seconds until the item expires, math.inf if it never does; None if there is no such key."""
        return self._run(operation.ttl(key))

    # ---- many operations in one call ----
    #
    # They share datagrams, and keep their order only for each key. If some fail, the others are still executed, except those
    # behind a timeout on their own key. 'results' of the error that is raised has what each of them gave.

    def get_many(self, keys: Iterable[AnyStr]) -> dict[AnyStr, bytes]:
        """The values of those keys that there are."""
        wanted = operation.list_keys(keys)
        return self._use(lambda handle: batch.get_many(handle, wanted))

    def set_many(self, items: Mapping[AnyStr, Value], ttl: Optional[float] = None) -> None:
        """Stores a value for each key."""
        self._use(lambda handle: batch.set_many(handle, items, ttl))

    def delete_many(self, keys: Iterable[Key]) -> int:
        """Deletes keys. Returns how many there were."""
        return sum(self.execute([operation.delete(key) for key in operation.list_keys(keys)]))

    def execute(self, operations: Iterable[Operation[Any]]) -> list[Any]:
        """Executes operations of any kind, and returns what each of them gives. The functions of godwit.operation make them, with
        the names and arguments of the methods above.

            from godwit import operation
            visits, name = client.execute([operation.increment("visits", initial=1), operation.get("user:7")])
        """
        wanted = operation.list_operations(operations)
        return self._use(lambda handle: batch.execute(handle, wanted))

    # ---- the cluster ----

    def remove_all(self, delay: float = 0) -> None:
        """Removes all items of the cluster, at once or those that it has in 'delay' seconds. The last call counts."""
        self._use(lambda handle: handle.remove_all(delay))

    def ping(self, server: Optional[str] = None) -> float:
        """Seconds that a round trip takes to a node, "ADDRESS[:PORT]", or to any. Raises UnavailableError if there is no answer."""
        return self._use(lambda handle: handle.ping(server))

    # ---- handles ----

    def _run(self, wanted: Operation[T]) -> T:
        handle = self._take()
        try:
            return handle.run(wanted)
        finally:
            self._give(handle)

    def _use(self, call: Callable[[Handle], T]) -> T:
        """Calls with a handle that no other thread uses meanwhile."""
        handle = self._take()
        try:
            return call(handle)
        finally:
            self._give(handle)

    def _give(self, handle: Handle) -> None:
        self._idle.append(handle)
        if self._cluster is None:
            self.close()
        elif len(self._idle) > 1 and time.monotonic() >= self._sweep_at:
            self._close_outdated_handles()

    def _close_outdated_handles(self) -> None:
        """Closes the idle handles that are older than the ticket. The nodes would list their sessions with a former secret."""
        self._sweep_at = time.monotonic() + SWEEP_INTERVAL_S
        count = cluster.count_tickets() if (cluster := self._cluster) else 0
        for handle in [handle for handle in self._idle.copy() if handle.ticket_count < count]:
            with contextlib.suppress(ValueError):  # Another thread has taken the handle.
                self._idle.remove(handle)
                handle.close()

    def _pop(self) -> Optional[Handle]:
        try:
            return self._idle.pop()
        except IndexError:
            return None

    def _take(self) -> Handle:
        """The garbage collector may have closed the handles and the cluster before it calls a __del__() that uses the client."""
        while handle := self._pop():
            if handle.pointer:
                return handle
        if (cluster := self._cluster) and cluster.pointer:
            return Handle(cluster, self._settings)
        raise GodwitError("the client is closed")


class SideClient(Client):
    """A client that shares the cluster and the login of another. Its first call opens its first handle."""

    def __init__(self, cluster: Cluster, settings: Settings) -> None:
        self._settings, self._cluster, self._idle = settings, cluster, []

    def sweep(self) -> None:
        """This client is seldom called, so its owner does that for it."""
        self._close_outdated_handles()
