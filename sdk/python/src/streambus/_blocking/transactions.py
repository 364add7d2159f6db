"""Transactions, and processing each record exactly once."""

import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from .. import aio
from .._core.lease import Turn
from .._core.producer import Producer
from .._core.transform import in_transactions
from .._types import Record
from .bridge import wait
from .consumer import Consumer
from .dispatcher import Dispatcher
from .sender import Sender


class Transaction(Sender):
    """Readers get all of its records, or none. A record that fails aborts it, even if you catch the error."""


class TransactionalProducer:
    """The owner of a transactional id, from `Client.transactional_producer`."""

    def __init__(self, inner: aio.TransactionalProducer) -> None:
        self._transactor = inner._transactor

    @contextmanager
    def transaction(self) -> Iterator[Transaction]:
        """Commit at the end of the block, or abort if it raises. Other transactions of this producer wait.

        After `PRODUCER_FENCED` or `TRANSACTION_OUTCOME_UNKNOWN`, the producer is finished.
        """
        records = wait(self._transactor.begin(threading.current_thread()))
        try:
            yield Transaction(records)
        except BaseException:
            wait(self._transactor.abort(records))
            raise
        wait(self._transactor.commit(records))

    def transform(self, consumer: Consumer, handler: Callable[[Record, Transaction], object]) -> None:
        """Like `Consumer.run`, but commit the handler's records together with the group's offset.

        The handler may get a record again. Only what it writes to the transaction happens exactly once.
        """
        member = consumer._member
        dispatcher = Dispatcher(member)

        async def handle(turn: Turn, records: Producer) -> None:
            await dispatcher.hand_over(turn.run, handler, Transaction(records))

        work = in_transactions(member, self._transactor, handle, threading.current_thread())
        dispatcher.serve(member.run(work, dispatcher.run_hook))
