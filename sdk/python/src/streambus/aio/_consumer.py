"""Reading in a group."""

from collections.abc import Callable

from .._core.member import Member
from .._types import Record


class Consumer:
    """A member of a group, from `Client.consumer`. It runs once."""

    def __init__(self, member: Member) -> None:
        self._member = member

    async def run(self, handler: Callable[[Record], object]) -> None:
        """Call the handler for each record and await its result, until the consumer is stopped.

        A record is finished when the handler returns. If it raises, the record comes again after a pause. The handler
        must not block the event loop, which also sends the heartbeats.

        Cancelling the task, as `asyncio.run` does on Ctrl-C, works like `stop`. A second time cancels the handlers.
        """
        await self._member.run(lambda turn: turn.run_async(handler))
        if self._member.failure is not None:
            raise self._member.failure

    def stop(self) -> None:
        """Make `run` let its handlers finish, commit, leave the group and return. This call doesn't wait for that."""
        self._member.stop()
