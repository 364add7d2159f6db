"""A work queue."""

import asyncio
import threading
from collections.abc import Callable
from concurrent.futures import Future
from contextvars import copy_context
from functools import partial
from queue import SimpleQueue
from typing import Literal

from .. import aio
from .._types import Job, Retry
from .bridge import Facade, blocking, wait
from .dispatcher import stop_on_signals


class Queue(Facade[aio.Queue]):
    """A queue of jobs, from `Client.queue`. Handles are cheap, and need no closing."""

    add = blocking(aio.Queue.add)
    why = blocking(aio.Queue.why)
    redrive = blocking(aio.Queue.redrive)
    describe = blocking(aio.Queue.describe)

    def work(
        self,
        handler: Callable[[Job], object],
        *,
        concurrency: int = 1,
        order_by: Literal["key", "none"] | None = None,
        retry: Retry | None = None,
        dead_letters: str | None = None,
        timeout: float = 300,
    ) -> None:
        """Call the handler for each job, until `stop`. `aio.Queue.work` describes the options.

        The handler runs on a pool of threads. At the timeout the attempt fails, but its handler keeps running.

        On the main thread, Ctrl-C and SIGTERM work like `stop`, unless the program handles them itself. A second signal
        has its usual effect, unless it comes within half a second.
        """
        worker = wait(self._inner._new_worker(handler, concurrency, order_by, retry, dead_letters, timeout))
        threads = _Threads()
        try:
            with stop_on_signals(worker.stop):
                wait(worker.run(lambda job: threads.run(partial(worker.call, handler, job))))
        finally:
            worker.abandon()
            threads.close()
        if worker.failure is not None:
            raise worker.failure

    def stop(self) -> None:
        """Make `work` finish its jobs, leave the queue and return, also in later calls. Any thread may call it."""
        self._inner.stop()


class _Threads:
    """A pool in which a handler that hangs blocks neither other jobs nor the program's exit."""

    def __init__(self) -> None:
        self._calls: SimpleQueue[tuple[Callable[[], BaseException | None], Future[BaseException | None]] | None]
        self._calls = SimpleQueue()
        self._idle = threading.Semaphore(0)

    async def run(self, call: Callable[[], BaseException | None]) -> BaseException | None:
        done: Future[BaseException | None] = Future()
        done.set_running_or_notify_cancel()
        if not self._idle.acquire(blocking=False):
            try:
                threading.Thread(target=self._serve, name="streambus-handler", daemon=True).start()
            except RuntimeError as error:
                return error
        self._calls.put((partial(copy_context().run, call), done))
        return await asyncio.wrap_future(done)

    def close(self) -> None:
        self._calls.put(None)

    def _serve(self) -> None:
        while item := self._calls.get():
            call, done = item
            outcome = call()
            self._idle.release()
            done.set_result(outcome)
        self.close()
