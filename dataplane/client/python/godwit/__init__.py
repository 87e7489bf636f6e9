# SPDX-License-Identifier: BSD-3-Clause
"""Client of Godwit, a partitioned in-memory key-value server.

    import godwit

    with godwit.Client("10.77.0.2") as client:
        client.set("user:7", b"Ada", ttl=3600)
        print(client.get("user:7"))

Client waits for results, AsyncClient is for asyncio. docs/reference/python.md in Godwit's sources has more.
"""
from godwit.aio import AsyncClient
from godwit.client import Client
from godwit.errors import (DeniedError, GodwitError, NoSpaceError, NotANumberError, OutcomeUnknownError, TooFewCopiesError,
                           TooLargeError, UnavailableError)
from godwit.handle import Login
from godwit.native import VERSION as __version__
from godwit.operation import Item, Operation

__all__ = [
    "AsyncClient",
    "Client",
    "DeniedError",
    "GodwitError",
    "Item",
    "Login",
    "NoSpaceError",
    "NotANumberError",
    "Operation",
    "OutcomeUnknownError",
    "TooFewCopiesError",
    "TooLargeError",
    "UnavailableError",
    "__version__",
]
