"""Finds out whether an address is the gRPC port of a broker that is serving."""

import asyncio
from contextlib import closing, suppress

from grpc import StatusCode
from grpc.aio import AioRpcError, Channel, UnaryUnaryMultiCallable

from .address import Address

HEALTH_SECONDS = 5.0
_PROBE_AFTER_SECONDS = 0.25
_PROBE_SECONDS = 1.0
# The encoding of grpc.health.v1.HealthCheckResponse with the status SERVING.
_SERVING = b"\x08\x01"


async def check_health(
    channel: Channel, metadata: tuple[tuple[str, str], ...], seconds: float = HEALTH_SECONDS
) -> str | None:
    """Return the cause if the broker isn't serving."""
    check: UnaryUnaryMultiCallable[bytes, bytes] = channel.unary_unary("/grpc.health.v1.Health/Check")
    try:
        answer = await check(b"", timeout=seconds, metadata=metadata)
    except AioRpcError as error:
        if error.code() is StatusCode.DEADLINE_EXCEEDED:
            return f"no answer within {seconds:.3g} seconds"
        return (error.details() or error.code().name).split("last error: ")[-1]
    return None if answer == _SERVING else "the broker is starting, stopping, or cut off from its cluster"


async def check_address(
    address: Address, channel: Channel, metadata: tuple[tuple[str, str], ...], seconds: float
) -> str | None:
    """Like `check_health`, but also recognise the main port, which never answers HTTP/2 without TLS."""
    deadline = asyncio.get_running_loop().time() + seconds
    health = asyncio.create_task(check_health(channel, metadata, seconds))
    probe = None
    try:
        await asyncio.wait([health], timeout=_PROBE_AFTER_SECONDS)
        if not _is_conclusive(health):
            probe = asyncio.create_task(_is_main_port(address, deadline))
            await asyncio.wait([health, probe], return_when=asyncio.FIRST_COMPLETED)
            if not _is_conclusive(health) and await probe:
                return "this is the broker's main port, and the SDK needs its grpcPort"
        return await health
    finally:
        health.cancel()
        if probe:
            probe.cancel()


def _is_conclusive(health: asyncio.Task[str | None]) -> bool:
    return health.done() and ((cause := health.result()) is None or "grpcPort" in cause)


async def _is_main_port(address: Address, deadline: float) -> bool:
    answer = b""
    with suppress(OSError, UnicodeError):
        async with asyncio.timeout_at(min(deadline, asyncio.get_running_loop().time() + _PROBE_SECONDS)):
            reader, writer = await asyncio.open_connection(address.host.strip("[]"), address.port)
            with closing(writer):
                writer.write(b"GET /grpc HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
                while b'"remedy"' not in answer and (more := await reader.read(4096 - len(answer))):
                    answer += more
    return answer.startswith(b"HTTP/1.") and b'"remedy"' in answer
