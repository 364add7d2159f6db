"""The channels to the brokers, the choice among them, and the current token."""

import asyncio
import logging
import os
import re
from collections.abc import Iterable
from time import monotonic

import grpc
from grpc.aio import AioRpcError, Channel

from .._errors import UnavailableError, usage
from .._proto import streambus_pb2 as pb
from .._types import TLS
from .._version import __version__
from .address import DEFAULT_PORT, Address, parse_addresses, parse_learned
from .credentials import TokenSource, channel_credentials, read_token
from .health import HEALTH_SECONDS, check_address, check_health
from .options import Options
from .silence import MAX_WITNESSES, PING_AFTER_SECONDS, find_witness, pause_before_ping

log = logging.getLogger("streambus")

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
    # Without a policy, the library repeats only calls that the broker never accepted. It must keep their requests.
    "grpc.enable_retries": 1,
    "grpc.per_rpc_retry_buffer_size": 17 << 20,
    "grpc.service_config_disable_resolution": 1,
    "grpc.use_local_subchannel_pool": 1,
}
# `connect` waits this long for the other brokers' addresses. The look-up then goes on in the background.
_FIRST_LOOKUP_SECONDS = 1.0
# An outage is over if nothing has failed for this long, even if nothing has succeeded either.
_QUIET_SECONDS = 60.0


class Connection:
    def __init__(
        self, servers: str | Iterable[str], token: TokenSource | None, tls: TLS | None, options: Options
    ) -> None:
        self.options = options
        addresses = parse_addresses(servers)
        self._own = self._addresses = list(dict.fromkeys(addresses))
        if tls is not None and not isinstance(tls, TLS):
            raise TypeError(f"tls has the type {type(tls).__name__}. Pass streambus.TLS(...), or leave it out.")
        if any(address.is_https for address in addresses):
            tls = tls or TLS()
        self._credentials = channel_credentials(tls)
        self._token_source = os.environ.get("STREAMBUS_TOKEN", "").strip() if token is None else token
        if remote := [address for address in self._addresses if not self._may_use(address)]:
            remedy = f"Use https://{remote[0]}, or pass allow_plaintext_token=True."
            raise usage(f"the token would go to {remote[0]} without TLS", remedy)
        self._tls = tls
        self._channels: dict[Address, Channel] = {}
        self.address = self._addresses[0]
        self._cluster_id = ""
        self.token = ""
        self.moves = 0
        self.is_closed = False
        # Older versions of the library leave calls running when their channel is closed.
        self.calls: dict[grpc.aio.Call, Address] = {}
        self._failed_at: float | None = None
        self._lookup: asyncio.Task[None] | None = None
        self._moves_at_lookup = -1
        self._heard_at = monotonic()
        self._watch: asyncio.Task[None] | None = None
        # The number of the last move that left a silent broker, and cancelled its calls.
        self.last_abandoning_move = 0

    @property
    def channel(self) -> Channel:
        if self.address not in self._channels:
            self._channels[self.address] = self._create_channel(self.address)
        return self._channels[self.address]

    @property
    def metadata(self) -> tuple[tuple[str, str], ...]:
        named = self.metadata_at(self.address)
        return (*named, ("authorization", f"Bearer {self.token}")) if self.token else named

    def metadata_at(self, address: Address) -> tuple[tuple[str, str], ...]:
        """Return the metadata without the token. A learned address may lead to another cluster, which then refuses."""
        if address in self._own or not self._cluster_id:
            return self.options.metadata
        return (*self.options.metadata, ("streambus-cluster-id", self._cluster_id))

    async def open(self) -> None:
        seconds = self.options.connect_timeout
        deadline = monotonic() + (seconds or 0)
        try:
            async with asyncio.timeout(seconds):
                self.token = await read_token(self._token_source)
        except TimeoutError:
            message, code = f"the token function took over {seconds:g} seconds", grpc.StatusCode.DEADLINE_EXCEEDED
            raise UnavailableError(code, "REQUEST_TIMED_OUT", message, "Raise connect_timeout.") from None
        causes = []
        for count in range(len(self._own), 0, -1):
            # A silent address must leave time for the others.
            share = max(0.001, deadline - monotonic()) / count if seconds else HEALTH_SECONDS
            cause = await check_address(self.address, self.channel, self.options.metadata, share)
            if cause is None:
                break
            causes.append(f"{self.address} ({cause})")
            self.move_on(self.moves)
        else:
            raise self._unreachable("; ".join(causes))
        self.note_progress()
        self._watch = asyncio.create_task(self._leave_silent_brokers())
        if self._lookup:
            left = deadline - monotonic() if seconds else _FIRST_LOOKUP_SECONDS
            await asyncio.wait([self._lookup], timeout=min(left, _FIRST_LOOKUP_SECONDS))

    def move_on(self, moves_before: int) -> None:
        """Use the next broker, unless another call has moved on in the meantime."""
        if self.moves == moves_before:
            self.moves += 1
            index = self._addresses.index(self.address) if self.address in self._addresses else -1
            self.address = self._addresses[(index + 1) % len(self._addresses)]

    def note_failure(self) -> bool:
        """Return whether this failure begins an outage. Many calls may notice the same one."""
        last, self._failed_at = self._failed_at, monotonic()
        return last is None or self._failed_at - last > _QUIET_SECONDS

    def note_progress(self) -> None:
        """End the outage. After a move, ask the new broker for the others."""
        self._failed_at, self._heard_at = None, monotonic()
        if self._moves_at_lookup != self.moves and self.options.discovery and not self.is_closed:
            self._moves_at_lookup = self.moves
            if self._lookup:
                self._lookup.cancel()
            self._lookup = asyncio.create_task(self._discover())

    async def replace_token(self, refused: str) -> bool:
        """Return whether there is another token to try."""
        if self.token == refused:
            self.token = await read_token(self._token_source)
        return self.token != refused

    async def close(self) -> None:
        self.is_closed = True
        for task in filter(None, (self._lookup, self._watch)):
            task.cancel()
        for call in list(self.calls):
            call.cancel()
        for channel in list(self._channels.values()):
            await channel.close(None)

    async def _leave_silent_brokers(self) -> None:
        while True:
            await asyncio.sleep(pause_before_ping(monotonic() - self._heard_at))
            silent, moves = self.address, self.moves
            index = self._addresses.index(silent) if silent in self._addresses else -1
            # The first of them may be the same broker under another name.
            others = [*self._addresses[index + 1 :], *self._addresses[: max(0, index)]][:MAX_WITNESSES]
            if not others or monotonic() - self._heard_at < PING_AFTER_SECONDS:
                continue
            ping = check_health(self.channel, self.options.metadata)
            witness = await find_witness(ping, silent, others, self._serves_new_connection)
            if witness is None or moves != self.moves:
                continue
            log.warning("leaving %s for %s: silent while another one answers", silent, witness)
            self.address = witness
            self.last_abandoning_move = self.moves = moves + 1
            for call in [call for call, address in self.calls.items() if address == silent]:
                call.cancel()

    async def _serves_new_connection(self, address: Address) -> bool:
        async with self._create_channel(address) as channel:
            return await check_health(channel, self.metadata_at(address)) is None

    async def _discover(self) -> None:
        asked = self.address
        describe = self.channel.unary_unary(
            "/streambus.v1.AdminService/DescribeCluster",
            pb.DescribeClusterRequest.SerializeToString,
            pb.DescribeClusterResponse.FromString,
        )
        try:
            cluster = await describe(pb.DescribeClusterRequest(), timeout=30, metadata=self.metadata)
        except AioRpcError:
            return
        if not cluster.grpc_addresses:
            return
        self._cluster_id = cluster.cluster_id
        in_use = {self.address, *self._addresses, *self.calls.values()}
        learned = filter(self._may_use, parse_learned(cluster.grpc_addresses, asked))
        self._addresses = list(dict.fromkeys([*self._own, *learned]))
        for channel in [self._channels.pop(one) for one in self._channels.keys() - in_use - {*self._addresses}]:
            await channel.close(None)

    def _may_use(self, address: Address) -> bool:
        is_safe = address.is_loopback or self._credentials or self.options.allow_plaintext_token
        return bool(is_safe or not self._token_source)

    def create_blocking_channel(self) -> grpc.Channel:
        target, options = f"dns:///{self.address}", self._channel_options(self.address)
        if self._credentials:
            return grpc.secure_channel(target, self._credentials, options)
        return grpc.insecure_channel(target, options)

    def _create_channel(self, address: Address) -> Channel:
        options = self._channel_options(address)
        compression = grpc.Compression.Gzip if self.options.compression else None
        if self._credentials:
            return grpc.aio.secure_channel(f"dns:///{address}", self._credentials, options, compression)
        return grpc.aio.insecure_channel(f"dns:///{address}", options, compression)

    def _channel_options(self, address: Address) -> list[tuple[str, int | str]]:
        # A proxy from the environment would take a plaintext token off this machine.
        options = [*_OPTIONS.items(), ("grpc.enable_http_proxy", int(not address.is_loopback))]
        if self._tls and self._tls.server_name:
            options.append(("grpc.ssl_target_name_override", self._tls.server_name))
        return options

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
