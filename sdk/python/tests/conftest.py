import os
from collections.abc import Iterator

import pytest
from support import Proxy, new_topic

import streambus


@pytest.fixture(autouse=True)
def without_credentials(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("TOKEN", "TLS_CA", "TLS_CERT", "TLS_KEY"):
        monkeypatch.delenv(f"STREAMBUS_{name}", raising=False)


@pytest.fixture
def server() -> str:
    return os.environ.get("STREAMBUS_TEST_SERVER") or pytest.exit("Set STREAMBUS_TEST_SERVER to a gRPC address.", 2)


@pytest.fixture
def client(server: str) -> Iterator[streambus.Client]:
    with streambus.connect(server) as client:
        yield client


@pytest.fixture
def topic(client: streambus.Client) -> str:
    return new_topic(client)


@pytest.fixture
def proxy(server: str) -> Iterator[Proxy]:
    with Proxy(server) as proxy:
        yield proxy
