"""Runs each turn of a consumer in a transaction, which also commits the group's offset."""

import asyncio
from collections.abc import Awaitable, Callable

from .._errors import StreamBusError, UnavailableError
from .calls import log
from .lease import Turn
from .member import Member, Work
from .producer import Producer
from .transactor import Transactor

type Handle = Callable[[Turn, Producer], Awaitable[None]]


def in_transactions(member: Member, transactor: Transactor, handle: Handle, thread: object = None) -> Work:
    """Return the member's work. `thread` is that of a blocking handler."""
    remedy = "Use 1 to transform. For more, run several consumers, each with its own transactional id."
    member.require_one_at_a_time(remedy)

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
        if failure := turn.resize():
            log.warning("A transaction of %s failed, and is repeated in parts: %s", member.group, failure)

    return work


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
