"""Sending records, for clients and transactions."""

from .._core.batch import Batch
from .._core.producer import MAX_UNANSWERED_BYTES, Producer
from .._types import Data, Headers, Place
from . import bridge


class Receipt:
    """The coming answer for a record."""

    __slots__ = ("_batch", "_index")

    def __init__(self, batch: Batch, index: int) -> None:
        self._batch = batch
        self._index = index

    def done(self) -> bool:
        """Return whether the answer has arrived."""
        return self._batch.done.done()

    def result(self, timeout: float | None = None) -> Place:
        """Wait for the record's place, or raise its error. After `timeout` seconds, raise TimeoutError."""
        self._batch.done.result(timeout)
        return self._batch.place(self._index)


class Sender:
    """What a client and a transaction have in common."""

    def __init__(self, producer: Producer) -> None:
        self._producer = producer

    def send(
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
        order. The default of `timestamp_ms` is the broker's time. Ctrl-C doesn't withdraw the record.
        """
        if self._producer.unanswered_bytes >= MAX_UNANSWERED_BYTES or bridge.is_forked:
            bridge.wait(self._producer.wait_for_room())
        batch, index = self._producer.add(topic, value, key, headers, partition, timestamp_ms, is_unattended=False)
        return Receipt(batch, index).result()

    def write(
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
        if self._producer.unanswered_bytes >= MAX_UNANSWERED_BYTES or bridge.is_forked:
            bridge.wait(self._producer.wait_for_room())
        batch, index = self._producer.add(topic, value, key, headers, partition, timestamp_ms, is_unattended=True)
        return Receipt(batch, index)

    def flush(self) -> None:
        """Wait for the answers to all records so far. Raise the first failure of a `write` since the last flush."""
        bridge.wait(self._producer.flush())
