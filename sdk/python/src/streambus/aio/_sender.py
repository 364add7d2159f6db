"""Sending records, for clients and transactions."""

import asyncio
from collections.abc import Generator
from typing import Any

from .._core.batch import Batch
from .._core.producer import MAX_UNANSWERED_BYTES, Producer
from .._types import Data, Headers, Place


class Receipt:
    """The coming answer for a record. Awaiting it returns the record's place, or raises its error."""

    __slots__ = ("_batch", "_index")

    def __init__(self, batch: Batch, index: int) -> None:
        self._batch = batch
        self._index = index

    def done(self) -> bool:
        """Return whether the answer has arrived."""
        return self._batch.done.done()

    def __await__(self) -> Generator[Any, None, Place]:
        if not self.done():
            yield from asyncio.wrap_future(self._batch.done)
        return self._batch.place(self._index)


class Sender:
    """What a client and a transaction have in common."""

    def __init__(self, producer: Producer) -> None:
        self._producer = producer

    async def send(
        self,
        topic: str,
        value: Data | None,
        *,
        key: Data | None = None,
        headers: Headers | None = None,
        partition: int | None = None,
        timestamp_ms: int | None = None,
    ) -> Place:
        """Send a record, and wait until it is stored. The client retries for two minutes, and stores it once.

        A value of None is a tombstone. Without `partition` the key chooses one, so records with one key keep their
        order. The default of `timestamp_ms` is the broker's time. Cancelling the wait doesn't withdraw the record.
        """
        await self._producer.wait_for_room()
        batch, index = self._producer.add(topic, value, key, headers, partition, timestamp_ms, is_unattended=False)
        return await Receipt(batch, index)

    async def write(
        self,
        topic: str,
        value: Data | None,
        *,
        key: Data | None = None,
        headers: Headers | None = None,
        partition: int | None = None,
        timestamp_ms: int | None = None,
    ) -> Receipt:
        """Like `send`, but wait only while 32 MiB are unanswered. The receipt and the next `flush` raise a failure."""
        if self._producer.unanswered_bytes >= MAX_UNANSWERED_BYTES:
            await self._producer.wait_for_room()
        batch, index = self._producer.add(topic, value, key, headers, partition, timestamp_ms, is_unattended=True)
        if index % 128 == 127 or index == 0:
            # A loop of writes must let the event loop send them.
            await asyncio.sleep(0)
        return Receipt(batch, index)

    async def flush(self) -> None:
        """Wait for the answers to all records so far. Raise the first failure of a `write` since the last flush."""
        await self._producer.flush()
