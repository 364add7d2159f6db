"""Checks the program's arguments, and converts between them and the generated messages."""

import math
from collections.abc import Mapping

from .._errors import usage
from .._proto import streambus_pb2 as pb
from .._types import Data, Entry, Headers, Record, Start

MAX_INT32 = 2**31 - 1
# The broker counts with JavaScript's numbers.
MAX_OFFSET = 2**53 - 1


def whole(name: str, value: int, least: int = 0, most: int = MAX_INT32) -> int:
    if isinstance(value, bool) or not hasattr(value, "__index__") or not least <= value <= most:
        raise usage(f"{name} is {value!r}", f"Use a whole number from {least} to {most}.")
    return value


def optional_whole(name: str, value: int | None, least: int = 0, most: int = MAX_INT32) -> int | None:
    return None if value is None else whole(name, value, least, most)


def milliseconds(name: str, seconds: float) -> int:
    if not isinstance(seconds, int | float) or not 0 < seconds <= MAX_INT32 // 1000:
        raise usage(f"{name} is {seconds!r}", f"Use a number of seconds above 0, and at most {MAX_INT32 // 1000}.")
    return math.ceil(seconds * 1000)


def to_bytes(name: str, data: Data | None) -> bytes | None:
    if data is None or type(data) is bytes:
        return data
    if isinstance(data, str):
        return data.encode()
    if isinstance(data, bytes | bytearray | memoryview):
        return bytes(data)
    raise TypeError(f"{name} has the type {type(data).__name__}. Pass bytes or str, for example from json.dumps().")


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


def set_from(message: pb.Start | pb.ConsumeRequest.Join, start: str) -> None:
    if not isinstance(start, str):
        raise usage(f"the start is {start!r}", "Use text such as 'earliest', 'latest', '-15m' or an ISO time.")
    setattr(message, "from", start)


def from_entry(record: pb.Record) -> Entry:
    return Entry(record.key, _value(record), _headers(record), record.timestamp_ms, record.offset)


def from_record(record: pb.Record, topic: str, partition: int, attempt: int = 1) -> Record:
    offset = record.offset
    if record.HasField("origin"):
        topic, partition, offset = record.origin.topic, record.origin.partition, record.origin.offset
    key = record.key or (b"" if record.HasField("key") else None)
    return Record(key, _value(record), _headers(record), record.timestamp_ms, offset, topic, partition, attempt)


def _value(message: pb.Record | pb.Header) -> bytes | None:
    return message.value or (b"" if message.HasField("value") else None)


def _headers(record: pb.Record) -> list[tuple[str, bytes | None]]:
    headers = record.headers
    return [(header.key, _value(header)) for header in headers] if headers else []
