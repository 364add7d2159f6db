"""A topic as a table."""

from collections.abc import AsyncGenerator

from .._core import tracing
from .._core.calls import call
from .._core.connection import Connection
from .._core.convert import MAX_OFFSET, from_entry, optional_whole, to_bytes, to_headers
from .._errors import usage
from .._proto import streambus_pb2 as pb
from .._types import Data, Entry, Headers, Place
from ._reader import Reader


class Keys:
    """The keys of a topic that has the setting `key.index`, from `Client.keys`."""

    def __init__(self, connection: Connection, topic: str) -> None:
        self._connection = connection
        self._topic = topic

    async def get(self, key: Data) -> Entry | None:
        """Return the key's latest record, or None if it has no value."""
        request = pb.GetKeyRequest(topic=self._topic, key=to_bytes("key", key))
        response = await call(self._connection, request, pb.GetKeyResponse)
        return from_entry(response.record) if response.HasField("record") else None

    async def put(
        self,
        key: Data,
        value: Data | None,
        *,
        headers: Headers = (),
        if_offset: int | None = None,
        if_exists: bool | None = None,
    ) -> Place:
        """Set the key's value.

        Args:
            key: The key.
            value: None deletes the key.
            headers: The record's headers.
            if_offset: Write only if the key's latest record has this offset.
            if_exists: Write only if the key has a value (True), or has none (False).

        Raises:
            AbortedError: The condition doesn't hold.
            UnavailableError: The write may have succeeded. Read the key before you repeat it.
        """
        if if_offset is not None and if_exists is not None:
            raise usage(f"if_offset is {if_offset}, and if_exists is {if_exists}", "Pass only one condition.")
        record = pb.Record(key=to_bytes("key", key), value=to_bytes("value", value), headers=to_headers(headers))
        if_offset = optional_whole("if_offset", if_offset, 0, MAX_OFFSET)
        request = pb.PutKeyRequest(topic=self._topic, record=record, if_offset=if_offset)
        if if_exists is not None:
            request.if_exists = if_exists
        metadata = tracing.carrier()
        response = await call(self._connection, request, pb.PutKeyResponse, is_repeatable=False, metadata=metadata)
        return Place(response.partition, response.offset)

    async def delete(self, key: Data, *, if_offset: int | None = None) -> Place:
        """Write a tombstone for the key. See `put` for the condition and the errors."""
        return await self.put(key, None, if_offset=if_offset)

    def scan(self, prefix: Data = b"") -> Reader[Entry]:
        """Iterate over the latest record of each key with this prefix, in byte order."""
        return Reader(self._pages(pb.ListKeysRequest(topic=self._topic, prefix=to_bytes("prefix", prefix))))

    async def _pages(self, request: pb.ListKeysRequest) -> AsyncGenerator[list[Entry]]:
        while True:
            page = await call(self._connection, request, pb.ListKeysResponse)
            yield [from_entry(record) for record in page.records]
            if not page.next:
                return
            request.after = page.next
