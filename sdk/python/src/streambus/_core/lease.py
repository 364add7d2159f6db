"""A member's lease on a partition, and the turns in which a handler gets its records."""

import asyncio
import inspect
import time
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from contextvars import ContextVar
from typing import TYPE_CHECKING

from .._errors import usage
from .._proto import streambus_pb2 as pb
from .._types import Record
from . import tracing
from .calls import Duplex, is_cancelling
from .convert import MAX_INT32, from_record

if TYPE_CHECKING:
    from .member import Member

TURN_SECONDS = 0.1
FULL_DELIVERY_RECORDS = 1000
_NO_SPAN = nullcontext()

current_turn: ContextVar["Turn | None"] = ContextVar("streambus_turn", default=None)


class Lease:
    def __init__(self, grant: pb.ConsumeResponse.Lease, call: Duplex[pb.ConsumeResponse]) -> None:
        self.grant = grant
        self.call = call
        self.partition = (grant.topic, grant.partition)
        self.deliveries: deque[pb.Delivery] = deque()
        # The first unfinished record of the first delivery.
        self.index = 0
        self.next_offset = self._acked_offset = grant.offset
        self.max_turn_records = MAX_INT32
        self.is_revoked = False
        self.is_dropped = False

    def add(self, delivery: pb.Delivery) -> None:
        """Join waiting deliveries, so that they can share a transaction. The first may be in a handler's hands."""
        if len(self.deliveries) > 1 and len(self.deliveries[-1].records) < FULL_DELIVERY_RECORDS:
            self.deliveries[-1].MergeFrom(delivery)
        else:
            self.deliveries.append(delivery)

    def acknowledge(self) -> None:
        self._acked_offset = self.next_offset
        self.call.send(pb.ConsumeRequest(ack={"lease": self.grant.id, "next_offset": self._acked_offset}))

    def acknowledge_progress(self) -> None:
        if self.next_offset != self._acked_offset:
            self.acknowledge()


class Turn:
    """Up to 100 ms of one delivery. A blocking handler changes threads once for a turn, and not for each record."""

    def __init__(self, member: "Member", lease: Lease) -> None:
        self.member = member
        self.lease = lease
        self.delivery = lease.deliveries[0]
        self.started = 0
        self.busy_since = time.monotonic()
        self.failure: BaseException | None = None
        # In a transaction, records are finished only by the commit.
        self.is_atomic = False
        self.is_handling = False
        self._index = lease.index
        self.next_offset = lease.next_offset if self.delivery.records else self.delivery.next_offset
        self._tracer = tracing.find_tracer()

    def run(self, handler: Callable[..., object], *arguments: object) -> None:
        with self._handling():
            for record in self._records():
                with self._span(record):
                    result = handler(record, *arguments)
                if result is not None and inspect.iscoroutine(result):
                    result.close()
                    self.member.stop(error := usage("the handler is async", "Use streambus.aio, or a plain function."))
                    raise error

    async def run_async(self, handler: Callable[..., object], *arguments: object) -> None:
        with self._handling():
            for record in self._records():
                with self._span(record):
                    result = handler(record, *arguments)
                    if inspect.isawaitable(result):
                        await result
        if isinstance(self.failure, asyncio.CancelledError) and is_cancelling():
            raise self.failure

    def finish(self) -> None:
        """Count the handled records as finished."""
        self.lease.index, self.lease.next_offset = self._index, self.next_offset

    @contextmanager
    def _handling(self) -> Iterator[None]:
        token = current_turn.set(self)
        self.is_handling = True
        try:
            yield
        except (Exception, asyncio.CancelledError) as error:
            self.failure = error
        except BaseException as error:
            # SystemExit and KeyboardInterrupt are meant for the program, and say nothing about the record.
            self.failure = error
            self.member.stop(error)
        finally:
            self.is_handling = False
            current_turn.reset(token)

    def _records(self) -> Iterator[Record]:
        lease, records = self.lease, self.delivery.records
        first_offset, count = lease.grant.offset, len(records)
        self.busy_since = time.monotonic()
        deadline = self.busy_since + TURN_SECONDS
        for index in range(lease.index, min(count, lease.index + lease.max_turn_records)):
            if lease.is_revoked or lease.is_dropped or self.member.is_stopping or self.busy_since >= deadline:
                return
            record = records[index]
            offset = record.offset
            self.started += 1
            yield from_record(record, *lease.partition, lease.grant.attempt if offset == first_offset else 1)
            self._index = index + 1
            self.next_offset = self.delivery.next_offset if self._index == count else offset + 1
            self.busy_since = time.monotonic()
            if not self.is_atomic:
                self.finish()

    def _span(self, record: Record) -> AbstractContextManager[None]:
        return tracing.processing(self._tracer, self.member.group, record) if self._tracer else _NO_SPAN
