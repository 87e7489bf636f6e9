# SPDX-License-Identifier: BSD-3-Clause
"""One handle of libgodwit. It is used by one thread at a time."""
import ctypes
from typing import NamedTuple, Optional, TypeVar

from godwit import native
from godwit.errors import error_of
from godwit.native import LIBRARY, Status
from godwit.operation import Operation, encode_ttl, exists

T = TypeVar("T")
TIMEOUT_S_MAX = 25


class Settings(NamedTuple):
    """How handles of a client are opened."""
    servers: str
    timeout: float
    local_address: Optional[str]


def milliseconds(name: str, seconds: float) -> int:
    """A time-out for the library."""
    if not 0.001 <= seconds <= TIMEOUT_S_MAX:
        raise ValueError(f"{name} is 0.001 to {TIMEOUT_S_MAX} seconds, not {seconds}")
    return round(seconds * 1000)


class Handle:
    """Is closed when nobody refers to it."""

    def __init__(self, settings: Settings, connect_timeout: float = 0) -> None:
        """Waits 'connect_timeout' seconds for a node; with 0 the first operations do that."""
        self.pointer: Optional[int] = None
        self.result = native.Result()
        options = native.Options(struct_size=ctypes.sizeof(native.Options), timeout_ms=milliseconds("timeout", settings.timeout))
        if settings.local_address:
            options.local_address = settings.local_address.encode()
        if connect_timeout:
            options.connect_timeout_ms = milliseconds("connect_timeout", connect_timeout)
        else:
            options.no_wait = True
        pointer = ctypes.c_void_p()
        status = LIBRARY.godwit_open(ctypes.byref(pointer), settings.servers.encode(), ctypes.byref(options))
        if status != Status.OK:
            raise error_of(status, f"connect to {settings.servers}")
        self.pointer = pointer.value

    def close(self) -> None:
        """Ends the sessions. In a child process they are the parent's: there only the copy of the socket is closed."""
        pointer, self.pointer = self.pointer, None
        if pointer is not None:
            LIBRARY.godwit_close(pointer)

    __del__ = close

    def run(self, operation: Operation[T]) -> T:
        """Executes one operation, and waits for its result."""
        LIBRARY.godwit_execute(self.pointer, ctypes.byref(operation.native), 1, ctypes.byref(self.result))
        return operation.outcome(self.result)

    def ping(self, server: Optional[str]) -> float:
        """Seconds of a round trip."""
        microseconds = ctypes.c_uint64()
        status = LIBRARY.godwit_ping(self.pointer, server.encode() if server else None, ctypes.byref(microseconds))
        if status != Status.OK:
            raise error_of(status, f"ping {server or 'a node'}")
        return microseconds.value / 1e6

    def remove_all(self, delay: float) -> None:
        """Removes all items of the cluster, at once or in so many seconds."""
        self.run(exists("any"))  # waits for the partition map, if the handle is new
        status = LIBRARY.godwit_remove_all(self.pointer, encode_ttl(delay) if delay else 0)
        if status != Status.OK:
            raise error_of(status, "remove_all", "Some partitions may be empty already")
