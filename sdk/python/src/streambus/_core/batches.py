"""Runs each turn of a consumer as one batch."""

from .calls import log
from .convert import whole
from .lease import Turn
from .member import Work

DEFAULT_MAX_RECORDS = 500


def in_batches(work: Work, max_records: int) -> Work:
    whole("max_records", max_records, 1)

    async def work_on_batch(turn: Turn) -> None:
        turn.make_batch(max_records)
        await work(turn)
        if failure := turn.resize():
            text = "A batch of %d records failed in the group %s, and is repeated in parts: %r"
            log.warning(text, turn.started, turn.member.group, failure)

    return work_on_batch
