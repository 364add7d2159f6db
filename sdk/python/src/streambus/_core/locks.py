"""Keeps a worker's locks. While the event loop is blocked, a thread renews them and reports the finished jobs."""

import asyncio
import threading
import time
from contextlib import suppress
from itertools import islice

from google.protobuf.message import Message

from .._proto import streambus_pb2 as pb
from .calls import call, call_from_thread
from .connection import Connection
from .stopwatch import Activity

# The jobs of a worker that has died go to another after this time.
LOCK_SECONDS = 10
JOBS_PER_REQUEST = 1000
_RENEWAL_SECONDS = 2
_LOOK_SECONDS = 1
# A loop that is blocked for this much more than the timeout hangs, so its locks may run out.
_GRACE_SECONDS = 5


class Locks:
    """Times of locks come from the wall clock, which also counts the time while the machine is suspended."""

    def __init__(self, connection: Connection, name: pb.SettleJobsRequest, timeout: float) -> None:
        self.activity = Activity()
        # Jobs that are taken and not settled.
        self.held = 0
        # A take is being repeated, so the worker may have more locks than those.
        self.is_repeating = False
        # The outcomes that the event loop has yet to see confirmed, by receipt.
        self.outcomes: dict[str, pb.Settlement] = {}
        # The receipts among them that the thread has sent, and whether it got an answer.
        self.sent_early: dict[str, bool] = {}
        self._connection = connection
        self._name = name
        self._hang_seconds = timeout + _GRACE_SECONDS
        self._renewal = pb.RenewJobsRequest(queue=name.queue, worker=name.worker)
        self._renewed_at = 0.0
        # The latest take, or the latest renewal that has followed it without a gap.
        self._proven_at = 0.0
        self._ended = threading.Event()

    def begin_take(self) -> None:
        self._proven_at = time.time()

    def are_fresh(self) -> bool:
        """Return whether the locks of the latest take last long enough for the next renewal to arrive."""
        return abs(time.time() - self._proven_at) < LOCK_SECONDS / 2

    def add(self, count: int) -> None:
        if not self.held:
            self._renewed_at = time.time()
        self.held += count

    def next_report(self) -> pb.SettleJobsRequest:
        return self._report(list(islice(self.outcomes.values(), JOBS_PER_REQUEST)))

    def confirm(self, report: pb.SettleJobsRequest) -> None:
        for settlement in report.settlements:
            del self.outcomes[settlement.receipt]
        self.held -= len(report.settlements)

    async def renew(self) -> None:
        """Run until cancelled. It ignores failures: a lasting one also fails the next take or settlement."""
        while True:
            await asyncio.sleep(_RENEWAL_SECONDS)
            self.activity.alive_at = time.monotonic()
            with suppress(Exception):
                if self.held or self.is_repeating:
                    sent_at = time.time()
                    await call(self._connection, self._renewal, pb.RenewJobsResponse)
                    self._note_renewal(sent_at)

    def start_thread(self) -> None:
        threading.Thread(target=self._stand_in, name="streambus-locks", daemon=True).start()

    def end_thread(self) -> None:
        self._ended.set()

    def _report(self, settlements: list[pb.Settlement]) -> pb.SettleJobsRequest:
        request = pb.SettleJobsRequest(settlements=settlements)
        request.MergeFrom(self._name)
        return request

    def _note_renewal(self, sent_at: float) -> None:
        self._renewed_at = sent_at
        if time.time() - self._proven_at < LOCK_SECONDS:
            self._proven_at = max(self._proven_at, sent_at)

    def _stand_in(self) -> None:
        earlier: dict[str, pb.Settlement] = {}
        while not self._ended.wait(_LOOK_SECONDS):
            sent_at, waiting = time.time(), self.outcomes.copy()
            hangs = time.monotonic() - self.activity.alive_at > self._hang_seconds
            is_late = abs(sent_at - self._renewed_at) > 1.25 * _RENEWAL_SECONDS
            if self.held and is_late and not hangs and self._send(self._renewal):
                self._note_renewal(sent_at)
            sent = {receipt: ok for receipt, ok in self.sent_early.items() if receipt in waiting}
            due = [receipt for receipt in waiting if receipt in earlier and not sent.get(receipt)][:JOBS_PER_REQUEST]
            self.sent_early = sent | dict.fromkeys(due, False)
            if due and self._send(self._report([waiting[receipt] for receipt in due])):
                self.sent_early = sent | dict.fromkeys(due, True)
            earlier = waiting

    def _send(self, request: Message) -> bool:
        with suppress(Exception):
            call_from_thread(self._connection, request, _RENEWAL_SECONDS)
            return True
        return False
