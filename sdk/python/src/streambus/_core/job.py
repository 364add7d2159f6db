"""A call of the program's code by a consumer: a handler's turn, or a rebalance hook."""

import asyncio
import inspect
import time
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import TYPE_CHECKING

from .._errors import usage
from .calls import is_cancelling

if TYPE_CHECKING:
    from .member import Member

current_job: ContextVar[Job | None] = ContextVar("streambus_job", default=None)


class Job:
    def __init__(self, member: Member) -> None:
        self.member = member
        self.busy_since = time.monotonic()
        self.failure: BaseException | None = None
        self.is_handling = False

    @contextmanager
    def as_current(self) -> Iterator[None]:
        """Show `Client.close` that the member is waiting for its caller."""
        token = current_job.set(self)
        self.is_handling = True
        try:
            yield
        finally:
            self.is_handling = False
            current_job.reset(token)

    @contextmanager
    def _handling(self) -> Iterator[None]:
        try:
            with self.as_current():
                yield
        except (Exception, asyncio.CancelledError) as error:
            self.failure = error
        except BaseException as error:
            # SystemExit and KeyboardInterrupt are meant for the program, and say nothing about the record.
            self.failure = error
            self.member.stop(error)

    def _refuse_coroutine(self, result: object, what: str) -> None:
        if inspect.iscoroutine(result):
            result.close()
            self.member.stop(error := usage(f"{what} is async", "Use streambus.aio, or a plain function."))
            raise error

    def _pass_on_cancellation(self) -> None:
        if isinstance(self.failure, asyncio.CancelledError) and is_cancelling():
            raise self.failure
