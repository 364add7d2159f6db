"""Sending records, for clients and transactions."""

from contextlib import suppress
from time import monotonic

from .._core.producer import MAX_UNANSWERED_BYTES, Producer
from .._types import Data, Headers, Place
from . import bridge
from .receipt import Receipt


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
        timeout: float | None = None,
    ) -> Place:
        """Send a record, and wait until it is stored. The client retries until the timeout, and stores it once.

        A value of None is a tombstone. Without `partition` the key chooses one, so records with one key keep their
        order. The default of `timestamp_ms` is the broker's time. Ctrl-C doesn't withdraw the record.

        Raises:
            SendTimeoutError: There was no answer within `timeout` seconds, which can shorten the client's
                `send_timeout`. The error says whether the record may still be stored.
        """
        producer = self._producer
        seconds = producer.seconds_for(timeout)
        deadline = monotonic() + seconds
        bridge.require_may_block()
        if producer.unanswered_bytes >= MAX_UNANSWERED_BYTES:
            bridge.wait(producer.wait_for_room(topic, seconds))
        batch, index = producer.add(topic, value, key, headers, partition, timestamp_ms, is_unattended=False)
        with suppress(TimeoutError):
            batch.done.result(deadline - monotonic())
            return batch.place(index)
        return bridge.wait(producer.time_out(topic, batch, index, seconds))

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
            bridge.wait(self._producer.wait_for_room(topic))
        batch, index = self._producer.add(topic, value, key, headers, partition, timestamp_ms, is_unattended=True)
        return Receipt(batch, index)

    def flush(self) -> None:
        """Wait for the answers to all records so far. Raise the first failure of a `write` since the last flush."""
        bridge.wait(self._producer.flush())
