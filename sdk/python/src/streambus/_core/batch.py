"""Records that were gathered for one topic, and their answers."""

from bisect import bisect
from concurrent.futures import Future
from dataclasses import dataclass

from opentelemetry.trace import Span

from .._errors import StreamBusError
from .._proto import streambus_pb2 as pb
from .._types import Place
from . import tracing

BATCH_BYTES = 256 << 10
ANSWER_SECONDS = 120.0
# After this time, a partition may have forgotten the producer, and would store a repeated append twice.
MAX_ANSWER_SECONDS = 300.0
GATHER_SECONDS = 1.0


class Batch:
    """Usually one append. It becomes several if the topic's limits, which arrive later, require that."""

    def __init__(self, now: float, timeout_seconds: float) -> None:
        self._request = pb.ProduceRequest()
        self.records = self._request.append.records
        self.sizes: list[int] = []
        self.size_bytes = 0
        self.highest_partition = -1
        self.spans: dict[int, Span] = {}
        # Nobody may be waiting for one of the records, so `flush` must report a failure.
        self.is_unattended = False
        # The records share a deadline, so the batch takes them only for a small part of their time.
        self.gathers_until = now + min(timeout_seconds / 20, GATHER_SECONDS)
        self.deadline = min(self.gathers_until + timeout_seconds, now + MAX_ANSWER_SECONDS)
        self.retries_until = max(self.deadline, now + ANSWER_SECONDS)
        # Records whose `send` timed out before the batch was due.
        self.withdrawn: dict[int, StreamBusError] = {}
        self.is_final = False
        self._gaps: list[int] = []
        self.taken = 0
        # The errors of single records, which the broker leaves out.
        self.refused: dict[int, StreamBusError] = {}
        self.done: Future[None] = Future()
        # A running future can't be cancelled by one of its waiters.
        self.done.set_running_or_notify_cancel()
        self._answers: list[tuple[range, pb.Places | StreamBusError]] = []

    def finalize(self) -> None:
        """Remove the withdrawn records. From here on, only `outcome` and `spans` count them in their indexes."""
        if not self.is_final:
            self.is_final, self._gaps = True, sorted(self.withdrawn)
            for index in reversed(self._gaps):
                del self.records[index], self.sizes[index]

    def is_doubtful(self, index: int, max_bytes: int, partition_count: int) -> bool:
        return self.sizes[index] > max_bytes or self.records[index].partition >= partition_count

    def take(self, max_bytes: int, partition_count: int) -> Append:
        """Return the next records that fit into an append, or one doubtful record."""
        start = self.taken
        if start == 0 and self.size_bytes <= max_bytes and self.highest_partition < partition_count:
            return Append(self, self.take_rest(), self._request, is_alone=False)
        is_alone = self.is_doubtful(start, max_bytes, partition_count)
        end, size_bytes = start + 1, self.sizes[start]
        while not is_alone and end < len(self.sizes) and not self.is_doubtful(end, max_bytes, partition_count):
            size_bytes += self.sizes[end]
            if size_bytes > max_bytes:
                break
            end += 1
        self.taken = end
        request = pb.ProduceRequest(append=pb.ProduceRequest.Append(records=self.records[start:end]))
        return Append(self, range(start, end), request, is_alone)

    def take_rest(self) -> range:
        start, self.taken = self.taken, len(self.sizes)
        return range(start, self.taken)

    def answer(self, indexes: range, answer: pb.Places | StreamBusError) -> None:
        """Store the answer for some records. Answers must come in the order of the records."""
        self._answers.append((indexes, answer))
        if indexes.stop == len(self.sizes):
            for index, span in self.spans.items():
                tracing.end_send(span, self.outcome(index))
            # Receipts keep the batch alive.
            del self._request, self.records, self.spans
            self.done.set_result(None)

    def place(self, index: int) -> Place:
        outcome = self.outcome(index)
        if isinstance(outcome, StreamBusError):
            raise outcome.with_traceback(None)
        return outcome

    def outcome(self, index: int) -> Place | StreamBusError:
        if index in self.withdrawn:
            return self.withdrawn[index]
        index -= bisect(self._gaps, index)
        if index in self.refused:
            return self.refused[index]
        indexes, answer = next(pair for pair in self._answers if index in pair[0])
        if isinstance(answer, StreamBusError):
            return answer
        return Place(answer.partitions[index - indexes.start], answer.offsets[index - indexes.start])


@dataclass
class Append:
    batch: Batch
    indexes: range
    request: pb.ProduceRequest
    is_alone: bool
    # The program has got a timeout for it. It stays open all the same, so that no later record can overtake it.
    is_overdue: bool = False
