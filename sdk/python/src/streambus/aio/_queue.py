"""A work queue."""

import asyncio
import math
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from functools import partial
from typing import Literal
from weakref import WeakSet

from .._core.calls import call
from .._core.connection import Connection
from .._core.convert import duration, whole
from .._core.worker import Worker
from .._errors import StreamBusError, is_missing, refused, usage
from .._proto import streambus_pb2 as pb
from .._types import Data, Explanation, Headers, Job, QueueInfo, Redriven, Retry
from ._sender import Sender

_MAX_OPEN_QUEUES = 1000
_REDRIVE_SECONDS = 60


@dataclass
class Queues:
    """What the queue handles of one client share."""

    workers: WeakSet[Worker] = field(default_factory=WeakSet)
    # The longest delay of each queue that is open, by name and topic.
    max_delays_ms: dict[tuple[str, str], int] = field(default_factory=dict)


class Queue:
    """A queue of jobs, from `Client.queue`. Handles are cheap, and need no closing."""

    def __init__(self, connection: Connection, sender: Sender, opening: pb.OpenQueueRequest, shared: Queues) -> None:
        self._connection = connection
        self._sender = sender
        self._opening = opening
        self._shared = shared
        self._workers: list[Worker] = []
        self._is_stopped = False
        # Jobs that wait for the queue to open keep their order.
        self._turn = asyncio.Lock()

    async def add(
        self,
        value: Data | None,
        *,
        key: Data | None = None,
        headers: Headers | None = None,
        delay: float | timedelta | None = None,
        at: datetime | None = None,
    ) -> str:
        """Store a job once, as `send` does, and return its id.

        Args:
            value: The job.
            key: With `order_by="key"`, jobs with the same key run one at a time, in their order.
            headers: The record's headers.
            delay: How long the job waits: seconds or a timedelta, up to 366 days. A negative delay means now.
            at: When it is due, instead of `delay`. It needs a time zone. A time in the past means now.
        """
        topic, now_ms = self._opening.topic, time.time_ns() // 1_000_000
        delay_ms = _delay_ms(delay, at, now_ms)
        await self._open(delay_ms)
        pairs = list(headers.items() if isinstance(headers, Mapping) else headers or ())
        if delay_ms:
            pairs.append(("streambus-delay", b""))
        due_ms = now_ms + delay_ms if delay_ms else None
        send = partial(self._sender.send, topic, value, key=key, headers=pairs, timestamp_ms=due_ms)
        try:
            place = await send()
        except StreamBusError as error:
            if not is_missing(error):
                raise
            self._shared.max_delays_ms.pop((self._opening.queue, topic), None)
            await self._open(delay_ms)
            place = await send()
        return f"{place.partition}:{place.offset}"

    async def work(
        self,
        handler: Callable[[Job], object],
        *,
        concurrency: int = 1,
        order_by: Literal["key", "none"] | None = None,
        retry: Retry | None = None,
        dead_letters: str | None = None,
        timeout: float = 300,
    ) -> None:
        """Call the handler for each job and await its result, until `stop`. Each job is done at least once.

        If it raises, the job comes again; see `PermanentError` and `RetryAfterError`. While it blocks the event
        loop, a thread renews the locks, and the other jobs' time stands still.

        Cancelling the task works like `stop`. A second time cancels the handlers, and their jobs go back.

        The broker stores `order_by`, `retry` and `dead_letters` for all workers of the queue. None keeps what it has.

        Args:
            handler: Does one job.
            concurrency: How many jobs run at once, up to 4000.
            order_by: With `key`, one job of a key is under way at a time, across all workers.
            retry: A new queue has five attempts, with pauses from a second to a minute.
            dead_letters: The topic that gets a job after its last attempt. A new queue has `NAME.dead`.
            timeout: After this many seconds, the attempt fails and its handler is cancelled.
        """
        worker = await self._new_worker(handler, concurrency, order_by, retry, dead_letters, timeout)
        await worker.run(partial(worker.call_async, handler))
        if worker.failure is not None:
            raise worker.failure

    def stop(self) -> None:
        """Make `work` finish its jobs, leave the queue and return. That also ends later calls on this handle."""
        self._is_stopped = True
        for worker in self._workers:
            worker.stop()

    async def why(self, job_id: str) -> Explanation:
        """Say why a job waits."""
        request = pb.ExplainJobRequest(queue=self._opening.queue, topic=self._opening.topic, id=job_id)
        answer = await call(self._connection, request, pb.ExplainJobResponse)
        at_ms = answer.at_ms if answer.HasField("at_ms") else None
        return Explanation(answer.reason, answer.text, answer.attempts, at_ms, answer.error or None)

    async def redrive(self, *, filter: str | None = None, to_topic: bool = False) -> Redriven:
        """Send the queue's dead letters back. Each goes back once, whoever calls and however often.

        Args:
            filter: Only the letters that match, as with `value.total > 100`.
            to_topic: If the topic has deleted a letter's job, add the letter's copy as a new job.
        """
        request = pb.RedriveQueueRequest(queue=self._opening.queue, filter=filter, to_topic=to_topic)
        sent = missing = 0
        while True:
            page = await call(self._connection, request, pb.RedriveQueueResponse, seconds=_REDRIVE_SECONDS)
            sent, missing, request.after = sent + page.sent, missing + page.missing, page.next
            if not page.next:
                return Redriven(sent, missing)

    async def describe(self) -> QueueInfo:
        """Return the counts of the queue's jobs, and its settings."""
        request = pb.DescribeQueueRequest(queue=self._opening.queue)
        answer = await call(self._connection, request, pb.DescribeQueueResponse)
        summary = answer.summary
        counts = "waiting delayed running retrying dying done dead dropped expired workers oldest_waited_ms"
        return QueueInfo(
            **{name: getattr(summary, name) for name in counts.split()},
            oldest_id=summary.oldest_id or None,
            is_estimate=summary.estimate,
            is_upper_bound=summary.upper_bound,
            problem=summary.problem or None,
            settings=dict(answer.settings),
            warnings=list(answer.warnings),
        )

    async def _open(self, delay_ms: int) -> None:
        name, limits = (self._opening.queue, self._opening.topic), self._shared.max_delays_ms
        async with self._turn:
            # The topic may have been given a longer limit since. The broker enforces a shorter one.
            if delay_ms <= limits.get(name, -1):
                return
            limit_ms = (await call(self._connection, self._opening, pb.OpenQueueResponse)).max_delay_ms
            if len(limits) >= _MAX_OPEN_QUEUES:
                limits.clear()
            limits[name] = limit_ms
        if delay_ms > limit_ms:
            what = f"the job's delay is {delay_ms} ms, but topic {self._opening.topic} allows {limit_ms} ms"
            raise refused("INVALID_TIMESTAMP", what, "Set the topic's delay.max.ms, up to 366d.")

    async def _new_worker(
        self,
        handler: object,
        concurrency: int,
        order_by: str | None,
        retry: Retry | None,
        dead_letters: str | None,
        timeout: float,
    ) -> Worker:
        if not callable(handler):
            raise usage(f"the handler is {handler!r}", "Pass a function that takes a Job.")
        opening = pb.OpenQueueRequest(worker=True, settings=_settings(order_by, retry, dead_letters))
        opening.MergeFrom(self._opening)
        concurrency, timeout = whole("concurrency", concurrency, 1, 4000), duration("timeout", timeout)
        worker = Worker(self._connection, opening, concurrency, timeout)
        self._workers = [*(one for one in self._workers if not (one.task and one.task.done())), worker]
        self._shared.workers.add(worker)
        if self._is_stopped:
            worker.stop()
        return worker


def _settings(order_by: str | None, retry: Retry | None, dead_letters: str | None) -> dict[str, str]:
    settings: dict[str, str] = {}
    if order_by is not None:
        if order_by not in ("key", "none"):
            raise usage(f"order_by is {order_by!r}", "Use 'key' or 'none'.")
        settings["queue.order"] = order_by
    if retry is not None:
        if not isinstance(retry, Retry):
            raise usage(f"retry is {retry!r}", "Pass streambus.Retry(attempts=3), for example.")
        settings["share.delivery.count.limit"] = str(whole("attempts", retry.attempts, 1, 1000))
        settings["queue.backoff"] = f"{retry.min_backoff * 1000:.0f}ms..{retry.max_backoff * 1000:.0f}ms"
    if dead_letters is not None:
        if not isinstance(dead_letters, str) or not dead_letters:
            raise usage(f"dead_letters is {dead_letters!r}", "Pass the name of a topic.")
        settings["errors.deadletterqueue.topic.name"] = dead_letters
        settings["errors.deadletterqueue.copy.record.enable"] = "true"
    return settings


def _delay_ms(delay: float | timedelta | None, at: datetime | None, now_ms: int) -> int:
    if at is not None:
        if delay is not None:
            raise usage(f"delay is {delay!r}, and at is {at!r}", "Pass only one of the two.")
        if not isinstance(at, datetime) or at.utcoffset() is None:
            raise usage(f"at is {at!r}", "Pass a datetime with a tzinfo, such as datetime.UTC.")
        return max(0, round(at.timestamp() * 1000) - now_ms)
    seconds = delay.total_seconds() if isinstance(delay, timedelta) else 0 if delay is None else delay
    if not isinstance(seconds, int | float) or not math.isfinite(seconds):
        raise usage(f"delay is {delay!r}", "Use a finite number of seconds, or a timedelta.")
    return max(0, math.ceil(seconds * 1000))
