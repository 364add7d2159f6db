"""The Produce call of one topic. It stores each record once and in order, through broken calls."""

import asyncio
import random
from collections import deque
from time import monotonic
from typing import TYPE_CHECKING

from .._errors import StreamBusError, broken, refused, send_timed_out
from .._proto import streambus_pb2 as pb
from .batch import BATCH_BYTES, Append, Batch
from .calls import Duplex, Retrier

if TYPE_CHECKING:
    from .producer import Producer

MAX_OPEN_APPENDS = 5
IDLE_SECONDS = 30.0


class TopicWriter:
    def __init__(self, owner: Producer, topic: str) -> None:
        self.waiting: deque[Batch] = deque()
        self._owner = owner
        self._topic = topic
        self._identity = pb.ProduceRequest.Open(topic=topic, producer=owner.transaction, can_resend=True)
        self._open: deque[Append] = deque()
        # The program may have seeded the shared generator.
        self._number = random.SystemRandom().getrandbits(31)
        self._max_bytes = BATCH_BYTES
        self._partition_count = 1
        self._call: Duplex[pb.ProduceResponse] | None = None
        self._was_opened = False
        self._limit: asyncio.Timeout | None = None
        self._expiry: asyncio.TimerHandle | None = None
        self._retrier = Retrier(owner.connection, f"The producer for {topic}")
        self._task: asyncio.Task[None] | None = None

    def wake(self) -> None:
        if self._task is None or self._task.done():
            self._task = asyncio.create_task(self._run())
        self._send_waiting(is_due=not self._open)

    async def end(self) -> None:
        """End an idle call in good order, because servers limit how often a client may cancel one."""
        if self._call and self._task:
            self._call.end()
            await asyncio.wait([self._task], timeout=1)

    def abandon(self, error: StreamBusError) -> None:
        if self._task:
            self._task.cancel()
        if self._expiry:
            self._expiry.cancel()
        self._was_opened = False
        self._fail(error)

    def time_out(self, batch: Batch, index: int, seconds: float) -> StreamBusError:
        """Return the error for a `send` that stops waiting. Withdraw its record, unless that may have been sent."""
        error = self._timed_out(seconds, may_be_stored=batch.is_final)
        if not batch.is_final:
            self._owner.seal(self._topic, batch)
            batch.withdrawn[index] = error
            if len(batch.withdrawn) == len(batch.sizes):
                self.waiting.remove(batch)
                self._fail_rest(batch, error)
                self._move_limit()
        return error

    async def _run(self) -> None:
        while self._oldest():
            try:
                async with asyncio.timeout(None) as self._limit:
                    self._move_limit()
                    await self._deliver(self._retrier)
            except TimeoutError:
                self._expire()
                # A record that arrives just as the idle time ends gets a new call.
                if self._open and self._open[0].batch.retries_until <= monotonic():
                    self._fail_open(self._timed_out(self._owner.timeout_seconds, may_be_stored=True))
            except StreamBusError as error:
                self._retrier.reset()
                self._fail(error)
            except BaseException as error:
                self._was_opened = False
                self._fail(broken(f"the call for the topic {self._topic} ended with {error!r}"))
                raise
            finally:
                self._limit = None
        self._owner.forget_if_idle(self._topic)

    async def _deliver(self, retrier: Retrier) -> None:
        while True:
            self._was_opened = False
            async with retrier.attempt():
                if self._owner.transaction and self._owner.failure:
                    return self._fail(self._owner.failure)
                call = retrier.duplex(pb.ProduceRequest(open=self._identity), pb.ProduceResponse)
                try:
                    while response := await call.receive():
                        self._receive(call, response, retrier)
                    return None
                finally:
                    self._call = None

    def _receive(self, call: Duplex[pb.ProduceResponse], response: pb.ProduceResponse, retrier: Retrier) -> None:
        self._identity.marks.update(response.marks)
        self._partition_count = response.partition_count or self._partition_count
        self._max_bytes = response.max_append_bytes or self._max_bytes
        match response.WhichOneof("kind"):
            case "opened":
                self._identity.producer = response.opened.producer
                self._call, self._was_opened = call, True
                if not self._oldest():
                    retrier.note_progress()
                for append in self._open:
                    call.send(append.request)
            case "resend":
                self._skip(response.resend)
                for append in self._open:
                    call.send(append.request)
            case "appended":
                self._require_oldest(response.appended.number)
                retrier.note_progress()
                self._settle(self._open.popleft(), response.appended.places)
            case _:
                return
        self._send_waiting(is_due=True)

    def _require_oldest(self, number: int) -> None:
        if not self._open or self._open[0].request.append.number != number:
            raise broken(f"the broker answered the append {number} out of turn")

    def _skip(self, resend: pb.ProduceResponse.Resend) -> None:
        self._require_oldest(resend.number)
        append = self._open[0]
        append.request.append.skips.extend(resend.skips)
        for refusal in () if append.is_overdue else resend.refusals:
            error = refused(refusal.problem.name, refusal.problem.message, refusal.problem.remedy)
            self._owner.refuse(self._topic, append.batch, append.indexes[refusal.index], error)

    def _send_waiting(self, *, is_due: bool) -> None:
        """Send the full batches. If it `is_due`, also send the last one."""
        limits = (self._max_bytes, self._partition_count)
        while self._call and len(self._open) < MAX_OPEN_APPENDS and len(self.waiting) > (0 if is_due else 1):
            batch = self.waiting[0]
            self._owner.seal(self._topic, batch)
            batch.finalize()
            if not batch.sizes:
                # Ctrl-C interrupted its first record.
                self._owner.settle(self._topic, self.waiting.popleft(), range(0), pb.Places())
                continue
            if self._open and (self._open[0].is_alone or batch.is_doubtful(batch.taken, *limits)):
                break
            append = batch.take(*limits)
            if batch.taken == len(batch.sizes):
                self.waiting.popleft()
            append.request.append.number = self._number
            append.request.append.partition_count = self._partition_count
            self._number += 1
            self._open.append(append)
            self._call.send(append.request)
        self._move_limit()

    def _move_limit(self) -> None:
        loop = asyncio.get_running_loop()
        if self._limit and not self._limit.expired():
            oldest = self._oldest()
            self._limit.reschedule(loop.time() + (oldest.retries_until - monotonic() if oldest else IDLE_SECONDS))
        if self._expiry:
            self._expiry.cancel()
        awaited = next((append.batch for append in self._open if not append.is_overdue), None)
        if awaited or self.waiting:
            self._expiry = loop.call_later((awaited or self.waiting[0]).deadline - monotonic(), self._expire)

    def _oldest(self) -> Batch | None:
        return self._open[0].batch if self._open else self.waiting[0] if self.waiting else None

    def _expire(self) -> None:
        """Report the records whose time is up."""
        now, seconds = monotonic(), self._owner.timeout_seconds
        for append in self._open:
            if append.batch.deadline <= now:
                self._settle(append, self._timed_out(seconds, may_be_stored=True))
                append.is_overdue = True
        while self.waiting and self.waiting[0].deadline <= now:
            self._fail_rest(self.waiting.popleft(), self._timed_out(seconds, may_be_stored=False))
        self._move_limit()

    def _timed_out(self, seconds: float, *, may_be_stored: bool) -> StreamBusError:
        message = self._retrier.describe_timeout(f"a record for the topic {self._topic}", seconds)
        return send_timed_out(message, may_be_stored=may_be_stored)

    def _settle(self, append: Append, answer: pb.Places | StreamBusError) -> None:
        if not append.is_overdue:
            self._owner.settle(self._topic, append.batch, append.indexes, answer)

    def _fail(self, error: StreamBusError) -> None:
        # Count first: a thread that sees the failure may add a record, which deserves its own attempt.
        waiting_count = 0 if self._was_opened else len(self.waiting)
        self._fail_open(error)
        for _ in range(waiting_count):
            self._fail_rest(self.waiting.popleft(), error)

    def _fail_open(self, error: StreamBusError) -> None:
        while self._open:
            self._settle(self._open.popleft(), error)
        if not self._owner.transaction:
            self._identity = pb.ProduceRequest.Open(topic=self._topic, can_resend=True)

    def _fail_rest(self, batch: Batch, error: StreamBusError) -> None:
        self._owner.seal(self._topic, batch)
        batch.finalize()
        self._owner.settle(self._topic, batch, batch.take_rest(), error)
