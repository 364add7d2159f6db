"""The values that programs pass and receive. Durations are seconds, unless a name ends in `_ms`."""

import json
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from os import PathLike
from typing import Any, NamedTuple

type Data = bytes | bytearray | memoryview | str
"""Bytes, or text that is sent as UTF-8."""

type Headers = Mapping[str, Data | None] | Iterable[tuple[str, Data | None]]
"""A mapping, or pairs if a name occurs twice."""

type Start = str | datetime | timedelta | Mapping[int, int]
"""A time with a zone, how long ago, the next offset of each partition, or text.

The text is `earliest`, `latest`, `-15m`, `-10`, an ISO time or a resume token.
"""

type Pem = str | PathLike[str] | bytes
"""The path of a PEM file, or its content as bytes."""


@dataclass(frozen=True, kw_only=True)
class TLS:
    """Turns TLS on. The defaults are the files in `STREAMBUS_TLS_CA`, `STREAMBUS_TLS_CERT` and `STREAMBUS_TLS_KEY`.

    Attributes:
        ca: The authority of the brokers' certificates, if it isn't a public one.
        cert: The client's certificate.
        key: The private key of `cert`, without a password.
        server_name: The name in the brokers' certificates, if it differs from the address.
    """

    ca: Pem | None = None
    cert: Pem | None = None
    key: Pem | None = field(default=None, repr=False)
    server_name: str | None = None


@dataclass(frozen=True, kw_only=True)
class Retry:
    """How often a handler gets a record, and the range of the pauses between the attempts."""

    attempts: int = 5
    min_backoff: float = 1
    max_backoff: float = 60


class Place(NamedTuple):
    """Where a record is stored."""

    partition: int
    offset: int


class TopicPartition(NamedTuple):
    """A partition that a consumer gets or gives up."""

    topic: str
    partition: int


@dataclass(slots=True)
class Entry:
    """A stored record, as a read by key returns it. A value of None is a tombstone."""

    key: bytes | None
    value: bytes | None
    headers: list[tuple[str, bytes | None]]
    timestamp_ms: int
    offset: int

    @property
    def text(self) -> str:
        """The value, decoded as UTF-8. It is empty for a tombstone."""
        return (self.value or b"").decode()

    def json(self) -> Any:
        """Parse the value as JSON. A tombstone is None."""
        return None if self.value is None else json.loads(self.value)


@dataclass(slots=True)
class Record(Entry):
    """A record of a subscription or a consumer. `attempt` counts from 1."""

    topic: str
    partition: int
    attempt: int = 1


@dataclass(slots=True)
class Job(Record):
    """A record of a queue. The timestamp of a delayed job is its due time."""

    @property
    def id(self) -> str:
        """What `Queue.add` returned. It is the same in every attempt."""
        return f"{self.partition}:{self.offset}"


@dataclass(frozen=True)
class Redriven:
    """The counts of `Queue.redrive`.

    Attributes:
        sent: The letters that this call sent back.
        missing: The letters that stay, because the topic has deleted their jobs.
    """

    sent: int
    missing: int


@dataclass(frozen=True)
class Explanation:
    """Why a job is where it is.

    Attributes:
        reason: For programs, such as `delayed`, `backoff`, `behindKey`, `running` or `finished`.
        text: For people, such as "due in 3 days".
        attempts: How often a worker has had it.
        at_ms: When it may run, or when it began to.
        error: Why its last attempt failed.
    """

    reason: str
    text: str
    attempts: int
    at_ms: int | None
    error: str | None


@dataclass(frozen=True, kw_only=True)
class QueueInfo:
    """The state of a queue. The first five counts are of unfinished jobs, and the next four of finished ones.

    Attributes:
        oldest_id: The job that has waited longest.
        is_estimate: `waiting` and `delayed` are right only in their sum.
        is_upper_bound: `waiting` is only an upper bound.
        problem: Why dead letters can't be stored or the topic can't be read.
    """

    waiting: int
    delayed: int
    running: int
    retrying: int
    dying: int
    done: int
    dead: int
    dropped: int
    expired: int
    workers: int
    oldest_id: str | None
    oldest_waited_ms: int
    is_estimate: bool
    is_upper_bound: bool
    problem: str | None
    settings: dict[str, str]
    warnings: list[str]


@dataclass(frozen=True)
class StreamInfo:
    """The state of a stream."""

    content_type: str
    next_offset: str
    closed: bool
    ttl: int | None
    expires_at_ms: int | None


@dataclass(frozen=True)
class Chunk:
    """A piece of a stream. In a JSON stream each part is one message. Resume at `next_offset`."""

    parts: list[bytes]
    next_offset: str
    up_to_date: bool
    closed: bool


@dataclass(frozen=True)
class PartitionInfo:
    """What a partition holds. Its next record gets `end_offset`."""

    start_offset: int
    end_offset: int
    size_bytes: int


@dataclass(frozen=True)
class TopicInfo:
    """A topic's settings, and its partitions in order."""

    id: str
    configs: dict[str, str]
    partitions: list[PartitionInfo]


@dataclass(frozen=True)
class PartitionLag:
    """How far a group is in one partition. It has a `stop_reason` if a record has stopped it.

    With `is_upper_bound`, `lag_records` is only an upper bound.
    """

    topic: str
    partition: int
    member_id: str | None
    committed_offset: int | None
    lag_records: int
    lag_ms: int
    stop_reason: str | None
    is_upper_bound: bool


@dataclass(frozen=True)
class GroupInfo:
    """A group's members and progress."""

    state: str
    member_ids: list[str]
    partitions: list[PartitionLag]


@dataclass(frozen=True)
class ClusterInfo:
    """A cluster. `brokers` has the addresses of the main ports, which differ from the gRPC ports."""

    id: str
    brokers: list[str]
