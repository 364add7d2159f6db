"""A small log with a path."""

import asyncio
import uuid
from collections.abc import AsyncGenerator

from .._core import tracing
from .._core.calls import Retrier, call
from .._core.connection import Connection
from .._core.convert import MAX_OFFSET, optional_whole, to_bytes
from .._errors import broken, usage
from .._proto import streambus_pb2 as pb
from .._types import Chunk, Data, StreamInfo
from ._reader import Reader


class Stream:
    """A handle for one stream, from `Client.stream`. Reuse it, because the broker remembers each one that appends."""

    def __init__(self, connection: Connection, topic: str, path: str) -> None:
        self._connection = connection
        self._name = pb.StreamName(topic=topic, path=path)
        self._writer = pb.AppendStreamRequest.Writer(id=uuid.uuid4().hex)
        self._lock = asyncio.Lock()

    async def create(
        self,
        content_type: str | None = None,
        *,
        ttl: int | None = None,
        expires_at_ms: int | None = None,
        fork_path: str | None = None,
        fork_offset: str | None = None,
    ) -> bool:
        """Create the stream. Return False if it already exists with these settings.

        Args:
            content_type: The default is `application/octet-stream`.
            ttl: The stream's time to live, in seconds.
            expires_at_ms: When the stream expires, instead of `ttl`.
            fork_path: Begin with the content of this stream of the same topic.
            fork_offset: Where to fork it. The default is its end.
        """
        if ttl is not None and expires_at_ms is not None:
            raise usage(f"ttl is {ttl}, and expires_at_ms is {expires_at_ms}", "Pass only one of them.")
        lifetime = pb.Lifetime(
            ttl_seconds=optional_whole("ttl", ttl),
            expires_at_ms=optional_whole("expires_at_ms", expires_at_ms, 0, MAX_OFFSET),
        )
        request = pb.CreateStreamRequest(
            name=self._name, content_type=content_type, lifetime=lifetime, fork_path=fork_path, fork_offset=fork_offset
        )
        async with self._lock:
            # A recreated stream expects the sequence 0.
            self._raise_epoch()
            return not (await call(self._connection, request, pb.CreateStreamResponse)).existed

    async def append(self, body: Data = b"", *, close: bool = False) -> StreamInfo:
        """Append the body once, also through retries. With `close`, the stream then takes no more.

        In a JSON stream, the body is one value or an array of messages.
        """
        body_bytes = to_bytes("body", body)
        async with self._lock:
            request = pb.AppendStreamRequest(name=self._name, body=body_bytes, close=close, writer=self._writer)
            try:
                response = await call(self._connection, request, pb.AppendStreamResponse, metadata=tracing.carrier())
            except BaseException:
                # The append may be stored, and then the next would count as its repetition.
                self._raise_epoch()
                raise
            self._writer.sequence += 1
        return _info(response.state)

    def read(self, offset: str | None = None, *, live: bool = False) -> Reader[Chunk]:
        """Read from the beginning, from `now`, or from a `next_offset`. With `live`, go on until it is closed."""
        if not isinstance(offset, str | None):
            raise usage(f"offset is {offset!r}", "Pass the next_offset of a chunk, which is a string.")
        return Reader(self._chunks(pb.ReadStreamRequest(name=self._name, offset=offset, live=live)))

    async def describe(self) -> StreamInfo:
        """Return the stream's state."""
        request = pb.DescribeStreamRequest(name=self._name)
        return _info((await call(self._connection, request, pb.DescribeStreamResponse)).state)

    async def delete(self) -> None:
        """Delete the stream."""
        request = pb.DeleteStreamRequest(name=self._name)
        await call(self._connection, request, pb.DeleteStreamResponse, is_repeatable=False)

    def _raise_epoch(self) -> None:
        self._writer.epoch += 1
        self._writer.sequence = 0

    async def _chunks(self, request: pb.ReadStreamRequest) -> AsyncGenerator[list[Chunk]]:
        retrier = Retrier(self._connection, f"The reader of the stream {self._name.path}")
        while True:
            async with retrier.attempt():
                responses = retrier.stream(request, pb.ReadStreamResponse)
                is_closed = False
                while isinstance(response := await responses.read(), pb.ReadStreamResponse):
                    retrier.note_progress()
                    if response.next_offset:
                        request.offset, is_closed = response.next_offset, response.closed
                        yield [Chunk(list(response.parts), response.next_offset, response.up_to_date, is_closed)]
                if is_closed or not request.live:
                    return
                raise broken("the broker ended the call")


def _info(state: pb.StreamState) -> StreamInfo:
    lifetime = state.lifetime
    ttl = lifetime.ttl_seconds if lifetime.HasField("ttl_seconds") else None
    return StreamInfo(state.content_type, state.next_offset, state.closed, ttl, lifetime.expires_at_ms or None)
