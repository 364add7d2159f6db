"""Sending records, for clients and transactions."""

import asyncio
from contextlib import suppress
from time import monotonic

from .._core.producer import MAX_UNANSWERED_BYTES, Producer
from .._types import Data, Headers, Place
from ._receipt import Receipt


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
        timeout: float | None = None,
    ) -> Place:
        """Send a record, and wait until it is stored. The client retries until the timeout, and stores it once.

        A value of None is a tombstone. Without `partition` the key chooses one, so records with one key keep their
        order. The default of `timestamp_ms` is the broker's time. Cancelling the wait doesn't withdraw the record.

        Raises:
            SendTimeoutError: There was no answer within `timeout` seconds, which can shorten the client's
                `send_timeout`. The error says whether the record may still be stored.
        """
        producer = self._producer
        seconds = producer.seconds_for(timeout)
        deadline = monotonic() + seconds
        if producer.unanswered_bytes >= MAX_UNANSWERED_BYTES:
            await producer.wait_for_room(topic, seconds)
        batch, index = producer.add(topic, value, key, headers, partition, timestamp_ms, is_unattended=False)
        with suppress(TimeoutError):
            async with asyncio.timeout(deadline - monotonic()):
                return await Receipt(batch, index)
        return await producer.time_out(topic, batch, index, seconds)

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
            await self._producer.wait_for_room(topic)
        batch, index = self._producer.add(topic, value, key, headers, partition, timestamp_ms, is_unattended=True)
        if index % 128 == 127 or index == 0:
            # A loop of writes must let the event loop send them.
            await asyncio.sleep(0)
        return Receipt(batch, index)

    async def flush(self) -> None:
        """Wait for the answers to all records so far. Raise the first failure of a `write` since the last flush."""
        await self._producer.flush()
