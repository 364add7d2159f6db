"""Runs handlers on the program's thread or on a pool, while the event loop stays in the group."""

import asyncio
import signal
import threading
from collections.abc import Callable, Coroutine, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager
from contextvars import copy_context
from functools import partial
from queue import SimpleQueue
from typing import Any

from .. import aio
from .._core.lease import Turn
from .._types import Record
from .bridge import submit


class Consumer:
    """A member of a group, from `Client.consumer`. It runs once."""

    def __init__(self, inner: aio.Consumer) -> None:
        self._member = inner._member

    def run(self, handler: Callable[[Record], object]) -> None:
        """Call the handler for each record, until the consumer is stopped.

        A record is finished when the handler returns. If it raises, the record comes again after a pause. The handler
        runs on this thread, or on a pool of threads if `concurrency` is above 1.

        On the main thread, Ctrl-C and SIGTERM work like `stop`, unless the program handles them itself. A second signal
        has its usual effect.
        """
        dispatcher = Dispatcher(self, handler)
        dispatcher.serve(self._member.run(dispatcher.hand_over))

    def stop(self) -> None:
        """Make `run` let its handlers finish, commit, leave the group and return. Any thread or handler may call it."""
        self._member.stop()


class Dispatcher:
    """Passes turns from the event loop to the thread that called `serve`."""

    def __init__(self, consumer: Consumer, handler: Callable[..., object]) -> None:
        self._member = consumer._member
        self._handler = handler
        self._jobs: SimpleQueue[Callable[[], None] | None] = SimpleQueue()

    async def hand_over(self, turn: Turn, *arguments: object) -> None:
        done: Future[None] = Future()

        def job() -> None:
            if done.set_running_or_notify_cancel():
                turn.run(self._handler, *arguments)
                done.set_result(None)

        self._jobs.put(job)
        await asyncio.wrap_future(done)

    def serve(self, membership: Coroutine[Any, Any, None]) -> None:
        member = self._member
        pool = ThreadPoolExecutor(member.concurrency, "streambus-handler")
        with _stop_on_signals(member.stop):
            ended = submit(membership)
            try:
                ended.add_done_callback(lambda _: self._jobs.put(None))
                while job := self._jobs.get():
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
def _stop_on_signals(stop: Callable[[], None]) -> Iterator[None]:
    defaults: dict[int, Any] = {signal.SIGINT: signal.default_int_handler, signal.SIGTERM: signal.SIG_DFL}

    def restore() -> None:
        for number, default in defaults.items():
            if signal.getsignal(number) is handle:
                signal.signal(number, default)

    def handle(*_: object) -> None:
        restore()
        stop()

    for number, default in defaults.items():
        if threading.current_thread() is threading.main_thread() and signal.getsignal(number) is default:
            signal.signal(number, handle)
    try:
        yield
    finally:
        restore()
