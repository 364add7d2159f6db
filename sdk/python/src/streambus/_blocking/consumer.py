"""Reading in a group."""

from collections.abc import Callable, Iterator
from typing import Self

from .. import aio
from .._core.batches import DEFAULT_MAX_RECORDS, in_batches
from .._core.cursor import not_looping
from .._types import Record
from .dispatcher import Dispatcher
from .iteration import Iteration, Records


class Consumer:
    """A member of a group, from `Client.consumer`. It runs once: with a handler, or in a `for` loop."""

    def __init__(self, inner: aio.Consumer) -> None:
        self._member = inner._member
        self._iteration: Iteration | None = None
        # A `with` block keeps the iterator alive, so that the block's end can see why the loop was left.
        self._kept: list[Records] | None = None

    def run(self, handler: Callable[[Record], object]) -> None:
        """Call the handler for each record, until the consumer is stopped.

        A record is finished when the handler returns. If it raises, the record comes again after a pause. The handler
        runs on this thread, or on a pool of threads if `concurrency` is above 1.

        On the main thread, Ctrl-C and SIGTERM work like `stop`, unless the program handles them itself. A second signal
        has its usual effect, unless it comes within half a second.
        """
        dispatcher = Dispatcher(self._member)
        dispatcher.serve(self._member.run(lambda turn: dispatcher.hand_over(turn.run, handler), dispatcher.run_hook))

    def run_batches(self, handler: Callable[[list[Record]], object], *, max_records: int = DEFAULT_MAX_RECORDS) -> None:
        """Like `run`, but pass the handler the waiting records of one partition, without waiting for more.

        All are finished when the handler returns. If it raises, it gets half as many. Only a record that fails alone
        uses up an attempt.
        """
        dispatcher = Dispatcher(self._member)
        work = in_batches(lambda turn: dispatcher.hand_over(turn.run, handler), max_records)
        dispatcher.serve(self._member.run(work, dispatcher.run_hook))

    def __iter__(self) -> Iterator[Record]:
        """Join the group, and yield its records until the consumer is stopped.

        A record is finished when you ask for the next, or call `commit`. Leaving the loop leaves the group. In a `with`
        block the block's end does that, and an exception counts as a failed attempt at the unfinished record.
        """
        self._iteration = Iteration(self._member)
        self._member.iteration = self._iteration
        records = Records(self._iteration)
        if self._kept is not None:
            self._kept.append(records)
        return records

    def commit(self) -> None:
        """Finish the loop's current record, as before a `break`. This call doesn't wait for the broker."""
        if self._iteration is None:
            raise not_looping()
        self._iteration.cursor.commit()

    def stop(self) -> None:
        """Make `run` or the loop finish its records, commit, leave the group and end. Any thread may call it."""
        self._member.stop()

    def __enter__(self) -> Self:
        self._kept = self._kept or []
        return self

    def __exit__(self, _: object, error: BaseException | None, __: object) -> None:
        if self._iteration is None:
            self.stop()
            return
        self._iteration.end(error)
        self._kept = None
        if error is None:
            self._iteration.raise_failure_once()
