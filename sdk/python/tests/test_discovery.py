from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from typing import Any

import grpc
import pytest
from support import until

import streambus
from streambus import Client, SendTimeoutError
from streambus._core.address import Address, parse_learned
from streambus._proto import streambus_pb2 as pb


class Seed(grpc.GenericRpcHandler):
    """A broker that is healthy and names the others, but fails all other calls."""

    def __init__(self, addresses: list[str] | None) -> None:
        self.names: set[object] = set()
        self._addresses = addresses

    def service(self, details: Any) -> Any:
        self.names.add(dict(details.invocation_metadata).get("streambus-client-name"))
        if details.method.endswith("/Check"):
            return grpc.unary_unary_rpc_method_handler(lambda *_: b"\x08\x01")
        if details.method.endswith("/DescribeCluster") and self._addresses is not None:
            answer = pb.DescribeClusterResponse(grpc_addresses=self._addresses).SerializeToString()
            return grpc.unary_unary_rpc_method_handler(lambda *_: answer)
        return grpc.stream_stream_rpc_method_handler(lambda _, call: call.abort(grpc.StatusCode.UNAVAILABLE, "down"))

    @contextmanager
    def serving(self) -> Iterator[str]:
        with ThreadPoolExecutor(2) as pool:
            server = grpc.server(pool, [self])
            port = server.add_insecure_port("127.0.0.1:0")
            server.start()
            try:
                yield f"127.0.0.1:{port}"
            finally:
                server.stop(None).wait()


def known(client: Client) -> list[str]:
    connection = client._inner._connection
    until(lambda: connection._lookup is None or connection._lookup.done())
    return [str(address) for address in connection._addresses]


def test_moves_to_a_learned_broker(server: str, topic: str) -> None:
    seed = Seed(["not an address", server])
    with seed.serving() as address, streambus.connect(address, name="shop 7") as client:
        assert client.send(topic, "a") == (0, 0)
        assert known(client) == [address, server]
    assert seed.names == {"shop 7"}


def test_discovery_can_be_off(server: str, topic: str) -> None:
    with Seed([server]).serving() as address, streambus.connect(address, discovery=False) as client:
        assert known(client) == [address]
        with pytest.raises(SendTimeoutError):
            client.send(topic, "a", timeout=0.1)


def test_asks_again_after_a_move(server: str) -> None:
    with Seed(None).serving() as one, Seed([server]).serving() as other, streambus.connect([one, other]) as client:
        assert known(client) == [one, other]
        client.admin.describe_cluster()
        assert known(client) == [one, other, server]


def test_skips_addresses_that_must_not_get_the_token(server: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Address, "is_loopback", property(lambda address: str(address) != server))
    with Seed([server]).serving() as address:
        with streambus.connect(address, token="secret") as client:
            assert known(client) == [address]
        with streambus.connect(address, token="secret", allow_plaintext_token=True) as client:
            assert known(client) == [address, server]


def test_skips_the_loopback_addresses_of_another_machine() -> None:
    assert [str(one) for one in parse_learned(["localhost:1", "b:2"], Address("a", 1, False))] == ["b:2"]
