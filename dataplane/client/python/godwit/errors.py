# SPDX-License-Identifier: BSD-3-Clause
"""What the client raises. A wrong argument is a TypeError or a ValueError, as everywhere."""
import ctypes
import os
from typing import Any, Optional

from godwit.native import LIBRARY, Status


class GodwitError(Exception):
    """An operation failed. Base of all other errors. Its text has no key and no value, because those may be secrets, and texts get
    into logs."""

    # The key of the operation that has failed, if it has one. Of a call with several operations: that of the one that the text quotes.
    key: Optional[bytes] = None
    # Of a call with several operations: what each of them gave, in their order; errors stand in the place of results.
    results: Optional[list[Any]] = None


class UnavailableError(GodwitError, ConnectionError):
    """The cluster did not answer or refused for the whole time-out. The operation was not executed; it is safe to repeat it."""


class TooFewCopiesError(UnavailableError):
    """A write was refused: fewer copies of its key are in step than cluster.copies_min. It is safe to repeat it later."""


class OutcomeUnknownError(GodwitError, TimeoutError):
    """A write was sent, and no answer came within the time-out. It was executed once, or not at all."""


class DeniedError(GodwitError, PermissionError):
    """The user lacks the right or the key, or the login was refused. Nothing was changed."""


class NoSpaceError(GodwitError):
    """The memory of the node is full. Nothing was changed."""


class TooLargeError(GodwitError, ValueError):
    """The value is too large, or would become so. Nothing was changed."""


class NotANumberError(GodwitError, ValueError):
    """The item to increment is not a number, or the sum has more than 64 bits. Nothing was changed."""


# For statuses that are not refusals of the operation: the error, and what to do.
_ERRORS: dict[int, tuple[type[GodwitError], str]] = {
    Status.NOT_A_NUMBER: (NotANumberError, "Store a decimal number of at most 64 bits there first"),
    Status.TOO_LARGE: (TooLargeError, "Store it in several items, or compress it"),
    Status.NO_SPACE: (NoSpaceError, "Delete items, let them expire, add nodes, or set 'storage.eviction: on'"),
    Status.NOT_OWNER: (UnavailableError, "{effect}. 'godwitctl cluster check' says what is wrong"),
    Status.RETRY: (UnavailableError, "{effect}. Try again later"),
    Status.UNAVAILABLE: (UnavailableError, "{effect}. 'godwitctl cluster check' says what is wrong"),
    Status.TOO_FEW_COPIES: (TooFewCopiesError, "{effect}. 'godwitctl cluster check' says what is wrong"),
    Status.DENIED: (DeniedError, "Give the client the login of a user of users.file who has this right and this key, "
                                 "and whose secret was not removed"),
    Status.UNKNOWN: (OutcomeUnknownError, "It may have been executed: read the key before you repeat it"),
    Status.TIMEOUT: (UnavailableError, "Try again, or give the client a longer time-out"),
    Status.NO_SERVER: (UnavailableError, "Nothing was sent. Check the address, or that the name has one, that godwitd runs there, "
                                         "that its UDP ports can be reached from here, that its data.allow admits this host, "
                                         "and that all given servers are of one cluster"),
    Status.INVALID_ARGUMENT: (UnavailableError, "Each server is ADDRESS, ADDRESS:PORT or [IPV6]:PORT, and not link-local"),
    Status.BUSY: (UnavailableError, "Wait for some of them first"),
    Status.CLOSED: (UnavailableError, "{effect}. Use a new client"),
    Status.VERSION_UNKNOWN: (GodwitError, "Install the libgodwit of the server's release"),
}


def _create(kind: type[GodwitError], text: str, key: Optional[bytes]) -> GodwitError:
    """The key is no argument of the exception, because repr() would show it."""
    error = kind(text)
    error.key = key
    return error


def error_of(status: int, what: str, effect: str = "Nothing was changed", *, key: Optional[bytes] = None) -> Exception:
    """The exception for a status of libgodwit that ended 'what'. 'effect' says what it has done if a node could not serve it."""
    text = LIBRARY.godwit_status_text(status).decode()
    if status == Status.NO_MEMORY:
        return MemoryError(f"{what}: {text}")
    if status == Status.SYSTEM_ERROR:
        text += f": {os.strerror(ctypes.get_errno())}"
    kind, advice = _ERRORS.get(status, (GodwitError, ""))
    return _create(kind, f"{what}: {text}. {advice.format(effect=effect)}".rstrip(". "), key)


def login_error_of(status: int, what: str, reason: str, key: Optional[bytes]) -> Exception:
    """The same where a failed login was the cause. 'reason' says why it has failed."""
    kind = DeniedError if status == Status.DENIED else UnavailableError
    if status == Status.TIMEOUT:
        what += f": {LIBRARY.godwit_status_text(status).decode()}"
    return _create(kind, f"{what}: the login has failed: {reason}. Check the Login's address and port, its CA, and its secret or "
                         "certificate", key)


def stranger_error_of(status: int, what: str, address: str, key: bytes) -> Exception:
    """The same where a node of another cluster has answered at 'address'."""
    return _create(UnavailableError, f"{what}: {LIBRARY.godwit_status_text(status).decode()}. The node at {address} belongs to another "
                                     "cluster, and is ignored. Check that this client's own cluster runs and can be reached", key)


def failure_of(results: list[Any]) -> Optional[Exception]:
    """The error to raise for several operations: one whose outcome is unknown before others; None if none failed."""
    failed = [result for result in results if isinstance(result, Exception)]
    if not failed:
        return None
    worst = next((error for error in failed if isinstance(error, OutcomeUnknownError)), failed[0])
    error = type(worst)(f"{len(failed)} of {len(results)} operations failed, such as {worst}")
    if isinstance(error, GodwitError):
        error.key = getattr(worst, "key", None)
        error.results = results
    return error
