"""Transactions, and processing each record exactly once."""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager

from .._core.transactor import Transactor
from .._core.transform import in_transactions
from .._types import Record
from ._consumer import Consumer
from ._sender import Sender


class Transaction(Sender):
    """Readers get all of its records, or none. A record that fails aborts it, even if you catch the error."""


class TransactionalProducer:
    """The owner of a transactional id, from `Client.transactional_producer`."""

    def __init__(self, transactor: Transactor) -> None:
        self._transactor = transactor

    @asynccontextmanager
    async def transaction(self) -> AsyncIterator[Transaction]:
        """Commit at the end of the block, or abort if it raises. Other transactions of this producer wait.

        After `PRODUCER_FENCED` or `TRANSACTION_OUTCOME_UNKNOWN`, the producer is finished.
        """
        records = await self._transactor.begin(asyncio.current_task())
        try:
            yield Transaction(records)
        except BaseException:
            await self._transactor.abort(records)
            raise
        await self._transactor.commit(records)

    async def transform(self, consumer: Consumer, handler: Callable[[Record, Transaction], object]) -> None:
        """Like `Consumer.run`, but commit the handler's records together with the group's offset.

        The handler may get a record again. Only what it writes to the transaction happens exactly once.
        """
        member = consumer._member
        work = in_transactions(member, self._transactor, lambda turn, out: turn.run_async(handler, Transaction(out)))
        await member.run(work)
        if member.failure is not None:
            raise member.failure
