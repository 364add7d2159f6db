"""The result of a blocking `write`."""

import threading
from concurrent.futures import Future
from typing import TYPE_CHECKING

from .._core.batch import Batch
from .._core.calls import log
from .._errors import StreamBusError
from .._types import Place
from . import bridge

_setup_lock = threading.Lock()


class Receipt(Future[Place]):
    """The coming answer for a record, as a `concurrent.futures.Future` that can't be cancelled.

    Callbacks run on the client's own thread, so they must be quick, and can't wait for the client.
    """

    __slots__ = ("_batch", "_index")

    def __init__(self, batch: Batch, index: int) -> None:
        # Setting up a Future costs about as much as the rest of a write, so `__getattr__` does it on demand.
        self._batch = batch
        self._index = index

    def done(self) -> bool:
        """Return whether the answer has arrived."""
        return self._batch.done.done()

    def cancel(self) -> bool:
        """Return False, because the record is on its way."""
        return False

    def result(self, timeout: float | None = None) -> Place:
        """Wait for the record's place, or raise its error. After `timeout` seconds, raise TimeoutError."""
        self._wait(timeout)
        return self._batch.place(self._index)

    def exception(self, timeout: float | None = None) -> StreamBusError | None:
        """Wait as `result` does, and return the record's error, or None if it is stored."""
        self._wait(timeout)
        outcome = self._batch.outcome(self._index)
        return outcome if isinstance(outcome, StreamBusError) else None

    def _wait(self, timeout: float | None) -> None:
        if not self.done():
            bridge.require_may_block()
            self._batch.done.result(timeout)

    def _set_up(self) -> None:
        blank: Future[Place] = Future()
        blank.set_running_or_notify_cancel()
        with _setup_lock:
            if vars(self).keys() >= vars(blank).keys():
                return
            # Other threads must see all of its fields, or none.
            vars(self).update(vars(blank))
        self._batch.done.add_done_callback(self._resolve)

    def _resolve(self, _: object) -> None:
        outcome = self._batch.outcome(self._index)
        try:
            if isinstance(outcome, StreamBusError):
                self.set_exception(outcome)
            else:
                self.set_result(outcome)
        except BaseException:
            if bridge.may_block():
                raise
            # SystemExit would end the event loop of all clients.
            log.exception("A receipt's callback failed")

    if not TYPE_CHECKING:

        def __getattr__(self, name: str) -> object:
            if name.startswith("_") and not name.startswith("__"):
                self._set_up()
            return object.__getattribute__(self, name)
