"""Gathers records for all topics, bounds their memory, and remembers failures.

`add` runs on the program's threads, because a hop to the event loop costs far more than a record. The rest runs on the
event loop.
"""

import asyncio
import threading
from time import monotonic

from grpc import StatusCode
from opentelemetry.trace import Tracer

from .._errors import InvalidArgumentError, StreamBusError, closed, send_timed_out, usage
from .._proto import streambus_pb2 as pb
from .._types import Data, Headers, Place
from . import tracing
from .batch import BATCH_BYTES, GATHER_SECONDS, Batch
from .calls import log
from .connection import Connection
from .convert import MAX_OFFSET, duration, optional_whole, to_bytes, to_headers
from .topic_writer import TopicWriter

MAX_RECORD_BYTES = 16 << 20
MAX_UNANSWERED_BYTES = 32 << 20
SLOW_CLOSE_SECONDS = 2


class Producer:
    def __init__(self, connection: Connection, transaction: str = "") -> None:
        self.connection = connection
        # The `producer` of a transaction, or empty.
        self.transaction = transaction
        self.timeout_seconds = connection.options.send_timeout
        self.unanswered_bytes = 0
        self.failure: StreamBusError | None = None
        self._loop = asyncio.get_running_loop()
        # It guards the writers, the batches that still take records, and the count of bytes.
        self._lock = threading.Lock()
        self._writers: dict[str, TopicWriter] = {}
        self._gathering: dict[str, Batch] = {}
        self._unanswered: set[Batch] = set()
        self._has_room = asyncio.Event()
        self._tracer: Tracer | None = None
        self._is_closed = False

    @property
    def has_sent(self) -> bool:
        return bool(self._writers)

    def add(
        self,
        topic: str,
        value: Data | None,
        key: Data | None,
        headers: Headers | None,
        partition: int | None,
        timestamp_ms: int | None,
        *,
        is_unattended: bool,
    ) -> tuple[Batch, int]:
        """Return the record's batch, and its index there."""
        value, key = to_bytes("value", value), to_bytes("key", key)
        size = 32 + len(value or b"") + len(key or b"")
        if topic not in self._gathering:
            self._tracer = tracing.find_tracer()
        span = extras = None
        if headers or self._tracer or partition is not None or timestamp_ms is not None:
            extras = pb.Record(
                partition=optional_whole("partition", partition),
                timestamp_ms=optional_whole("timestamp_ms", timestamp_ms, 0, MAX_OFFSET),
            )
            fields = to_headers(headers or ())
            span = tracing.start_send(self._tracer, topic, fields) if self._tracer else None
            size += sum(10 + len(field.key.encode()) + len(field.value) for field in fields)
            extras.headers.extend(fields)
        with self._lock:
            if not self._is_closed and size <= MAX_RECORD_BYTES:
                batch = self._gathering.get(topic)
                if batch is None or batch.size_bytes + size > BATCH_BYTES or monotonic() > batch.gathers_until:
                    batch = self._start_batch(topic)
                index = len(batch.sizes)
                try:
                    record = batch.records.add(key=key, value=value)
                    if extras is not None:
                        record.MergeFrom(extras)
                        batch.highest_partition = max(batch.highest_partition, extras.partition)
                    batch.sizes.append(size)
                except BaseException:
                    # Ctrl-C must not leave half a record behind.
                    del batch.records[index:], batch.sizes[index:]
                    raise
                batch.size_bytes += size
                self.unanswered_bytes += size
                batch.is_unattended |= is_unattended
                if span:
                    batch.spans[index] = span
                return batch, index
        error = self._refuse(topic, size)
        if span:
            tracing.end_send(span, error)
        raise error

    def seconds_for(self, timeout: float | None) -> float:
        """Return how long a `send` may take."""
        if timeout is None:
            return self.timeout_seconds
        if duration("timeout", timeout) > self.timeout_seconds:
            remedy = f"Use at most the client's send_timeout, {self.timeout_seconds:g}, or raise that in connect()."
            raise usage(f"timeout is {timeout!r}", remedy)
        return timeout

    async def wait_for_room(self, topic: str, seconds: float | None = None) -> None:
        # By default, the wait outlasts the records that fill the buffer.
        seconds = seconds or self.timeout_seconds + GATHER_SECONDS
        try:
            async with asyncio.timeout(seconds):
                while self.unanswered_bytes >= MAX_UNANSWERED_BYTES:
                    self._has_room.clear()
                    await self._has_room.wait()
        except TimeoutError:
            if self.unanswered_bytes < MAX_UNANSWERED_BYTES:
                return
            message = f"a record for the topic {topic} found no room within {seconds:g} seconds: 32 MiB are unanswered"
            raise self._spoil_transaction(send_timed_out(message, may_be_stored=False)) from None

    async def time_out(self, topic: str, batch: Batch, index: int, seconds: float) -> Place:
        """End the wait of a `send`. Raise its error, unless the answer has just arrived."""
        if batch.done.done():
            return batch.place(index)
        raise self._spoil_transaction(self._writers[topic].time_out(batch, index, seconds))

    async def flush(self) -> None:
        with self._lock:
            batches = list(self._unanswered)
        for batch in batches:
            await asyncio.wrap_future(batch.done)
        failure = self.failure
        if not self.transaction:
            self.failure = None
        if failure:
            raise failure.with_traceback(None)

    async def close(self) -> None:
        writers = self._stop_adding()
        text = "Closing waits for records that may still be stored, for up to `send_timeout`"
        warning = asyncio.get_running_loop().call_later(SLOW_CLOSE_SECONDS, log.warning, text)
        try:
            await self.flush()
            await asyncio.gather(*(writer.end() for writer in writers))
        finally:
            warning.cancel()
            self.abandon(closed())

    def abandon(self, error: StreamBusError) -> None:
        for writer in self._stop_adding():
            writer.abandon(error)

    def seal(self, topic: str, batch: Batch) -> None:
        """Let the batch take no more records."""
        with self._lock:
            if self._gathering.get(topic) is batch:
                del self._gathering[topic]

    def settle(self, topic: str, batch: Batch, indexes: range, answer: pb.Places | StreamBusError) -> None:
        if isinstance(answer, StreamBusError) and (batch.is_unattended or self.transaction):
            self.failure = self.failure or answer
            if not self.transaction:
                log.warning("%d record(s) for the topic %s failed: %s", len(indexes), topic, answer)
        batch.answer(indexes, answer)
        if batch.done.done():
            with self._lock:
                self._unanswered.discard(batch)
                self.unanswered_bytes -= batch.size_bytes
            self._has_room.set()

    def refuse(self, topic: str, batch: Batch, index: int, error: StreamBusError) -> None:
        """Fail one record. The rest of its append is still to be answered."""
        batch.refused[index] = error
        if batch.is_unattended:
            self.failure = self.failure or error
            log.warning("a record for the topic %s failed: %s", topic, error)

    def forget_if_idle(self, topic: str) -> None:
        with self._lock:
            # A transaction needs its marks until it ends.
            if not self._writers[topic].waiting and not self.transaction:
                del self._writers[topic]

    def _start_batch(self, topic: str) -> Batch:
        writer = self._writers.get(topic)
        if writer is None:
            writer = self._writers[topic] = TopicWriter(self, topic)
        batch = Batch(monotonic(), self.timeout_seconds)
        self._loop.call_soon_threadsafe(self._wake, writer)
        writer.waiting.append(batch)
        self._unanswered.add(batch)
        self._gathering[topic] = batch
        return batch

    def _wake(self, writer: TopicWriter) -> None:
        with self._lock:
            has_work = bool(writer.waiting)
        if has_work:
            writer.wake()

    def _stop_adding(self) -> list[TopicWriter]:
        with self._lock:
            self._is_closed = True
            return list(self._writers.values())

    def _refuse(self, topic: str, size: int) -> StreamBusError:
        if self._is_closed:
            ended = usage("the transaction has ended", "Use it only inside its `with` block or handler.")
            return ended if self.transaction else closed()
        message, remedy = f"a record for the topic {topic} has {size} bytes", "Keep records below 16 MiB."
        error = InvalidArgumentError(StatusCode.INVALID_ARGUMENT, "MESSAGE_TOO_LARGE", message, remedy)
        return self._spoil_transaction(error)

    def _spoil_transaction(self, error: StreamBusError) -> StreamBusError:
        if self.transaction:
            self.failure = self.failure or error
        return error
