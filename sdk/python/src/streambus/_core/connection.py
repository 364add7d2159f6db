"""The channels to the brokers, the choice among them, and the current token."""

import os
import re
from collections.abc import Iterable

import grpc
from grpc.aio import AioRpcError, Channel

from .._errors import UnavailableError, usage
from .._types import TLS
from .._version import __version__
from .address import DEFAULT_PORT, Address, parse_addresses
from .credentials import TokenSource, channel_credentials, read_token

_OPTIONS: dict[str, int | str] = {
    "grpc.primary_user_agent": f"streambus-python/{__version__}",
    "grpc.max_receive_message_length": 17 << 20,
    "grpc.keepalive_time_ms": 10_000,
    "grpc.keepalive_timeout_ms": 5_000,
    "grpc.http2.ping_timeout_ms": 5_000,
    "grpc.http2.max_pings_without_data": 0,
    # The library accepts no less than 100 ms.
    "grpc.initial_reconnect_backoff_ms": 100,
    "grpc.max_reconnect_backoff_ms": 1_000,
    # Despite its name, this is the time limit of an attempt to connect.
    "grpc.min_reconnect_backoff_ms": 5_000,
    "grpc.dns_min_time_between_resolutions_ms": 1_000,
    "grpc.enable_retries": 0,
    "grpc.use_local_subchannel_pool": 1,
}
# The encoding of grpc.health.v1.HealthCheckResponse with the status SERVING.
_SERVING = b"\x08\x01"


class Connection:
    def __init__(
        self, servers: str | Iterable[str], token: TokenSource | None, tls: TLS | None, allow_plaintext_token: bool
    ) -> None:
        self._addresses = parse_addresses(servers)
        if tls is not None and not isinstance(tls, TLS):
            raise TypeError(f"tls has the type {type(tls).__name__}. Pass streambus.TLS(...), or leave it out.")
        if any(address.is_https for address in self._addresses):
            tls = tls or TLS()
        self._credentials = channel_credentials(tls)
        self._token_source = os.environ.get("STREAMBUS_TOKEN", "").strip() if token is None else token
        remote = [address for address in self._addresses if not address.is_loopback]
        if remote and self._token_source and not (self._credentials or allow_plaintext_token):
            remedy = f"Use https://{remote[0]}, or pass allow_plaintext_token=True."
            raise usage(f"the token would go to {remote[0]} without TLS", remedy)
        self._channels = [self._create_channel(address, tls) for address in self._addresses]
        self.token = ""
        self.moves = 0
        self.is_closed = False
        # Older versions of the library leave calls running when their channel is closed.
        self.calls: set[grpc.aio.Call] = set()

    @property
    def channel(self) -> Channel:
        return self._channels[self.moves % len(self._channels)]

    async def open(self) -> None:
        self.token = await read_token(self._token_source)
        causes = []
        for address in self._addresses:
            cause = await check_health(self.channel)
            if cause is None:
                return
            causes.append(f"{address} ({cause})")
            self.moves += 1
        raise self._unreachable("; ".join(causes))

    def move_on(self, moves_before: int) -> None:
        """Use the next broker, unless another call has moved on in the meantime."""
        if self.moves == moves_before:
            self.moves += 1

    async def replace_token(self, refused: str) -> bool:
        """Return whether there is another token to try."""
        if self.token == refused:
            self.token = await read_token(self._token_source)
        return self.token != refused

    async def close(self) -> None:
        self.is_closed = True
        for call in list(self.calls):
            call.cancel()
        for channel in self._channels:
            await channel.close(None)

    def _create_channel(self, address: Address, tls: TLS | None) -> Channel:
        # A proxy from the environment would take a plaintext token off this machine.
        options = [*_OPTIONS.items(), ("grpc.enable_http_proxy", int(not address.is_loopback))]
        if tls and tls.server_name:
            options.append(("grpc.ssl_target_name_override", tls.server_name))
        if self._credentials:
            return grpc.aio.secure_channel(f"dns:///{address}", self._credentials, options)
        return grpc.aio.insecure_channel(f"dns:///{address}", options)

    def _unreachable(self, causes: str) -> UnavailableError:
        name = "NETWORK_EXCEPTION"
        remedy = f"Check that the broker runs with --grpc-port, and use that port: usually {DEFAULT_PORT}, not 9400. "
        if not self._credentials:
            remedy += "If it has TLS, use https://."
        elif re.search(r"(ssl|tls) handshake|SSL_|peer name|verification|secur|empty address list", causes, re.I):
            name = "TLS_HANDSHAKE_FAILED"
            remedy = "Check that the broker has TLS, that `ca` and the host fit its certificate, and `key` fits `cert`."
        else:
            remedy += "Check that it has TLS, and whether it requires a client certificate."
        return UnavailableError(grpc.StatusCode.UNAVAILABLE, name, f"can't connect to {causes}", remedy)


async def check_health(channel: Channel) -> str | None:
    """Return the cause if the broker isn't serving."""
    check: grpc.aio.UnaryUnaryMultiCallable[bytes, bytes] = channel.unary_unary("/grpc.health.v1.Health/Check")
    try:
        answer = await check(b"", timeout=5)
    except AioRpcError as error:
        return (error.details() or error.code().name).split("last error: ")[-1]
    return None if answer == _SERVING else "the broker is starting, stopping, or cut off from its cluster"
