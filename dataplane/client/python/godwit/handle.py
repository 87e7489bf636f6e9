# SPDX-License-Identifier: BSD-3-Clause
"""A handle of libgodwit, which one thread uses at a time, and the record of the cluster, which all handles of a client share."""
import ctypes
import dataclasses
import os
from typing import Iterable, NamedTuple, Optional, TypeVar, Union

from godwit import native
from godwit.errors import error_of, login_error_of, stranger_error_of
from godwit.native import LIBRARY, Status
from godwit.operation import Operation, check_seconds, check_type, encode_ttl, exists

T = TypeVar("T")
Path = Union[str, "os.PathLike[str]"]
TIMEOUT_S_DEFAULT = native.TIMEOUT_MS_DEFAULT / 1000
TIMEOUT_S_MAX = 25
TEXT_SIZE = 512
# A failed login or a node of another cluster can be the cause of these.
UNSERVED = frozenset((Status.DENIED, Status.NO_SERVER, Status.TIMEOUT))


def join_addresses(addresses: Union[str, Iterable[str]]) -> str:
    return addresses if isinstance(addresses, str) else ",".join(addresses)


@dataclasses.dataclass(frozen=True)
class Login:
    """How a client logs in as a user. It then encrypts all requests, and never falls back to clear text.

    admin        the admin.tls_listen of one or more nodes: "HOST[:PORT]", separated by commas, or a list of them; by default the hosts
                 of the client's servers. A host without a port is tried at 7780 and 7781
    ca_file      the CAs to trust; by default those of the system
    secret_file  a file with the user's secret; the client follows its changes without a failed call. Or else:
    secret       the secret itself, which may end with a newline as its file does. Or else:
    cert_file    a certificate with the user's name, and its key unless that is in key_file
    lifetime     seconds for which each ticket is valid, at most 3600; the client renews them by itself
    """
    admin: Union[str, Iterable[str], None] = None
    ca_file: Optional[Path] = None
    secret: Optional[str] = dataclasses.field(default=None, repr=False)
    cert_file: Optional[Path] = None
    key_file: Optional[Path] = None
    lifetime: int = 3600
    secret_file: Optional[Path] = None

    def __post_init__(self) -> None:
        """An iterator of addresses would serve only one client, and a list could not be hashed."""
        if self.admin is not None:
            object.__setattr__(self, "admin", join_addresses(self.admin))

    def encode(self) -> native.Login:
        """The same for the library."""
        if not 1 <= self.lifetime <= 3600:
            raise ValueError(f"lifetime is 1 to 3600 seconds, not {self.lifetime}")
        admin = None if self.admin is None else join_addresses(self.admin).encode()
        texts = {"ca_file": self.ca_file, "secret": self.secret, "cert_file": self.cert_file, "key_file": self.key_file,
                 "secret_file": self.secret_file}
        return native.Login(ctypes.sizeof(native.Login), admin, lifetime_s=self.lifetime,
                            **{name: os.fsencode(text) for name, text in texts.items() if text})


class Settings(NamedTuple):
    """How handles of a client are opened."""
    timeout: float
    local_address: Optional[str]
    pending_max: int = 0


def milliseconds(name: str, seconds: float) -> int:
    """A time-out for the library."""
    check_seconds(name, seconds)
    if not 0.001 <= seconds <= TIMEOUT_S_MAX:
        raise ValueError(f"{name} is 0.001 to {TIMEOUT_S_MAX} seconds, not {seconds}")
    return round(seconds * 1000)


def encode_address(name: str, address: str) -> bytes:
    check_type(isinstance(address, str), f"{name} is a str such as '10.0.0.1:7700'", address)
    return address.encode()


class Cluster:
    """What the handles of a client know of their cluster, and their login. It is freed when nobody refers to it."""

    def __init__(self, servers: Union[str, Iterable[str]], login: Optional[Login]) -> None:
        self.pointer = ctypes.c_void_p()
        self.security = ctypes.c_void_p()
        self.handles: set[int] = set()
        self.is_dropped = False
        self.has_secret_file = isinstance(login, Login) and bool(login.secret_file)
        self.servers = join_addresses(servers)
        if "@" in self.servers:  # The text of an error must not have the password of a URL.
            raise error_of(Status.INVALID_ARGUMENT, "connect to a URL")
        if login is not None:
            check_type(isinstance(login, Login), "login is a godwit.Login", login)
            self.tls = native.load_tls()
            if self.tls.godwit_tls_create(ctypes.byref(self.security), ctypes.byref(login.encode())) != Status.OK:
                raise ValueError(f"login: {self.tls.godwit_tls_error(self.security).decode(errors='replace')}")
        status = LIBRARY.godwit_cluster_create(ctypes.byref(self.pointer), self.servers.encode(), self.security)
        if status != Status.OK:
            raise error_of(status, f"connect to {self.servers}")

    def __del__(self) -> None:
        """The garbage collector may come here before it comes to the handles, or to an object whose __del__() still uses them."""
        self.is_dropped = True
        self.free_if_unused()

    def free_if_unused(self) -> None:
        if self.handles or not self.is_dropped:
            return
        pointer, security, self.pointer, self.security = self.pointer, self.security, ctypes.c_void_p(), ctypes.c_void_p()
        LIBRARY.godwit_cluster_release(pointer)
        if security:
            self.tls.godwit_tls_destroy(security)

    def count_tickets(self) -> int:
        """How many tickets a login with a secret file has got; 0 for other clients."""
        return int(self.tls.godwit_tls_ticket_count(self.security)) if self.has_secret_file and self.security else 0

    def check_login(self, status: int, what: str, key: Optional[bytes] = None) -> None:
        """Raises the error for 'what' if a failed login may be the cause of 'status'."""
        if status in UNSERVED and self.security:
            reason = ctypes.create_string_buffer(TEXT_SIZE)
            self.tls.godwit_tls_copy_error(self.security, reason, TEXT_SIZE)
            if reason.value:
                raise login_error_of(status, what, reason.value.decode(errors="replace"), key)


class Handle:
    """Is closed when nobody refers to it."""

    def __init__(self, cluster: Cluster, settings: Settings, connect_timeout: float = 0) -> None:
        """Waits 'connect_timeout' seconds for a node; with 0 the first operations do that."""
        self.pointer: Optional[int] = None
        self.cluster = cluster
        self.ticket_count = cluster.count_tickets()
        self.result = native.Result()
        options = native.Options(struct_size=ctypes.sizeof(native.Options), timeout_ms=milliseconds("timeout", settings.timeout),
                                 pending_max=settings.pending_max)
        if settings.local_address:
            options.local_address = encode_address("local_address", settings.local_address)
        check_seconds("connect_timeout", connect_timeout)
        if connect_timeout:
            options.connect_timeout_ms = milliseconds("connect_timeout", connect_timeout)
        else:
            options.no_wait = True
        pointer = ctypes.c_void_p()
        status = LIBRARY.godwit_cluster_open(ctypes.byref(pointer), cluster.pointer, ctypes.byref(options))
        if not pointer.value:
            cluster.check_login(status, f"connect to {cluster.servers}")
            raise error_of(status, f"connect to {cluster.servers}")
        cluster.handles.add(pointer.value)
        self.pointer = pointer.value

    def close(self) -> None:
        """Ends the sessions. In a child process they are the parent's: there only the copy of the socket is closed."""
        pointer, self.pointer = self.pointer, None
        if pointer is not None:
            self.cluster.handles.remove(pointer)
            LIBRARY.godwit_close(pointer)
            self.cluster.free_if_unused()
            del self.cluster

    __del__ = close

    def run(self, operation: Operation[T]) -> T:
        """Executes one operation, and waits for its result."""
        LIBRARY.godwit_execute(self.pointer, ctypes.addressof(operation.native), 1, ctypes.addressof(self.result))
        return self.outcome(operation, self.result)

    def outcome(self, operation: Operation[T], result: native.Result) -> T:
        """The same as the operation's, but an error names a node of another cluster or a failed login as its cause."""
        if result.status in UNSERVED:
            address = ctypes.create_string_buffer(TEXT_SIZE)
            if result.status != Status.DENIED and LIBRARY.godwit_stranger(self.pointer, address, TEXT_SIZE):
                raise stranger_error_of(result.status, operation.name(), address.value.decode(), operation.key)
            self.cluster.check_login(result.status, operation.name(), operation.key)
        return operation.outcome(result)

    def ping(self, server: Optional[str]) -> float:
        """Seconds of a round trip."""
        microseconds = ctypes.c_uint64()
        address = None if server is None else encode_address("server", server)
        status = LIBRARY.godwit_ping(self.pointer, address, ctypes.byref(microseconds))
        if status != Status.OK:
            raise error_of(status, f"ping {server or 'a node'}")
        return microseconds.value / 1e6

    def remove_all(self, delay: float) -> None:
        """Removes all items of the cluster, at once or in so many seconds."""
        check_seconds("delay", delay)
        self.run(exists("any"))  # waits for the partition map, if the handle is new
        status = LIBRARY.godwit_remove_all(self.pointer, encode_ttl(delay) if delay else 0)
        if status != Status.OK:
            raise error_of(status, "remove_all", "Some partitions may be empty already")
