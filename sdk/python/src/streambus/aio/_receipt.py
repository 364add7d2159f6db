"""The result of an async `write`."""

import asyncio
from collections.abc import Callable, Generator
from contextvars import Context, copy_context
from typing import Any, Self

from .._core.batch import Batch
from .._errors import StreamBusError
from .._types import Place


class Receipt:
    """The coming answer for a record. Awaiting it returns the record's place, or raises its error.

    It works like an `asyncio.Future` that can't be cancelled, also in `gather`, `wait`, `wait_for` and `as_completed`.
    """

    # Most receipts never get a callback, so `write` leaves `_callbacks` unset.
    __slots__ = ("_batch", "_callbacks", "_index")
    _callbacks: list[tuple[Callable[[Any], object], Context]]

    def __init__(self, batch: Batch, index: int) -> None:
        self._batch = batch
        self._index = index

    def done(self) -> bool:
        """Return whether the answer has arrived."""
        return self._batch.done.done()

    def cancel(self, msg: object = None) -> bool:
        """Return False, because the record is on its way."""
        return False

    def cancelled(self) -> bool:
        """Return False."""
        return False

    def result(self) -> Place:
        """Return the record's place, or raise its error. Before the answer, raise `asyncio.InvalidStateError`."""
        self._require_done()
        return self._batch.place(self._index)

    def exception(self) -> StreamBusError | None:
        """Return the record's error, or None if it is stored. Before the answer, raise `asyncio.InvalidStateError`."""
        self._require_done()
        outcome = self._batch.outcome(self._index)
        return outcome if isinstance(outcome, StreamBusError) else None

    def add_done_callback(self, callback: Callable[[Self], object], *, context: Context | None = None) -> None:
        """Have the event loop call `callback` with this receipt, once the answer has arrived."""
        loop = asyncio.get_running_loop()
        context = copy_context() if context is None else context
        if self.done():
            loop.call_soon(callback, self, context=context)
            return
        if not hasattr(self, "_callbacks"):
            self._callbacks = []
            self._batch.done.add_done_callback(lambda _: self._schedule_callbacks(loop))
        self._callbacks.append((callback, context))

    def remove_done_callback(self, callback: Callable[[Self], object]) -> int:
        """Remove a callback, and return how often it was there."""
        callbacks = getattr(self, "_callbacks", [])
        count = len(callbacks)
        callbacks[:] = [pair for pair in callbacks if pair[0] != callback]
        return count - len(callbacks)

    def __await__(self) -> Generator[Any, None, Place]:
        if not self.done():
            yield from asyncio.wrap_future(self._batch.done)
        return self._batch.place(self._index)

    def _require_done(self) -> None:
        if not self.done():
            raise asyncio.InvalidStateError("The record has no answer yet. Await the receipt first.")

    def _schedule_callbacks(self, loop: asyncio.AbstractEventLoop) -> None:
        for callback, context in self._callbacks:
            loop.call_soon(callback, self, context=context)
        self._callbacks.clear()
