"""A plain loop over a consumer. Its thread also runs the rebalance hooks, while it waits for a record."""

import threading
from typing import Self

from .._core.cursor import Cursor
from .._core.member import Member
from .._types import Record
from . import bridge
from .dispatcher import Dispatcher


class Iteration:
    def __init__(self, member: Member) -> None:
        bridge.require_may_block()
        dispatcher = Dispatcher(member)
        self.cursor = Cursor(member, lambda: dispatcher.jobs.put(lambda: None))
        self.cursor.owner = threading.current_thread()
        self._jobs = dispatcher.jobs
        self._is_ended = False
        self._is_reported = False

        async def run() -> None:
            await member.start(self.cursor.work, dispatcher.run_hook)

        self._ended = dispatcher.start(run())

    def take(self) -> Record | None:
        """Return None when the member has left the group."""
        self.cursor.owner = threading.current_thread()
        while (record := self.cursor.advance()) is None and not self._is_ended:
            if job := self._jobs.get():
                job()
            else:
                self._is_ended = True
        return record

    def end(self, error: BaseException | None = None) -> None:
        if bridge.is_forked:
            return
        self.cursor.leave(error)
        if not bridge.may_block():
            # The garbage collector can run on any thread.
            self.cursor.member.abandon()
            return
        try:
            self.take()
        except BaseException:
            self._is_ended = True
            self.cursor.member.abandon()
            raise

    def end_if_unattended(self) -> None:
        """End a loop that could never come back for its next record while this thread waits for it."""
        owner = self.cursor.owner
        if owner is threading.current_thread() or (isinstance(owner, threading.Thread) and not owner.is_alive()):
            self.end()

    def raise_failure_once(self) -> None:
        if not self._is_reported and self._ended.done():
            self._is_reported = True
            if (failure := self._ended.exception() or self.cursor.member.failure) is not None:
                raise failure


class Records:
    """The iterator. A loop drops it when it is left, and nothing else shows that."""

    def __init__(self, iteration: Iteration) -> None:
        self._iteration = iteration

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> Record:
        if (record := self._iteration.take()) is None:
            self._iteration.raise_failure_once()
            raise StopIteration
        return record

    def __del__(self) -> None:
        self._iteration.end()
