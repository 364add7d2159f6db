"""A worker of a queue. A job keeps its place in the concurrency until the broker has its outcome."""

import asyncio
import inspect
import math
import secrets
from collections import deque
from collections.abc import Awaitable, Callable
from contextlib import AbstractContextManager, nullcontext, suppress
from contextvars import ContextVar

from google.protobuf.message import Message

from .._errors import PermanentError, RetryAfterError, StreamBusError, UnavailableError, is_missing, usage
from .._proto import streambus_pb2 as pb
from .._types import Job
from . import tracing
from .calls import call, log
from .connection import Connection
from .convert import from_job
from .locks import JOBS_PER_REQUEST, LOCK_SECONDS, Locks
from .reason import reason_of
from .stopwatch import Stopwatch

_TAKE_WAIT_MS = 10_000
_REOPEN_PAUSE_SECONDS = 0.2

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
        name = pb.SettleJobsRequest(queue=opening.queue, topic=opening.topic, worker=self._id)
        self._locks = Locks(connection, name, timeout)
        # The running attempts, by receipt.
        self._attempts: dict[str, asyncio.Task[None] | None] = {}
        self._changed = asyncio.Event()
        self._has_opened = False
        self._is_stopping = False
        self._is_abandoned = False
        self._is_drained = False

    def stop(self, failure: BaseException | None = None) -> None:
        """Any thread or signal handler may call it."""
        if self.failure is None:
            self.failure = failure
        self._is_stopping = True
        self._loop.call_soon_threadsafe(self._changed.set)

    def abandon(self) -> None:
        """Stop, cancel the handlers, and give their jobs back. Any thread may call it."""
        self._is_abandoned = True
        self.stop()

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
        self._locks.start_thread()
        renewing = asyncio.create_task(self._locks.renew())
        settling = asyncio.create_task(self._or_stop(self._settle))
        taking = asyncio.create_task(self._or_stop(lambda: self._take_all(handle)))
        try:
            await self._until(lambda: self._is_stopping)
            taking.cancel()
            await self._until(lambda: self._is_abandoned or not self._attempts)
        finally:
            self._cancel_attempts()
            # The end of `asyncio.run` cancels every task.
            if settling.cancelling():
                settling = asyncio.create_task(self._or_stop(self._settle))
            try:
                taking.cancel()
                await asyncio.wait([taking])
                self._is_drained = True
                self._changed.set()
                # After this time the locks have run out anyway.
                await asyncio.wait([settling], timeout=LOCK_SECONDS)
            finally:
                settling.cancel()
                renewing.cancel()
                self._locks.end_thread()
                if self._locks.outcomes:
                    self._warn_of_repeats()

    def _cancel_attempts(self) -> None:
        """Leaving the queue gives their jobs back."""
        attempts, self._attempts = self._attempts, {}
        for task in filter(None, attempts.values()):
            task.cancel()
        if attempts:
            log.warning("The worker of %s gives back %d unfinished jobs", self._opening.queue, len(attempts))

    async def _until(self, condition: Callable[[], object]) -> None:
        while not condition():
            self._changed.clear()
            await self._changed.wait()

    async def _or_stop(self, work: Callable[[], Awaitable[None]]) -> None:
        try:
            await work()
        except Exception as error:
            self.stop(error)

    async def _persist[Response: Message](self, request: Message, response: type[Response]) -> Response:
        while True:
            with suppress(UnavailableError):
                return await call(self._connection, request, response)

    async def _open(self) -> None:
        if (opened := await self._persist(self._opening, pb.OpenQueueResponse)).HasField("warning"):
            log.warning("%s. %s", opened.warning.message, opened.warning.remedy)
        self._has_opened = True

    async def _take_all(self, handle: Handle) -> None:
        await self._open()
        request = pb.TakeJobsRequest(queue=self._opening.queue, topic=self._opening.topic, worker=self._id)
        request.wait_ms, request.lock_ms = _TAKE_WAIT_MS, LOCK_SECONDS * 1000
        while not self._is_stopping:
            await self._until(lambda: self._locks.held < self._concurrency)
            request.number = request.number % (2**32 - 1) + 1
            request.max_jobs = min(self._concurrency - self._locks.held, JOBS_PER_REQUEST)
            await self._start(deque(await self._take(request)), handle)

    async def _take(self, request: pb.TakeJobsRequest) -> list[pb.Job]:
        """Repeat the request if its answer may be old, as after a freeze.

        The broker then returns only the jobs that the worker still has. Renewals during the repeat let even a slow
        answer pass.
        """
        try:
            while True:
                self._locks.begin_take()
                jobs = (await self._persist(request, pb.TakeJobsResponse)).jobs
                if not jobs or self._locks.are_fresh():
                    return list(jobs)
                self._locks.is_repeating = True
        except StreamBusError as error:
            if not is_missing(error):
                raise
        finally:
            self._locks.is_repeating = False
        await asyncio.sleep(_REOPEN_PAUSE_SECONDS)
        await self._open()
        return []

    async def _start(self, waiting: deque[pb.Job], handle: Handle) -> None:
        """Start one job at a time, because each may block the event loop until the next has lost its turn."""
        self._locks.add(len(waiting))
        try:
            while waiting and not self._is_stopping and self._locks.are_fresh():
                asyncio.Task(self._attempt(waiting.popleft(), handle), loop=self._loop, eager_start=True)
                await asyncio.sleep(0)
        finally:
            for job in waiting:
                self._report(pb.Settlement(receipt=job.receipt, outcome=pb.Settlement.OUTCOME_GIVE_BACK))

    async def _attempt(self, job: pb.Job, handle: Handle) -> None:
        self._attempts[job.receipt] = task = asyncio.current_task()
        handling = Stopwatch(self._locks.activity, handle(from_job(job, self._opening.topic)))
        timer: asyncio.TimerHandle

        def look() -> None:
            nonlocal timer
            if handling.seconds < self._timeout:
                timer = self._loop.call_later(self._timeout - handling.seconds, look)
            elif task:
                task.cancel()
                self._finish(job, TimeoutError(f"the job took longer than its timeout of {self._timeout:g} seconds"))

        timer = self._loop.call_later(self._timeout, look)
        try:
            error = await handling
        finally:
            timer.cancel()
        if not (isinstance(error, asyncio.CancelledError) and self.task and self.task.cancelling()):
            self._finish(job, error)

    def _finish(self, job: pb.Job, error: BaseException | None) -> None:
        if self._attempts.pop(job.receipt, None):
            self._report(settlement := self._settlement(job, error))
            if settlement.reason:
                text = "Attempt %d of job %s in %s failed"
                log.warning(text, job.attempt, job.id, self._opening.queue, exc_info=error)

    def _report(self, settlement: pb.Settlement) -> None:
        self._locks.outcomes[settlement.receipt] = settlement
        self._changed.set()

    def _settlement(self, job: pb.Job, error: BaseException | None) -> pb.Settlement:
        if error is None:
            return pb.Settlement(receipt=job.receipt, outcome=pb.Settlement.OUTCOME_DONE)
        if error is self.failure or isinstance(error, SystemExit | KeyboardInterrupt):
            # These are meant for the program, and say nothing about the job.
            self.stop(error)
            return pb.Settlement(receipt=job.receipt, outcome=pb.Settlement.OUTCOME_GIVE_BACK)
        outcome = pb.Settlement.OUTCOME_REJECT if isinstance(error, PermanentError) else pb.Settlement.OUTCOME_RETRY
        delay_ms = math.ceil(error.seconds * 1000) if isinstance(error, RetryAfterError) else None
        return pb.Settlement(receipt=job.receipt, outcome=outcome, reason=reason_of(error), delay_ms=delay_ms)

    async def _settle(self) -> None:
        """Report outcomes, one request at a time. With the last ones, leave the queue."""
        locks, request = self._locks, pb.SettleJobsRequest()
        while not request.leave:
            await self._until(lambda: locks.outcomes or self._is_drained)
            if not self._has_opened:
                return
            request = locks.next_report()
            request.leave = self._is_drained and len(request.settlements) == len(locks.outcomes)
            try:
                stale = (await self._persist(request, pb.SettleJobsResponse)).stale
                if any(receipt not in locks.sent_early for receipt in stale):
                    self._warn_of_repeats()
            except StreamBusError as error:
                # The jobs of a deleted queue are gone, and the next take opens it again.
                if not is_missing(error):
                    raise
            locks.confirm(request)
            self._changed.set()

    def _warn_of_repeats(self) -> None:
        log.warning("The broker has not confirmed some finished jobs of %s, so they may run again", self._opening.queue)
