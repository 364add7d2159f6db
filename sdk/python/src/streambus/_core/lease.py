"""A member's lease on a partition, and the turns in which a handler gets its records."""

import inspect
import time
from collections import deque
from collections.abc import Callable, Generator, Iterator
from contextlib import AbstractContextManager, closing, nullcontext
from typing import TYPE_CHECKING

from .._proto import streambus_pb2 as pb
from .._types import Record, TopicPartition
from . import tracing
from .calls import Duplex
from .convert import MAX_INT32, from_record
from .job import Job

if TYPE_CHECKING:
    from .member import Member

TURN_SECONDS = 0.1
FULL_DELIVERY_RECORDS = 1000
_NO_SPAN = nullcontext()


class Lease:
    def __init__(self, grant: pb.ConsumeResponse.Lease, call: Duplex[pb.ConsumeResponse]) -> None:
        self.grant = grant
        self.call = call
        self.partition = TopicPartition(grant.topic, grant.partition)
        self.deliveries: deque[pb.Delivery] = deque()
        # The first unfinished record of the first delivery.
        self.index = 0
        self.next_offset = self._acked_offset = grant.offset
        self.max_turn_records = MAX_INT32
        self.is_revoked = False
        self.keeps_partition = False
        self.is_dropped = False

    def add(self, delivery: pb.Delivery) -> None:
        """Join waiting deliveries, so that they can share a transaction. The first may be in a handler's hands."""
        if len(self.deliveries) > 1 and len(self.deliveries[-1].records) < FULL_DELIVERY_RECORDS:
            self.deliveries[-1].MergeFrom(delivery)
        else:
            self.deliveries.append(delivery)

    def gather(self, count: int) -> None:
        """Join waiting deliveries to the first, until it has `count` unfinished records."""
        first = self.deliveries[0]
        if len(self.deliveries) > 1 and len(first.records) - self.index < count:
            # A new message lets go of the finished records' memory.
            joined = pb.Delivery(records=first.records[self.index :])
            self.deliveries.popleft()
            while self.deliveries and len(joined.records) < count:
                joined.MergeFrom(self.deliveries.popleft())
            self.deliveries.appendleft(joined)
            self.index = 0

    def acknowledge(self) -> None:
        self._acked_offset = self.next_offset
        self.call.send(pb.ConsumeRequest(ack={"lease": self.grant.id, "next_offset": self._acked_offset}))

    def acknowledge_progress(self) -> None:
        if self.next_offset != self._acked_offset:
            self.acknowledge()


class Turn(Job):
    """Up to 100 ms of one delivery, or one batch. A blocking handler changes threads only once for a turn."""

    def __init__(self, member: Member, lease: Lease) -> None:
        super().__init__(member)
        self.lease = lease
        self.delivery = lease.deliveries[0]
        self.started = 0
        # In a transaction, records are finished only by the commit.
        self.is_atomic = False
        # The failure has ended a plain loop, so it counts although the member is stopping.
        self.has_caused_stop = False
        self._first_index = self._index = lease.index
        self._batch_records = 0
        self.next_offset = lease.next_offset if self.delivery.records else self.delivery.next_offset
        self._tracer = tracing.find_tracer()

    def make_batch(self, max_records: int) -> None:
        """Have the handler called once, with a list."""
        lease = self.lease
        self._batch_records = min(max_records, lease.max_turn_records)
        if not lease.is_dropped:
            lease.gather(self._batch_records)
            self.delivery = lease.deliveries[0]
            self._first_index = self._index = lease.index

    def run(self, handler: Callable[..., object], *arguments: object) -> None:
        with self._handling():
            for item in self._batch() if self._batch_records else self._records():
                with self._span(item):
                    result = handler(item, *arguments)
                if result is not None:
                    self._refuse_coroutine(result, "the handler")

    async def run_async(self, handler: Callable[..., object], *arguments: object) -> None:
        with self._handling():
            for item in self._batch() if self._batch_records else self._records():
                with self._span(item):
                    result = handler(item, *arguments)
                    if inspect.isawaitable(result):
                        await result
        self._pass_on_cancellation()

    def iterate(self) -> Generator[Record]:
        """Yield the records to a plain loop. Asking for the next finishes the last."""
        if not self._tracer:
            yield from self._records()
            return
        with closing(self._records()) as records:
            for record in records:
                # The span isn't made active, because the loop may continue in another context.
                span = tracing.start_process(self._tracer, self.member.group, record)
                try:
                    yield record
                finally:
                    tracing.end_process(span, self.failure)

    def finish(self) -> None:
        """Count the handled records as finished."""
        self.lease.index, self.lease.next_offset = self._index, self.next_offset

    def finish_started(self) -> None:
        records = self.delivery.records
        self._index = self._first_index + self.started
        is_last = self._index == len(records)
        self.next_offset = self.delivery.next_offset if is_last else records[self._index - 1].offset + 1
        self.finish()

    def resize(self) -> BaseException | None:
        """Size the lease's next turn. If several records failed together, take back the failure, and return it."""
        lease, failure = self.lease, self.failure
        if failure is None:
            lease.max_turn_records = min(2 * lease.max_turn_records, MAX_INT32)
        elif self.started > 1 and failure is not self.member.failure:
            lease.max_turn_records, self.failure = self.started // 2, None
            return failure
        return None

    def _batch(self) -> Iterator[list[Record]]:
        lease, grant = self.lease, self.lease.grant
        if lease.is_revoked or lease.is_dropped or self.member.is_stopping:
            return
        records = self.delivery.records[self._index : self._index + self._batch_records]
        self.started, self.busy_since = len(records), time.monotonic()
        first_offset, attempt = grant.offset, grant.attempt
        yield [from_record(one, *lease.partition, attempt if one.offset == first_offset else 1) for one in records]
        self.finish_started()

    def _records(self) -> Generator[Record]:
        lease, records = self.lease, self.delivery.records
        first_offset, count = lease.grant.offset, len(records)
        topic, partition = lease.partition
        self.busy_since = time.monotonic()
        deadline = self.busy_since + TURN_SECONDS
        for index in range(lease.index, min(count, lease.index + lease.max_turn_records)):
            if lease.is_revoked or lease.is_dropped or self.member.is_stopping or self.busy_since >= deadline:
                return
            record = records[index]
            offset = record.offset
            self.started += 1
            yield from_record(record, topic, partition, lease.grant.attempt if offset == first_offset else 1)
            self._index = index + 1
            self.next_offset = self.delivery.next_offset if self._index == count else offset + 1
            self.busy_since = time.monotonic()
            if not self.is_atomic:
                self.finish()

    def _span(self, item: Record | list[Record]) -> AbstractContextManager[None]:
        return tracing.processing(self._tracer, self.member.group, item) if self._tracer else _NO_SPAN
