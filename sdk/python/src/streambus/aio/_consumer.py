"""Reading in a group."""

from collections.abc import AsyncIterator, Callable
from typing import Self

from .._core.batches import DEFAULT_MAX_RECORDS, in_batches
from .._core.cursor import not_looping
from .._core.member import Member, Work
from .._types import Record
from ._iteration import Iteration, Records


class Consumer:
    """A member of a group, from `Client.consumer`. It runs once: with a handler, or in an `async for` loop."""

    def __init__(self, member: Member) -> None:
        self._member = member
        self._iteration: Iteration | None = None
        # An `async with` block keeps the iterator alive, so that the block's end can see why the loop was left.
        self._kept: list[Records] | None = None

    async def run(self, handler: Callable[[Record], object]) -> None:
        """Call the handler for each record and await its result, until the consumer is stopped.

        A record is finished when the handler returns. If it raises, the record comes again after a pause. The handler
        must not block the event loop, which also sends the heartbeats.

        Cancelling the task, as `asyncio.run` does on Ctrl-C, works like `stop`. A second time cancels the handlers.
        """
        await self._run(lambda turn: turn.run_async(handler))

    async def run_batches(
        self, handler: Callable[[list[Record]], object], *, max_records: int = DEFAULT_MAX_RECORDS
    ) -> None:
        """Like `run`, but pass the handler the waiting records of one partition, without waiting for more.

        All are finished when the handler returns. If it raises, it gets half as many. Only a record that fails alone
        uses up an attempt.
        """
        await self._run(in_batches(lambda turn: turn.run_async(handler), max_records))

    def __aiter__(self) -> AsyncIterator[Record]:
        """Join the group, and yield its records until the consumer is stopped. Cancelling a wait loses none.

        A record is finished when you ask for the next, or call `commit`. Leaving the loop leaves the group. In an
        `async with` block the block's end does that, and an exception counts as a failed attempt at the unfinished
        record.
        """
        self._iteration = Iteration(self._member)
        self._member.iteration = self._iteration
        records = Records(self._iteration)
        if self._kept is not None:
            self._kept.append(records)
        return records

    def commit(self) -> None:
        """Finish the loop's current record, as before a `break`. This call doesn't wait for the broker."""
        if self._iteration is None:
            raise not_looping()
        self._iteration.cursor.commit()

    def stop(self) -> None:
        """Make `run` or the loop finish its records, commit, leave the group and end. This call doesn't wait."""
        self._member.stop()

    async def __aenter__(self) -> Self:
        self._kept = self._kept or []
        return self

    async def __aexit__(self, _: object, error: BaseException | None, __: object) -> None:
        if self._iteration is None:
            self.stop()
            return
        self._iteration.cursor.leave(error)
        self._kept = None
        await self._member.wait(self._iteration.task)
        if error is None:
            self._iteration.raise_failure_once()

    async def _run(self, work: Work) -> None:
        await self._member.run(work)
        if self._member.failure is not None:
            raise self._member.failure
