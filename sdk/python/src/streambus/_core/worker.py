"""A worker of a queue. A job keeps its place in the concurrency until the broker has its outcome."""

import asyncio
import inspect
import math
import secrets
from collections.abc import Awaitable, Callable
from contextlib import AbstractContextManager, nullcontext, suppress
from contextvars import ContextVar

from google.protobuf.message import Message

from .._errors import PermanentError, RetryAfterError, UnavailableError, usage
from .._proto import streambus_pb2 as pb
from .._types import Job
from . import tracing
from .calls import call, log
from .connection import Connection
from .convert import from_job

# The jobs of a worker that has died go to another after this time.
_LOCK_SECONDS = 10
_RENEWAL_SECONDS = 2
_TAKE_WAIT_MS = 10_000
# The broker ends an attempt only if the worker fails to.
_GRACE_MS = 5000
_JOBS_PER_REQUEST = 1000

type Handle = Callable[[Job], Awaitable[BaseException | None]]
"""Calls the handler, and returns what it has raised."""

current_worker: ContextVar[Worker | None] = ContextVar("streambus_worker", default=None)


class Worker:
    def __init__(self, connection: Connection, opening: pb.OpenQueueRequest, concurrency: int, timeout: float) -> None:
        self.failure: BaseException | None = None
        self.task: asyncio.Task[None] | None = None
        self._connection = connection
        self._opening = opening
        self._concurrency = concurrency
        self._timeout = timeout
        self._id = f"python-{secrets.token_hex(12)}"
        self._loop = asyncio.get_running_loop()
        self._stopped = asyncio.Event()
        self._freed = asyncio.Event()
        self._held = 0
        self._has_opened = False
        # None follows the last outcome.
        self._finished: asyncio.Queue[pb.Settlement | None] = asyncio.Queue()

    def stop(self, failure: BaseException | None = None) -> None:
        """Any thread or signal handler may call it."""
        self.failure = self.failure or failure
        self._loop.call_soon_threadsafe(self._stopped.set)

    def abandon(self) -> None:
        """Stop without waiting for the handlers. Any thread may call it."""
        if self.task:
            self._loop.call_soon_threadsafe(self.task.cancel)

    async def run(self, handle: Handle) -> None:
        """Return after the stop. The caller must raise `failure`, which may be one that would end an event loop."""
        self.task = asyncio.create_task(self._run(handle))
        try:
            await asyncio.shield(self.task)
        except asyncio.CancelledError:
            self.stop()
            await self.task
            raise

    def call(self, handler: Callable[[Job], object], job: Job) -> BaseException | None:
        current_worker.set(self)
        try:
            with self._span(job):
                result = handler(job)
        except BaseException as error:
            return error
        if not inspect.iscoroutine(result):
            return None
        result.close()
        self.stop(usage("the handler is async", "Use streambus.aio, or a plain function."))
        return self.failure

    async def call_async(self, handler: Callable[[Job], object], job: Job) -> BaseException | None:
        current_worker.set(self)
        try:
            with self._span(job):
                if inspect.isawaitable(result := handler(job)):
                    await result
        except BaseException as error:
            return error
        return None

    def _span(self, job: Job) -> AbstractContextManager[None]:
        tracer = tracing.find_tracer()
        return tracing.processing(tracer, self._opening.queue, job) if tracer else nullcontext()

    async def _run(self, handle: Handle) -> None:
        async with asyncio.TaskGroup() as helpers:
            renewing = helpers.create_task(self._renew())
            settling = helpers.create_task(self._or_stop(self._settle))
            async with asyncio.TaskGroup() as jobs:
                taking = jobs.create_task(self._or_stop(lambda: self._take(jobs, handle)))
                await self._stopped.wait()
                taking.cancel()
            self._finished.put_nowait(None)
            # After this time the locks have run out anyway.
            await asyncio.wait([settling], timeout=_LOCK_SECONDS)
            settling.cancel()
            renewing.cancel()
        if self._held:
            self._warn_of_repeats()

    async def _or_stop(self, work: Callable[[], Awaitable[None]]) -> None:
        try:
            await work()
        except Exception as error:
            self.stop(error)

    async def _persist[Response: Message](self, request: Message, response: type[Response]) -> Response:
        while True:
            with suppress(UnavailableError):
                return await call(self._connection, request, response)

    async def _take(self, jobs: asyncio.TaskGroup, handle: Handle) -> None:
        opening = self._opening
        if (opened := await self._persist(opening, pb.OpenQueueResponse)).HasField("warning"):
            log.warning("%s. %s", opened.warning.message, opened.warning.remedy)
        self._has_opened = True
        request = pb.TakeJobsRequest(queue=opening.queue, topic=opening.topic, worker=self._id)
        request.wait_ms, request.lock_ms = _TAKE_WAIT_MS, _LOCK_SECONDS * 1000
        while True:
            while self._held >= self._concurrency:
                self._freed.clear()
                await self._freed.wait()
            request.number = request.number % (2**32 - 1) + 1
            request.max_jobs = min(self._concurrency - self._held, _JOBS_PER_REQUEST)
            for job in (await self._persist(request, pb.TakeJobsResponse)).jobs:
                self._held += 1
                jobs.create_task(self._attempt(job, handle))

    async def _attempt(self, job: pb.Job, handle: Handle) -> None:
        handling = asyncio.ensure_future(handle(from_job(job, self._opening.topic)))
        try:
            in_time, _ = await asyncio.wait([handling], timeout=self._timeout)
        finally:
            handling.cancel()
        late = TimeoutError(f"the job took longer than its timeout of {self._timeout:g} seconds")
        self._finished.put_nowait(self._settlement(job, handling.result() if in_time else late))

    def _settlement(self, job: pb.Job, error: BaseException | None) -> pb.Settlement:
        if error is None:
            return pb.Settlement(receipt=job.receipt, outcome=pb.Settlement.OUTCOME_DONE)
        if error is self.failure or isinstance(error, SystemExit | KeyboardInterrupt):
            # These are meant for the program, and say nothing about the job.
            self.stop(error)
            return pb.Settlement(receipt=job.receipt, outcome=pb.Settlement.OUTCOME_GIVE_BACK)
        log.warning("Attempt %d of job %s in %s failed", job.attempt, job.id, self._opening.queue, exc_info=error)
        reason = type(error).__name__
        with suppress(Exception):
            reason = f"{reason}: {error}"[:1000].encode(errors="replace").decode()
        outcome = pb.Settlement.OUTCOME_REJECT if isinstance(error, PermanentError) else pb.Settlement.OUTCOME_RETRY
        delay_ms = math.ceil(error.seconds * 1000) if isinstance(error, RetryAfterError) else None
        return pb.Settlement(receipt=job.receipt, outcome=outcome, reason=reason, delay_ms=delay_ms)

    async def _settle(self) -> None:
        """Report outcomes, one request at a time. With the last ones, leave the queue."""
        request = pb.SettleJobsRequest(queue=self._opening.queue, topic=self._opening.topic, worker=self._id)
        while not request.leave:
            outcomes = [await self._finished.get()]
            while not self._finished.empty() and len(outcomes) < _JOBS_PER_REQUEST:
                outcomes.append(self._finished.get_nowait())
            request.leave = outcomes[-1] is None
            del request.settlements[:]
            request.settlements.extend(one for one in outcomes if one is not None)
            if not self._has_opened:
                return
            if (await self._persist(request, pb.SettleJobsResponse)).stale:
                self._warn_of_repeats()
            self._held -= len(request.settlements)
            self._freed.set()

    async def _renew(self) -> None:
        timeout_ms = math.ceil(self._timeout * 1000) + _GRACE_MS
        request = pb.RenewJobsRequest(queue=self._opening.queue, worker=self._id, timeout_ms=timeout_ms)
        while True:
            await asyncio.sleep(_RENEWAL_SECONDS)
            # A lasting failure also fails the next take or settlement.
            with suppress(Exception):
                if self._held:
                    await call(self._connection, request, pb.RenewJobsResponse)

    def _warn_of_repeats(self) -> None:
        log.warning("The broker has not confirmed some finished jobs of %s, so they may run again", self._opening.queue)
