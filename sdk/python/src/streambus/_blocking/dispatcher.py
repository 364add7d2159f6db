"""Runs handlers and hooks on the program's thread or on a pool, while the event loop stays in the group."""

import asyncio
import signal
import threading
import time
from collections.abc import Callable, Coroutine, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager
from contextvars import copy_context
from functools import partial
from queue import SimpleQueue
from typing import Any

from .._core.assignment import HookCall
from .._core.job import Job
from .._core.member import Member
from .bridge import submit

# A terminal and a wrapper may each pass on the same request to stop.
_ECHO_SECONDS = 0.5


class Dispatcher:
    """Passes jobs from the event loop to the thread that called `serve`."""

    def __init__(self, member: Member) -> None:
        # None follows the last job.
        self.jobs: SimpleQueue[Callable[[], None] | None] = SimpleQueue()
        self._member = member

    async def hand_over(self, function: Callable[..., None], *arguments: object) -> None:
        done: Future[None] = Future()

        def job() -> None:
            if done.set_running_or_notify_cancel():
                function(*arguments)
                done.set_result(None)

        self.jobs.put(job)
        await asyncio.wrap_future(done)

    async def run_hook(self, call: HookCall) -> None:
        await self.hand_over(call.run)

    def start(self, membership: Coroutine[Any, Any, None]) -> Future[None]:
        ended = submit(membership)
        ended.add_done_callback(lambda _: self.jobs.put(None))
        return ended

    def serve(self, membership: Coroutine[Any, Any, None]) -> None:
        member = self._member
        pool = ThreadPoolExecutor(member.concurrency, "streambus-handler")
        # The program's own signal handler may close the client on this thread, which the member needs.
        with stop_on_signals(member.stop), Job(member).as_current():
            ended = self.start(membership)
            try:
                while job := self.jobs.get():
                    if member.concurrency == 1:
                        job()
                    else:
                        pool.submit(partial(copy_context().run, job))
            except BaseException:
                # Nobody takes the jobs any more, so the member must not wait for them.
                member.abandon()
                raise
            finally:
                pool.shutdown(wait=False)
        ended.result()
        if member.failure is not None:
            raise member.failure


@contextmanager
def stop_on_signals(stop: Callable[[], None]) -> Iterator[None]:
    defaults: dict[int, Any] = {signal.SIGINT: signal.default_int_handler, signal.SIGTERM: signal.SIG_DFL}
    echoes_until: float | None = None

    def restore() -> None:
        for number, default in defaults.items():
            if signal.getsignal(number) is handle:
                signal.signal(number, default)

    def handle(number: int, _: object) -> None:
        nonlocal echoes_until
        if echoes_until is None:
            echoes_until = time.monotonic() + _ECHO_SECONDS
            stop()
        elif time.monotonic() >= echoes_until:
            restore()
            signal.raise_signal(number)

    for number, default in defaults.items():
        if threading.current_thread() is threading.main_thread() and signal.getsignal(number) is default:
            signal.signal(number, handle)
    try:
        yield
        # Otherwise the echo could end the process before it has closed the client.
        if echoes_until is not None:
            time.sleep(max(0, echoes_until - time.monotonic()))
    finally:
        restore()
