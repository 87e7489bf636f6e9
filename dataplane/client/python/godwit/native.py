# SPDX-License-Identifier: BSD-3-Clause
"""The parts of godwit.h that the package uses, for ctypes. A unit test compares names, numbers and offsets with the header."""
import ctypes
import enum
import functools
import os
import struct
from typing import Any

KEY_SIZE_MAX = 250
TIMEOUT_MS_DEFAULT = 5000
TTL_MS_MAX = 2**32 - 1
TTL_SECONDS_MAX = 2**32 - 1
OP_TTL_SECONDS = 0x200
NO_VERSION = 2**64 - 1
TTL_NEVER = 2**64 - 1


class Status(enum.IntEnum):
    """enum godwit_status"""
    OK = 0
    NOT_FOUND = 1
    EXISTS_ALREADY = 2
    VERSION_MISMATCH = 3
    NOT_A_NUMBER = 4
    TOO_LARGE = 5
    NO_SPACE = 6
    BAD_REQUEST = 7
    UNSUPPORTED = 8
    NOT_OWNER = 9
    RETRY = 10
    UNAVAILABLE = 11
    TOO_FEW_COPIES = 14
    DENIED = 15
    UNKNOWN = 64
    TIMEOUT = 65
    NO_SERVER = 66
    INVALID_ARGUMENT = 67
    NO_MEMORY = 68
    BUSY = 69
    SYSTEM_ERROR = 70
    CLOSED = 71
    VERSION_UNKNOWN = 73


class Opcode(enum.IntEnum):
    """enum godwit_opcode"""
    GET = 1
    SET = 2
    DELETE = 3
    ADD = 4
    REPLACE = 5
    CAS = 6
    INCREMENT = 7
    APPEND = 8
    TOUCH = 9
    GET_AND_TOUCH = 10
    EXISTS = 11
    TTL = 12
    COUNT = 16
    PREPEND = 17
    GET_FLAGS = 0x101
    SET_FLAGS = 0x102
    ADD_FLAGS = 0x104
    REPLACE_FLAGS = 0x105
    CAS_FLAGS = 0x106
    CAS_KEEP_TTL = 0x906


class Options(ctypes.Structure):
    """struct godwit_options"""
    _fields_ = [
        ("struct_size", ctypes.c_size_t),
        ("timeout_ms", ctypes.c_uint32),
        ("connect_timeout_ms", ctypes.c_uint32),
        ("retry_interval_ms", ctypes.c_uint32),
        ("in_flight_max", ctypes.c_uint32),
        ("pending_max", ctypes.c_uint32),
        ("socket_buffer_bytes", ctypes.c_uint32),
        ("no_wait", ctypes.c_bool),
        ("local_address", ctypes.c_char_p),
    ]


class Login(ctypes.Structure):
    """struct godwit_login"""
    _fields_ = [
        ("struct_size", ctypes.c_size_t),
        ("admin", ctypes.c_char_p),
        ("ca_file", ctypes.c_char_p),
        ("secret", ctypes.c_char_p),
        ("cert_file", ctypes.c_char_p),
        ("key_file", ctypes.c_char_p),
        ("lifetime_s", ctypes.c_uint32),
        ("secret_file", ctypes.c_char_p),
    ]


class Operation(ctypes.Structure):
    """struct godwit_operation"""
    _fields_ = [
        ("opcode", ctypes.c_int),
        ("key", ctypes.c_char_p),
        ("key_size", ctypes.c_size_t),
        ("value", ctypes.c_char_p),
        ("value_size", ctypes.c_size_t),
        ("version", ctypes.c_uint64),
        ("ttl_ms", ctypes.c_uint32),
        ("has_initial", ctypes.c_bool),
        ("delta", ctypes.c_int64),
        ("initial", ctypes.c_int64),
    ]


class Result(ctypes.Structure):
    """struct godwit_result"""
    _fields_ = [
        ("status", ctypes.c_int),
        # A slice of this copies the bytes several times faster than ctypes.string_at() does.
        ("value", ctypes.POINTER(ctypes.c_char)),
        ("value_size", ctypes.c_size_t),
        ("version", ctypes.c_uint64),
        ("number", ctypes.c_int64),
        ("ttl_ms", ctypes.c_uint64),
    ]


# The same for struct.iter_unpack(), which reads many results twice as fast as ctypes does.
RESULT = struct.Struct("".join("P" if name == "value" else getattr(kind, "_type_") for name, kind in Result._fields_))


class Completion(ctypes.Structure):
    """struct godwit_completion"""
    _fields_ = [
        ("tag", ctypes.c_uint64),
        ("result", Result),
    ]


# This reads the tag, the status, the value and its size.
COMPLETION = struct.Struct(f"Q{RESULT.format[:3]}{RESULT.size - Result.version.offset}x")

CALLBACK = ctypes.CFUNCTYPE(None, ctypes.c_void_p, ctypes.POINTER(Result))

# What each function returns, and what it takes.
FUNCTIONS: dict[str, tuple[Any, ...]] = {
    "godwit_version": (ctypes.c_char_p,),
    "godwit_status_text": (ctypes.c_char_p, ctypes.c_int),
    "godwit_open": (ctypes.c_int, ctypes.POINTER(ctypes.c_void_p), ctypes.c_char_p, ctypes.POINTER(Options)),
    "godwit_open_sealed": (ctypes.c_int, ctypes.POINTER(ctypes.c_void_p), ctypes.c_char_p, ctypes.POINTER(Options), ctypes.c_void_p),
    "godwit_cluster_create": (ctypes.c_int, ctypes.POINTER(ctypes.c_void_p), ctypes.c_char_p, ctypes.c_void_p),
    "godwit_cluster_open": (ctypes.c_int, ctypes.POINTER(ctypes.c_void_p), ctypes.c_void_p, ctypes.POINTER(Options)),
    "godwit_cluster_release": (None, ctypes.c_void_p),
    "godwit_stranger": (ctypes.c_bool, ctypes.c_void_p, ctypes.c_char_p, ctypes.c_size_t),
    "godwit_close": (None, ctypes.c_void_p),
    "godwit_execute": (ctypes.c_size_t, ctypes.c_void_p, ctypes.c_void_p, ctypes.c_size_t, ctypes.c_void_p),
    "godwit_get_many": (ctypes.c_size_t, ctypes.c_void_p, ctypes.c_void_p, ctypes.c_size_t, ctypes.c_void_p),
    "godwit_set_many": (ctypes.c_size_t, ctypes.c_void_p, ctypes.c_void_p, ctypes.c_size_t, ctypes.c_uint32, ctypes.c_void_p),
    "godwit_remove_all": (ctypes.c_int, ctypes.c_void_p, ctypes.c_uint32),
    "godwit_operation_set_ttl": (ctypes.c_int, ctypes.c_void_p, ctypes.c_uint64),
    "godwit_submit": (ctypes.c_int, ctypes.c_void_p, ctypes.c_void_p, CALLBACK, ctypes.c_void_p),
    "godwit_flush": (None, ctypes.c_void_p),
    "godwit_process": (ctypes.c_size_t, ctypes.c_void_p),
    "godwit_enqueue": (ctypes.c_size_t, ctypes.c_void_p, ctypes.c_void_p, ctypes.c_size_t, ctypes.c_uint64, ctypes.c_void_p),
    "godwit_enqueue_gets": (ctypes.c_size_t, ctypes.c_void_p, ctypes.c_void_p, ctypes.c_size_t, ctypes.c_uint64, ctypes.c_void_p),
    "godwit_collect": (ctypes.c_size_t, ctypes.c_void_p, ctypes.c_void_p, ctypes.c_size_t),
    "godwit_cancel": (None, ctypes.c_void_p),
    "godwit_cancel_tags": (None, ctypes.c_void_p, ctypes.c_void_p, ctypes.c_size_t),
    "godwit_fd": (ctypes.c_int, ctypes.c_void_p),
    "godwit_timeout_ms": (ctypes.c_int, ctypes.c_void_p),
    "godwit_ping": (ctypes.c_int, ctypes.c_void_p, ctypes.c_char_p, ctypes.POINTER(ctypes.c_uint64)),
}
TLS_FUNCTIONS: dict[str, tuple[Any, ...]] = {
    "godwit_tls_create": (ctypes.c_int, ctypes.POINTER(ctypes.c_void_p), ctypes.POINTER(Login)),
    "godwit_tls_error": (ctypes.c_char_p, ctypes.c_void_p),
    "godwit_tls_copy_error": (None, ctypes.c_void_p, ctypes.c_char_p, ctypes.c_size_t),
    "godwit_tls_ticket_count": (ctypes.c_uint32, ctypes.c_void_p),
    "godwit_tls_destroy": (None, ctypes.c_void_p),
}


def library_path() -> str:
    return os.environ.get("GODWIT_LIBRARY") or os.path.join(os.path.dirname(__file__), "libgodwit.so")


def open_library(path: str, functions: dict[str, tuple[Any, ...]]) -> ctypes.CDLL:
    library = ctypes.CDLL(path, use_errno=True)
    for function, (result, *arguments) in functions.items():
        getattr(library, function).restype = result
        getattr(library, function).argtypes = arguments
    return library


@functools.cache
def load_tls() -> ctypes.CDLL:
    """The libgodwit-tls beside libgodwit. Only a client that logs in loads it, and OpenSSL with it."""
    folder, name = os.path.split(library_path())
    try:
        return open_library(os.path.join(folder, "libgodwit-tls" + name[name.find(".so"):]), TLS_FUNCTIONS)
    except (OSError, AttributeError) as error:
        raise ImportError(f"cannot load libgodwit-tls: {error}. Install OpenSSL 3 with its headers (libssl-dev), and then this package "
                          "again") from None


def load() -> ctypes.CDLL:
    """The libgodwit that was installed with the package, or the file in $GODWIT_LIBRARY."""
    try:
        return open_library(library_path(), FUNCTIONS)
    except (OSError, AttributeError) as error:
        raise ImportError(f"cannot load libgodwit: {error}. Run 'pip install dataplane/client/python' in a clone of Godwit, or set "
                          "GODWIT_LIBRARY to the path of a libgodwit.so of the same release") from None


LIBRARY = load()
VERSION: str = LIBRARY.godwit_version().decode()
