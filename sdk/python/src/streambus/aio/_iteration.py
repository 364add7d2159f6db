"""A plain loop over a consumer."""

import asyncio
from typing import Self

from .._core.cursor import Cursor
from .._core.member import Member
from .._types import Record


class Iteration:
    def __init__(self, member: Member) -> None:
        self._changed = asyncio.Event()
        self.cursor = Cursor(member, self._changed.set)
        self.task = member.start(self.cursor.work)
        self.task.add_done_callback(lambda _: self._changed.set())
        self._is_reported = False

    async def take(self) -> Record | None:
        """Return None when the member has left the group."""
        self.cursor.owner = asyncio.current_task()
        while (record := self.cursor.advance()) is None and not self.task.done():
            self._changed.clear()
            await self._changed.wait()
        return record

    def end_if_unattended(self) -> None:
        """End a loop that could never come back for its next record while this task waits for it."""
        owner = self.cursor.owner
        if not isinstance(owner, asyncio.Task) or owner is asyncio.current_task() or owner.done():
            self.cursor.leave()

    def raise_failure_once(self) -> None:
        if not self._is_reported:
            self._is_reported = True
            if (failure := self.task.exception() or self.cursor.member.failure) is not None:
                raise failure


class Records:
    """The iterator. A loop drops it when it is left, and nothing else shows that."""

    def __init__(self, iteration: Iteration) -> None:
        self._iteration = iteration

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Record:
        if (record := await self._iteration.take()) is None:
            self._iteration.raise_failure_once()
            raise StopAsyncIteration
        return record

    def __del__(self) -> None:
        if not self._iteration.task.done():
            self._iteration.cursor.leave()
