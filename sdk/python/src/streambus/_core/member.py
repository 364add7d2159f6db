"""The Consume call: stays in the group, and gives the leases their turns."""

import asyncio
import time
from collections.abc import Awaitable, Callable, Coroutine, Iterator
from typing import Any, Protocol
from weakref import WeakSet

from grpc import StatusCode

from .._errors import AbortedError, PermanentError, abortable, usage
from .._proto import streambus_pb2 as pb
from .._types import TopicPartition
from .assignment import Assignment, HookCall, Hooks
from .calls import Duplex, Retrier, log
from .connection import Connection
from .convert import MAX_INT32
from .job import Job
from .lease import Lease, Turn
from .reason import reason_of

type Work = Callable[[Turn], Awaitable[None]]
type RunHook = Callable[[HookCall], Awaitable[None]]

JOIN_SECONDS = 10.0
LEAVE_SECONDS = 5.0


class Iteration(Protocol):
    def end_if_unattended(self) -> None: ...


class Member:
    def __init__(self, connection: Connection, join: pb.ConsumeRequest.Join, concurrency: int, hooks: Hooks) -> None:
        self.group = join.group
        self.concurrency = concurrency
        self.is_stopping = False
        self.failure: BaseException | None = None
        self.task: asyncio.Task[None] | None = None
        # The plain loop that reads this member, which a client must end before it closes.
        self.iteration: Iteration | None = None
        self._is_claimed = False
        self._assignment = Assignment(hooks)
        self._connection = connection
        self._join = join
        self._loop = asyncio.get_running_loop()
        self._changed = asyncio.Event()
        self._call: Duplex[pb.ConsumeResponse] | None = None
        self._is_leaving = False
        self._is_abandoned = False
        self._leases: dict[int, Lease] = {}
        # The leases that wait for a turn or for their release, oldest first.
        self._queue: dict[Lease, None] = {}
        # These two are by partition, and outlast a call.
        self._running: dict[TopicPartition, Job] = {}
        self._progress: dict[TopicPartition, Lease] = {}
        self._enlisted: asyncio.Future[pb.ConsumeResponse.Enlisted] | None = None

    def stop(self, failure: BaseException | None = None) -> None:
        """Any thread or signal handler may call it."""
        self.failure = self.failure or failure
        if not self.is_stopping:
            self.is_stopping = True
            self._loop.call_soon_threadsafe(self._changed.set)

    def abandon(self) -> None:
        """Stop without waiting for the handlers, and leave the group. Any thread may call it."""
        self._is_abandoned = self.is_stopping = True
        self._loop.call_soon_threadsafe(self._changed.set)

    def acknowledge_soon(self, lease: Lease) -> None:
        """Any thread may call it."""
        self._loop.call_soon_threadsafe(lease.acknowledge_progress)

    def require_one_at_a_time(self, remedy: str) -> None:
        if self.concurrency != 1:
            raise usage(f"concurrency is {self.concurrency}", remedy)

    def claim(self) -> None:
        if self._is_claimed:
            raise usage(f"this consumer of {self.group} has already run", "Create another with client.consumer().")
        self._is_claimed = True

    def start(self, work: Work, run_hook: RunHook = HookCall.run_async) -> asyncio.Task[None]:
        """Join the group. Call `claim` first."""
        self.task = asyncio.create_task(self._run(work, run_hook))
        return self.task

    async def run(self, work: Work, run_hook: RunHook = HookCall.run_async) -> None:
        """Return after the stop. The caller must raise `failure`, which may be one that would end an event loop."""
        self.claim()
        await self.wait(self.start(work, run_hook))

    async def wait(self, task: asyncio.Task[None]) -> None:
        try:
            await asyncio.shield(task)
        except asyncio.CancelledError:
            self.stop()
            try:
                await asyncio.shield(task)
            except asyncio.CancelledError:
                self.abandon()
            raise

    async def enlist(self, turn: Turn, producer: str) -> None:
        if turn.lease.is_dropped:
            raise abortable("the consumer's call broke")
        self._enlisted = self._loop.create_future()
        enlist = pb.ConsumeRequest.Enlist(producer=producer, lease=turn.lease.grant.id, next_offset=turn.next_offset)
        turn.lease.call.send(pb.ConsumeRequest(enlist=enlist))
        answer = await self._enlisted
        if answer.HasField("problem"):
            raise AbortedError(StatusCode.ABORTED, answer.problem.name, answer.problem.message, answer.problem.remedy)

    async def _run(self, work: Work, run_hook: RunHook) -> None:
        async with asyncio.TaskGroup() as tasks:
            calls = tasks.create_task(self._stay_joined())
            jobs: WeakSet[asyncio.Task[None]] = WeakSet()
            while not self._is_abandoned:
                self._changed.clear()
                if is_idle_for_good := self.is_stopping and not self._running:
                    self._assignment.revoke_all()
                self._release_revoked()
                jobs.update(tasks.create_task(job) for job in self._next_jobs(work, run_hook))
                if is_idle_for_good and not self._running:
                    break
                await self._changed.wait()
            for task in jobs:
                task.cancel()
            self._is_leaving = True
            self._leave()
            await asyncio.wait([calls], timeout=LEAVE_SECONDS)
            if calls.cancel():
                log.warning("The consumer of %s stopped without an answer; some records may come again", self.group)

    def _leave(self) -> None:
        for lease in self._leases.values():
            # A handler of an earlier call may have finished the record at which this lease begins.
            earlier = self._progress.get(lease.partition, lease)
            if lease.deliveries and earlier.grant.topic_id == lease.grant.topic_id:
                lease.next_offset = max(lease.next_offset, min(earlier.next_offset, lease.deliveries[-1].next_offset))
            lease.acknowledge_progress()
        if self._call:
            self._call.end()

    def _release_revoked(self) -> None:
        for lease in [lease for lease in self._queue if lease.is_revoked and lease.partition not in self._running]:
            if not lease.keeps_partition:
                self._assignment.revoke(lease.partition, lease.grant.topic_id)
            if lease.partition not in self._assignment.due:
                lease.call.send(pb.ConsumeRequest(release={"lease": lease.grant.id, "next_offset": lease.next_offset}))
                self._progress.pop(lease.partition, None)
                self._drop(lease)

    def _next_jobs(self, work: Work, run_hook: RunHook) -> Iterator[Coroutine[Any, Any, None]]:
        """Hooks come first, so a partition's records never start while one of its hooks is due."""
        for partition in list(self._assignment.due):
            if self._may_start(partition):
                self._running[partition] = call = HookCall(self, self._assignment.take_hook(partition), partition)
                yield self._call_hook(call, run_hook)
        for lease in list(self._queue):
            if self._may_start(lease.partition) and not self.is_stopping:
                del self._queue[lease]
                self._progress[lease.partition] = lease
                self._running[lease.partition] = turn = Turn(self, lease)
                yield self._take_turn(turn, work)

    def _may_start(self, partition: TopicPartition) -> bool:
        return len(self._running) < self.concurrency and partition not in self._running

    async def _call_hook(self, call: HookCall, run_hook: RunHook) -> None:
        try:
            await run_hook(call)
            if call.failure is not None and call.failure is not self.failure:
                text = "A rebalance hook of %s failed at topic %s, partition %d, so the consumer stops"
                log.warning(text, self.group, *call.partition, exc_info=call.failure)
                self.stop(call.failure)
        finally:
            del self._running[call.partition]
            self._changed.set()

    async def _take_turn(self, turn: Turn, work: Work) -> None:
        lease = turn.lease
        try:
            if turn.delivery.records:
                await work(turn)
            else:
                turn.finish()
            if not lease.is_dropped:
                self._report(turn)
                # Handlers that never suspend would otherwise queue requests faster than the event loop sends them.
                await lease.call.drain()
        except Exception as error:
            self.stop(error)
        finally:
            del self._running[lease.partition]
            self._queue.pop(lease, None)
            if not lease.is_dropped and (lease.deliveries or lease.is_revoked):
                self._queue[lease] = None
            self._changed.set()

    def _report(self, turn: Turn) -> None:
        lease, failure = turn.lease, turn.failure
        is_permanent = isinstance(failure, PermanentError)
        if failure is not None and failure is not self.failure:
            offset = turn.delivery.records[lease.index].offset
            place = (self.group, *lease.partition, offset)
            log.warning("The handler of %s failed at topic %s, partition %d, offset %d", *place, exc_info=failure)
            # The stop may have caused the failure, as when Ctrl-C also ends a child process.
            if is_permanent or turn.has_caused_stop or not self.is_stopping:
                reason = reason_of(failure)
                nack = pb.ConsumeRequest.Nack(
                    lease=lease.grant.id, offset=offset, reason=reason, permanent=is_permanent
                )
                lease.call.send(pb.ConsumeRequest(nack=nack))
                self._drop(lease)
                return
        if lease.index == len(turn.delivery.records):
            lease.deliveries.popleft()
            lease.index = 0
        lease.acknowledge()

    def _drop(self, lease: Lease) -> None:
        lease.is_dropped = True
        lease.deliveries.clear()
        del self._leases[lease.grant.id]
        self._queue.pop(lease, None)

    def _forget(self, lost: set[TopicPartition]) -> None:
        for lease in [lease for lease in self._leases.values() if lease.partition in lost]:
            self._drop(lease)
        for partition in lost:
            self._progress.pop(partition, None)

    async def _stay_joined(self) -> None:
        retrier = Retrier(self._connection, f"The consumer of {self.group}")
        try:
            while True:
                async with retrier.attempt():
                    request = pb.ConsumeRequest(join=self._join)
                    for (_, partition), lease in self._progress.items():
                        topic_id = lease.grant.topic_id
                        request.join.finished.add(topic_id=topic_id, partition=partition, next_offset=lease.next_offset)
                    return await self._read(retrier.duplex(request, pb.ConsumeResponse), retrier)
        except Exception as error:
            self._assignment.lose_all()
            self.stop(error)

    async def _read(self, call: Duplex[pb.ConsumeResponse], retrier: Retrier) -> None:
        response = await call.receive(JOIN_SECONDS)
        while response is None or not response.HasField("joined"):
            response = await call.receive(JOIN_SECONDS)
        if response.joined.member_id != self._join.member_id:
            self._join.member_id = response.joined.member_id
            self._progress.clear()
            self._assignment.lose_all()
            self._changed.set()
        self._call = call
        if self._is_leaving:
            self._leave()
        interval_seconds = response.joined.heartbeat_ms / 1000
        heartbeats = asyncio.create_task(self._send_heartbeats(call, interval_seconds))
        try:
            while response := await call.receive(3 * interval_seconds):
                retrier.note_progress()
                self._receive(call, response)
        finally:
            heartbeats.cancel()
            self._call = None
            for lease in list(self._leases.values()):
                self._drop(lease)
            if self._enlisted and not self._enlisted.done():
                self._enlisted.set_exception(abortable("the consumer's call broke"))

    def _receive(self, call: Duplex[pb.ConsumeResponse], response: pb.ConsumeResponse) -> None:
        match response.WhichOneof("kind"):
            case "lease":
                self._accept(response.lease, call)
            case "assignment":
                self._forget(self._assignment.keep_only(response.assignment))
            case "delivery" if lease := self._leases.get(response.delivery.lease):
                lease.add(response.delivery)
                self._queue[lease] = None
            case "revoke" if lease := self._leases.get(response.revoke.lease):
                lease.is_revoked, lease.keeps_partition = True, response.revoke.keeps_partition
                self._queue[lease] = None
            case "enlisted" if self._enlisted and not self._enlisted.done():
                self._enlisted.set_result(response.enlisted)
            case "warning":
                problem = response.warning
                log.warning("%s: %s. %s", problem.name, problem.message.rstrip("."), problem.remedy)
        self._changed.set()

    def _accept(self, grant: pb.ConsumeResponse.Lease, call: Duplex[pb.ConsumeResponse]) -> None:
        if not grant.topic:
            # The topic was deleted, and this lease only precedes a Revoke.
            grant.topic = self._assignment.name_of(grant.topic_id)
        elif not (self.is_stopping or grant.ends_at_once):
            self._assignment.add(TopicPartition(grant.topic, grant.partition), grant.topic_id)
        self._leases[grant.id] = Lease(grant, call)

    async def _send_heartbeats(self, call: Duplex[pb.ConsumeResponse], interval_seconds: float) -> None:
        while True:
            for lease in self._leases.values():
                lease.acknowledge_progress()
            oldest = min((job.busy_since for job in self._running.values()), default=time.monotonic())
            busy_ms = min(int((time.monotonic() - oldest) * 1000), MAX_INT32)
            call.send(pb.ConsumeRequest(heartbeat=pb.ConsumeRequest.Heartbeat(busy_ms=busy_ms)))
            await asyncio.sleep(interval_seconds)
