"""The Subscribe call, which resumes where it broke."""

from collections.abc import AsyncGenerator

from .._errors import broken
from .._proto import streambus_pb2 as pb
from .._types import Record
from .calls import Retrier
from .connection import Connection
from .convert import from_record


async def deliveries(connection: Connection, request: pb.SubscribeRequest) -> AsyncGenerator[list[Record]]:
    """Yield an empty list when the start is fixed, and then the records of each delivery."""
    topic = request.topic
    retrier = Retrier(connection, f"The subscription to {topic}")
    while True:
        async with retrier.attempt():
            call = retrier.stream(request, pb.SubscribeResponse)
            while isinstance(response := await call.read(), pb.SubscribeResponse):
                if response.HasField("started"):
                    request.start.CopyFrom(pb.Start(offsets=response.started))
                    if not request.ends:
                        request.ends.update(response.ends)
                    yield []
                    continue
                retrier.note_progress()
                if response.HasField("delivery"):
                    partition = response.delivery.partition
                    request.start.offsets.next[partition] = response.delivery.next_offset
                    yield [from_record(record, topic, partition) for record in response.delivery.records]
            if request.until_end:
                return
            raise broken("the broker ended the call")
