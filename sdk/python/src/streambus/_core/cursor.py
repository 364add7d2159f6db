"""Hands a consumer's turns to a plain loop, one record at a time."""

import asyncio
from collections.abc import Callable, Generator
from concurrent.futures import Future
from typing import NamedTuple

from .._errors import StreamBusError, usage
from .._types import Record
from .lease import Turn
from .member import Member


class _Held(NamedTuple):
    turn: Turn
    records: Generator[Record]
    released: Future[None]


class Cursor:
    """`work` runs on the event loop, and calls `wake`. The rest runs where the program's loop does."""

    def __init__(self, member: Member, wake: Callable[[], None]) -> None:
        member.require_one_at_a_time("Use 1 for a loop, or pass a handler to run().")
        member.claim()
        self.member = member
        # The thread or task that asked for the last record.
        self.owner: object = None
        self._wake = wake
        self._held: _Held | None = None
        self._has_record = False
        self._has_left = False

    async def work(self, turn: Turn) -> None:
        if not self._has_left:
            released: Future[None] = Future()
            released.set_running_or_notify_cancel()
            self._held = _Held(turn, turn.iterate(), released)
            self._wake()
            await asyncio.wrap_future(released)

    def advance(self) -> Record | None:
        """Finish the last record. Return the next, or None if the loop must wait."""
        if (held := self._held) is None:
            return None
        record = next(held.records, None)
        self._has_record = record is not None
        if record is None:
            self._release(held)
        return record

    def commit(self) -> None:
        if self._has_left:
            raise not_looping()
        if self._held and self._has_record:
            self._held.turn.finish_started()
            self._has_record = False
            self.member.acknowledge_soon(self._held.turn.lease)

    def leave(self, error: BaseException | None = None) -> None:
        """Stop the member, and leave the last record unfinished. An error counts as a failed attempt at it."""
        held, self._has_left = self._held, True
        if held and self._has_record and isinstance(error, Exception) and not self.member.is_stopping:
            held.turn.failure, held.turn.has_caused_stop = error, True
        self.member.stop()
        if held:
            held.records.close()
            self._release(held)

    def _release(self, held: _Held) -> None:
        self._held, self._has_record = None, False
        held.released.set_result(None)


def not_looping() -> StreamBusError:
    return usage(
        "no loop is reading this consumer", "Call commit() inside the loop, or in the consumer's `with` block."
    )
