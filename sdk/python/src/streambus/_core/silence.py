"""Finds out that a broker has fallen silent while another one answers."""

import asyncio
from collections.abc import Awaitable, Callable, Coroutine, Sequence
from contextlib import suppress
from time import monotonic
from typing import Any

from .address import Address

PING_AFTER_SECONDS = 0.5
MAX_WITNESSES = 3
_IDLE_AFTER_SECONDS = 60.0
_IDLE_PING_AFTER_SECONDS = 5.0
_PING_PATIENCE_SECONDS = 0.3
_PROBE_PATIENCE_SECONDS = 0.5


def pause_before_ping(quiet_seconds: float) -> float:
    if quiet_seconds < PING_AFTER_SECONDS:
        return PING_AFTER_SECONDS - quiet_seconds
    return _IDLE_PING_AFTER_SECONDS if quiet_seconds > _IDLE_AFTER_SECONDS else PING_AFTER_SECONDS


async def find_witness(
    ping: Coroutine[Any, Any, object],
    address: Address,
    others: Sequence[Address],
    serves_new_connection: Callable[[Address], Awaitable[bool]],
) -> Address | None:
    """Return a broker that answers, if `address` answers neither the ping nor a new connection meanwhile.

    A ping alone proves nothing: it may be behind a large request, or the whole network may be slow.
    """
    verdict: asyncio.Future[Address | None] = asyncio.get_running_loop().create_future()

    def decide(witness: Address | None) -> None:
        with suppress(asyncio.InvalidStateError):
            verdict.set_result(witness)

    async def probe(asked: Address) -> None:
        await asyncio.sleep(_PING_PATIENCE_SECONDS)
        start = monotonic()
        if not await serves_new_connection(asked):
            return
        if asked != address:
            elapsed = monotonic() - start
            await asyncio.sleep(max(_PROBE_PATIENCE_SECONDS - elapsed, 2 * elapsed))
        decide(None if asked == address else asked)

    # Calls notice a failure by themselves.
    pinging = asyncio.create_task(ping)
    pinging.add_done_callback(lambda _: decide(None))
    probes = [asyncio.create_task(probe(asked)) for asked in (address, *others)]
    try:
        if (witness := await verdict) is None:
            # One probe for each ping is enough.
            await pinging
        return witness
    finally:
        for task in (pinging, *probes):
            task.cancel()
