"""Makes gRPC calls, and decides when to repeat them."""

import asyncio
import logging
import random
from collections.abc import AsyncIterator, Iterable
from contextlib import asynccontextmanager, suppress
from time import monotonic
from typing import Any, cast

from google.protobuf.message import Message
from grpc import ChannelConnectivity, StatusCode
from grpc.aio import AioRpcError, StreamStreamCall, UnaryStreamCall

from .._errors import StreamBusError, UnavailableError, broken, closed, from_grpc, trailer
from .._proto import streambus_pb2 as pb
from .connection import Connection
from .health import check_health

log = logging.getLogger("streambus")

_FIRST_PAUSE_SECONDS = 0.05
# Each method has its own type of request.
_PATHS = {
    method.input_type.name: f"/{service.full_name}/{method.name}"
    for service in pb.DESCRIPTOR.services_by_name.values()
    for method in service.methods
}


class Duplex[Response: Message]:
    """A call that streams both ways. Only `receive` reports its failure."""

    def __init__(self, call: StreamStreamCall[Message, Response]) -> None:
        self._call = call
        self._outbox: asyncio.Queue[Message | None] = asyncio.Queue()
        self._drained = asyncio.Event()
        self._writer = asyncio.create_task(self._write())
        self._writer.add_done_callback(lambda _: self._drained.set())
        self._is_ended = False

    def send(self, request: Message | None) -> None:
        if not self._writer.done():
            self._drained.clear()
            self._outbox.put_nowait(request)

    def end(self) -> None:
        """Close our side after what was sent."""
        self._is_ended = True
        self.send(None)

    async def drain(self) -> None:
        await self._drained.wait()

    async def receive(self, silence_seconds: float | None = None) -> Response | None:
        """Return None when the broker has answered `end`."""
        try:
            async with asyncio.timeout(silence_seconds):
                response = await self._call.read()
        except TimeoutError:
            raise broken(f"the broker was silent for {silence_seconds:g} seconds") from None
        if isinstance(response, Message):
            return cast(Response, response)
        if not self._is_ended:
            raise broken("the broker ended the call")
        return None

    def cancel(self) -> None:
        self._call.cancel()
        self._writer.cancel()

    async def _write(self) -> None:
        with suppress(Exception):
            while (request := await self._outbox.get()) is not None:
                await self._call.write(request)
                if self._outbox.empty():
                    self._drained.set()
            await self._call.done_writing()


class Retrier:
    """The attempts at one call. `label` names it in the warning about an outage."""

    def __init__(self, connection: Connection, label: str) -> None:
        self._connection = connection
        self._label = label
        self._call: Any = None
        self._route = (0, "", connection.address)
        self._pause_seconds = _FIRST_PAUSE_SECONDS
        self._last_error: StreamBusError | None = None
        self.is_repeatable = True

    @asynccontextmanager
    async def attempt(self) -> AsyncIterator[None]:
        """Use it in a loop: it suppresses an error that is worth a retry, and then pauses."""
        self._begin()
        try:
            yield
            return
        except AioRpcError as cause:
            error = from_grpc(cause)
            self.is_repeatable |= trailer(cause, "streambus-retry") == "safe"
        except UnavailableError as cause:
            error = cause
        except asyncio.CancelledError:
            # Closing the connection cancels its calls, and so does leaving a silent broker.
            if self._connection.is_closed and not is_cancelling():
                raise closed() from None
            if is_cancelling() or self._connection.last_abandoning_move <= self._route[0]:
                raise
            error = broken("the broker has fallen silent")
        finally:
            if self._call is not None:
                self._call.cancel()
        if not await self._prepare_retry(error):
            raise error from None
        if self._connection.note_failure() and self._last_error is None:
            log.warning("%s failed at %s, retrying: %s", self._label, self._route[2], error)
        self._last_error = error
        await asyncio.sleep(self._pause_seconds * random.uniform(0.8, 1.2))
        self._pause_seconds = min(1, 2 * self._pause_seconds)

    def reset(self) -> None:
        self._pause_seconds, self._last_error = _FIRST_PAUSE_SECONDS, None

    def note_progress(self) -> None:
        self.reset()
        self._connection.note_progress()

    def describe_timeout(self, what: str, seconds: float) -> str:
        cause = f" (last error: {self._last_error})" if self._last_error else ""
        return f"{what} got no answer within {seconds:g} seconds{cause}"

    def timed_out(self, what: str, seconds: float) -> StreamBusError:
        message = self.describe_timeout(what, seconds)
        remedy = "Check whether it took effect before you repeat it."
        return UnavailableError(StatusCode.DEADLINE_EXCEEDED, "REQUEST_TIMED_OUT", message, remedy)

    async def unary[Response: Message](
        self, request: Message, response: type[Response], metadata: Iterable[tuple[str, str]], seconds: float
    ) -> Response:
        """Raise TimeoutError after `seconds`. The broker gets that limit too, and begins no write after it."""
        try:
            answer: Response = await self._start("unary_unary", request, response, metadata, seconds)
        except AioRpcError as error:
            if error.code() is StatusCode.DEADLINE_EXCEEDED:
                raise TimeoutError from None
            raise
        self.note_progress()
        return answer

    def stream[Response: Message](
        self, request: Message, response: type[Response]
    ) -> UnaryStreamCall[Message, Response]:
        call: UnaryStreamCall[Message, Response] = self._start("unary_stream", request, response)
        return call

    def duplex[Response: Message](self, first: Message, response: type[Response]) -> Duplex[Response]:
        call: Duplex[Response] = Duplex(self._start("stream_stream", first, response))
        call.send(first)
        self._call = call
        return call

    def _begin(self) -> None:
        if self._connection.is_closed:
            raise closed()
        self._route = (self._connection.moves, self._connection.token, self._connection.address)

    def _start(
        self,
        shape: str,
        request: Message,
        response: type[Message],
        metadata: Iterable[tuple[str, str]] = (),
        seconds: float | None = None,
    ) -> Any:
        self._begin()
        metadata = (*metadata, *self._connection.metadata)
        path = _PATHS[request.DESCRIPTOR.name]
        method = getattr(self._connection.channel, shape)(path, type(request).SerializeToString, response.FromString)
        self._call = method(None if shape == "stream_stream" else request, metadata=metadata, timeout=seconds)
        self._connection.calls[self._call] = self._connection.address
        self._call.add_done_callback(self._connection.calls.pop)
        return self._call

    async def _prepare_retry(self, error: StreamBusError) -> bool:
        moves, token, _ = self._route
        if error.code is StatusCode.UNAVAILABLE:
            self._connection.move_on(moves)
            return self.is_repeatable
        is_refused = error.code is StatusCode.UNAUTHENTICATED
        return is_refused and await self._connection.replace_token(token) and self.is_repeatable


async def call[Response: Message](
    connection: Connection,
    request: Message,
    response: type[Response],
    *,
    is_repeatable: bool = True,
    seconds: float = 30,
    metadata: Iterable[tuple[str, str]] = (),
) -> Response:
    """Make a call with one answer. Unless it `is_repeatable`, it is repeated only if it surely had no effect."""
    name = request.DESCRIPTOR.name.removesuffix("Request")
    retrier, deadline = Retrier(connection, name), monotonic() + seconds
    try:
        async with asyncio.timeout(seconds):
            while True:
                async with retrier.attempt():
                    while not is_repeatable and connection.channel.get_state() is not ChannelConnectivity.READY:
                        if cause := await check_health(connection.channel, connection.options.metadata):
                            raise broken(cause)
                    retrier.is_repeatable = is_repeatable
                    return await retrier.unary(request, response, metadata, deadline - monotonic())
    except TimeoutError:
        raise retrier.timed_out(name, seconds) from None


def call_from_thread(connection: Connection, request: Message, seconds: float) -> None:
    """Make one attempt without the event loop, on a connection of its own."""
    with connection.create_blocking_channel() as channel:
        method: Any = channel.unary_unary(_PATHS[request.DESCRIPTOR.name])
        method(request.SerializeToString(), timeout=seconds, metadata=connection.metadata)


def is_cancelling() -> bool:
    """Return whether a CancelledError is meant for this task, and not just the result of something that it awaits."""
    task = asyncio.current_task()
    return task is not None and task.cancelling() > 0
