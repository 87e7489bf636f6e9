# SPDX-License-Identifier: BSD-3-Clause
"""What the methods of AsyncClient return: a future that asyncio also accepts as a coroutine."""
from asyncio import Future
from typing import Any, Coroutine, Optional, Protocol, TypeVar

T = TypeVar("T")


class _Client(Protocol):
    def _withdraw(self, tag: int) -> None: ...


class _DrivenFuture(Future[T]):
    """A task can drive this future, but asyncio does not take it for a coroutine, because it lacks close()."""
    # Only a call with operations in the library has these. Two slots cost much less than a done callback for each call.
    __slots__ = ("_client", "_tag")
    _client: _Client
    _tag: int

    def cancel(self, msg: Any = None) -> bool:
        """Tells the client first, so that the operations are withdrawn before a task that awaits the call can try again."""
        if not self.done() and hasattr(self, "_tag"):
            self._client._withdraw(self._tag)
        return super().cancel(msg)

    def send(self, _: None) -> Any:
        return next(self.__await__())

    def throw(self, error: Any, value: Any = None, _: Any = None) -> Any:
        self.cancel()
        raise value if isinstance(value, BaseException) else error


class Call(_DrivenFuture[T], Coroutine[Any, Any, T]):
    """A call that is under way, whether or not somebody awaits it."""

    def close(self) -> None:
        self.cancel()

    def __hash__(self) -> int:
        """asyncio.wait() refuses whatever create_task() accepts. It puts its arguments into a set first, so a call that is put into
        a set is only a future from then on."""
        self.__class__ = _DrivenFuture  # type: ignore[assignment]
        return hash(self)


def call_of(work: Future[T], given: Optional[Call[T]] = None) -> Call[T]:
    """Returns a new call, or the given one, which ends as 'work' does. Cancelling one cancels the other."""
    def finish(_: object) -> None:
        if work.cancelled() or call.done():
            call.cancel()
        elif error := work.exception():
            call.set_exception(error)
        else:
            call.set_result(work.result())

    call: Call[T] = given or Call(loop=work.get_loop())
    work.add_done_callback(finish)
    call.add_done_callback(lambda _: work.cancel())
    return call
