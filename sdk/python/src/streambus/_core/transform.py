"""Runs each turn of a consumer in a transaction, which also commits the group's offset."""

import asyncio
from collections.abc import Awaitable, Callable
from typing import TypeAlias

from .._errors import StreamBusError, UnavailableError, usage
from .calls import log
from .convert import MAX_INT32
from .lease import Turn
from .member import Member
from .producer import Producer
from .transactor import Transactor

Handle: TypeAlias = Callable[[Turn, Producer], Awaitable[None]]


async def transform(member: Member, transactor: Transactor, handle: Handle, thread: object = None) -> None:
    """Run the member. `thread` is that of a blocking handler."""
    if member.concurrency != 1:
        remedy = "Use 1 to transform. For more, run several consumers, each with its own transactional id."
        raise usage(f"concurrency is {member.concurrency}", remedy)

    async def work(turn: Turn) -> None:
        try:
            records = await transactor.begin(thread or asyncio.current_task())
        except UnavailableError as error:
            log.warning("The consumer of %s can't begin a transaction, and keeps trying: %s", member.group, error)
            return
        turn.is_atomic = True
        try:
            await _transact(turn, transactor, records, handle)
        except StreamBusError as error:
            turn.failure = error
        if transactor.fatal:
            raise transactor.fatal
        if turn.failure is None:
            turn.finish()
            turn.lease.max_turn_records = min(2 * turn.lease.max_turn_records, MAX_INT32)
        elif turn.started > 1:
            log.warning("A transaction of %s failed, and is repeated in parts: %s", member.group, turn.failure)
            turn.lease.max_turn_records, turn.failure = turn.started // 2, None

    await member.run(work)


async def _transact(turn: Turn, transactor: Transactor, records: Producer, handle: Handle) -> None:
    end = transactor.abort
    try:
        await handle(turn, records)
        if turn.started and turn.failure is None:
            await records.flush()
            transactor.note_enlisted()
            await turn.member.enlist(turn, records.transaction)
            end = transactor.commit
    finally:
        await end(records)
