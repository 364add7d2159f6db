"""Checks the program's arguments, and converts between them and the generated messages."""

import math
from collections.abc import Mapping
from datetime import UTC, datetime, timedelta

from .._errors import usage
from .._proto import streambus_pb2 as pb
from .._types import Data, Entry, Headers, Job, Record, Start

MAX_INT32 = 2**31 - 1
# The broker counts with JavaScript's numbers.
MAX_OFFSET = 2**53 - 1
_EPOCH = datetime.fromtimestamp(0, UTC)


def whole(name: str, value: int, least: int = 0, most: int = MAX_INT32) -> int:
    if isinstance(value, bool) or not hasattr(value, "__index__") or not least <= value <= most:
        raise usage(f"{name} is {value!r}", f"Use a whole number from {least} to {most}.")
    return value


def optional_whole(name: str, value: int | None, least: int = 0, most: int = MAX_INT32) -> int | None:
    return None if value is None else whole(name, value, least, most)


def duration(name: str, seconds: float, most: float = MAX_INT32 // 1000) -> float:
    if not isinstance(seconds, int | float) or not 0 < seconds <= most:
        raise usage(f"{name} is {seconds!r}", f"Use a number of seconds above 0, and at most {most:.0f}.")
    return seconds


def milliseconds(name: str, seconds: float) -> int:
    return math.ceil(duration(name, seconds) * 1000)


def to_bytes(name: str, data: Data | None) -> bytes | None:
    if data is None or type(data) is bytes:
        return data
    if isinstance(data, str):
        return data.encode()
    if isinstance(data, bytes | bytearray | memoryview):
        return bytes(data)
    remedy = "Pass bytes or str: encode it with json.dumps(), or with a serializer if the topic has a schema."
    raise TypeError(f"{name} has the type {type(data).__name__}. {remedy}")


def to_headers(headers: Headers) -> list[pb.Header]:
    pairs = headers.items() if isinstance(headers, Mapping) else headers
    return [pb.Header(key=name, value=to_bytes(f"the header {name}", value)) for name, value in pairs]


def to_start(start: Start) -> pb.Start:
    if isinstance(start, Mapping):
        offsets = {whole("a partition", key): whole("an offset", value, 0, MAX_OFFSET) for key, value in start.items()}
        return pb.Start(offsets=pb.Offsets(next=offsets))
    message = pb.Start()
    set_from(message, start)
    return message


def set_from(message: pb.Start | pb.ConsumeRequest.Join, start: str | datetime | timedelta) -> None:
    setattr(message, "from", _start_text(start))


def _start_text(start: str | datetime | timedelta) -> str:
    if isinstance(start, str):
        return start
    if isinstance(start, timedelta):
        if start < timedelta(0):
            raise usage(f"the start is {start!r}", "Pass how long ago to start, such as timedelta(minutes=15).")
        return f"-{start // timedelta(milliseconds=1)}ms"
    if isinstance(start, datetime):
        if start.utcoffset() is None:
            remedy = "Give it a tzinfo such as datetime.UTC, or call .astimezone() if it is local time."
            raise usage(f"the start is {start}, without a time zone", remedy)
        # No record is older than 1970, and the broker refuses such times.
        return max(start, _EPOCH).astimezone(UTC).isoformat(timespec="milliseconds")
    raise usage(f"the start is {start!r}", "Use a datetime, a timedelta, or text such as 'earliest' or 'latest'.")


def from_entry(record: pb.Record) -> Entry:
    return Entry(record.key, _value(record), _headers(record), record.timestamp_ms, record.offset)


def from_record(record: pb.Record, topic: str, partition: int, attempt: int = 1) -> Record:
    offset = record.offset
    if record.HasField("origin"):
        topic, partition, offset = record.origin.topic, record.origin.partition, record.origin.offset
    key = record.key or (b"" if record.HasField("key") else None)
    return Record(key, _value(record), _headers(record), record.timestamp_ms, offset, topic, partition, attempt)


def from_job(job: pb.Job, topic: str) -> Job:
    record = job.record
    key = record.key if record.HasField("key") else None
    content = key, _value(record), _headers(record), record.timestamp_ms
    return Job(*content, record.offset, topic, job.partition, job.attempt)


def _value(message: pb.Record | pb.Header) -> bytes | None:
    return message.value or (b"" if message.HasField("value") else None)


def _headers(record: pb.Record) -> list[tuple[str, bytes | None]]:
    headers = record.headers
    return [(header.key, _value(header)) for header in headers] if headers else []
