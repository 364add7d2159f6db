"""An iterator over what the broker sends in pages."""

import asyncio
from collections import deque
from collections.abc import AsyncGenerator, AsyncIterator
from typing import Self

from .._core.batches import DEFAULT_MAX_RECORDS
from .._core.convert import whole


class Reader[Item]:
    """An async iterator that reads only as fast as you take its items. Cancelling a wait loses none.

    With `async with`, reading has begun when the block starts, and ends with the block.
    """

    def __init__(self, pages: AsyncGenerator[list[Item]]) -> None:
        self._pages = pages
        self._items: deque[Item] = deque()
        self._fetching: asyncio.Task[None] | None = None
        self._is_ended = False

    async def aclose(self) -> None:
        """End the iteration, also for a task that is waiting in it."""
        self._is_ended = True
        self._items.clear()
        if self._fetching and self._fetching.cancel():
            await asyncio.wait([self._fetching])
        await self._pages.aclose()

    async def __aenter__(self) -> Self:
        try:
            await self._wait_for_page()
        except BaseException:
            await self.aclose()
            raise
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> Item:
        if not self._items and not await self._fill():
            raise StopAsyncIteration
        return self._items.popleft()

    def batches(self, max_records: int = DEFAULT_MAX_RECORDS) -> AsyncIterator[list[Item]]:
        """Iterate over lists of the items that have arrived, without waiting for more. Records share a partition."""
        return _Batches(self, whole("max_records", max_records, 1))

    async def _take(self, count: int) -> list[Item]:
        await self._fill()
        return [self._items.popleft() for _ in range(min(count, len(self._items)))]

    async def _fill(self) -> bool:
        while not self._items and not self._is_ended:
            await self._wait_for_page()
        return bool(self._items)

    async def _wait_for_page(self) -> None:
        if self._fetching is None:
            self._fetching = asyncio.create_task(self._fetch())
            # If the program has given up waiting, asyncio need not log that the client was closed.
            self._fetching.add_done_callback(lambda task: task.cancelled() or task.exception())
        task = self._fetching
        await asyncio.wait([task])
        if not self._is_ended:
            task.result()

    async def _fetch(self) -> None:
        page = await anext(self._pages, None)
        self._is_ended |= page is None
        self._items.extend(page or ())
        # A failed task stays, so that later reads fail too.
        self._fetching = None


class _Batches[Item](AsyncIterator[list[Item]]):
    """Unlike a generator, it survives a cancelled wait."""

    def __init__(self, reader: Reader[Item], max_records: int) -> None:
        self._reader = reader
        self._max_records = max_records

    async def __anext__(self) -> list[Item]:
        if batch := await self._reader._take(self._max_records):
            return batch
        raise StopAsyncIteration
