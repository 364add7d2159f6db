import asyncio
import re
import ssl
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from support import Proxy, program

import streambus
from streambus import TLS, Client, InvalidArgumentError, StreamBusError, UnavailableError
from streambus._core.address import parse_addresses
from streambus._core.credentials import read_token


@pytest.fixture(scope="module")
def pem(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("pem")
    for name in ("broker", "app"):
        command = f"openssl req -x509 -newkey rsa:2048 -nodes -keyout {name}.key -out {name}.pem -subj /CN={name}"
        subprocess.run([*command.split(), "-addext", "subjectAltName=IP:127.0.0.1"], cwd=folder, check=True)
    return folder


@pytest.fixture
def secure(server: str, pem: Path) -> Iterator[str]:
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=pem / "app.pem")
    context.load_cert_chain(pem / "broker.pem", pem / "broker.key")
    context.verify_mode = ssl.CERT_REQUIRED
    context.set_alpn_protocols(["h2"])
    with Proxy(server, context) as proxy:
        yield proxy.address


def test_reads_addresses() -> None:
    found = [(str(one), one.is_https, one.is_loopback) for one in parse_addresses(" LocalHost, https://a:1/,[::1]:2,")]
    assert found == [("localhost:10400", False, True), ("a:1", True, False), ("[::1]:2", False, True)]


@pytest.mark.parametrize("address", ["", "localhost:0", "localhost:70000", "localhost:-1", "ws://localhost", "::1"])
def test_refuses_a_bad_address(address: str) -> None:
    with pytest.raises(InvalidArgumentError, match=f"the address is '{address}'. Use HOST"):
        parse_addresses(address)


def test_refuses_the_configuration_of_a_kafka_client() -> None:
    with pytest.raises(InvalidArgumentError, match="the addresses are a dict"):
        parse_addresses({"bootstrap.servers": "localhost:10400"})


def test_skips_a_dead_address_and_names_it_if_none_is_left(server: str, proxy: Proxy, topic: str) -> None:
    proxy.close()
    with streambus.connect([proxy.address, server]) as client:
        assert client.send(topic, "a") == (0, 0)
    with pytest.raises(UnavailableError, match=f"{proxy.address}.*refused"):
        streambus.connect(proxy.address)


def test_moves_to_the_next_address(server: str, proxy: Proxy, topic: str) -> None:
    with streambus.connect([proxy.address, server]) as client:
        client.send(topic, "a")
        proxy.close()
        assert client.send(topic, "b") == (0, 1)


def test_explains_the_main_port(client: Client) -> None:
    with pytest.raises(UnavailableError, match=r"main port.*grpcPort.*usually 10400, not 9400"):
        streambus.connect(client.admin.describe_cluster().brokers[0], connect_timeout=600)


def test_keeps_a_token_off_a_plain_network(server: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("streambus._core.address.Address.is_loopback", False)
    monkeypatch.setenv("STREAMBUS_TOKEN", "secret")
    with pytest.raises(InvalidArgumentError, match=f"the token would go to {server} without TLS"):
        streambus.connect(server)
    streambus.connect(server, allow_plaintext_token=True).close()


def test_trims_a_token_and_never_prints_it() -> None:
    assert asyncio.run(read_token(lambda: "\ufeff secret\r\n")) == "secret"
    assert asyncio.run(read_token(lambda: asyncio.sleep(0, "secret"))) == "secret"
    with pytest.raises(InvalidArgumentError) as caught:
        asyncio.run(read_token("Bearer secret"))
    assert "secret" not in repr(caught.value)


@pytest.mark.parametrize("encoding", ["ascii", "utf-8-sig", "utf-16", "utf-16-be"])
def test_connects_with_pem_files_from_windows(
    secure: str, pem: Path, topic: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, encoding: str
) -> None:
    for variable, name in {"CA": "broker.pem", "CERT": "app.pem", "KEY": "app.key"}.items():
        (tmp_path / name).write_text((pem / name).read_text(), encoding, newline="\r\n")
        monkeypatch.setenv(f"STREAMBUS_TLS_{variable}", str(tmp_path / name))
    with streambus.connect(secure) as client:
        assert client.send(topic, "a") == (0, 0)


def test_explains_tls_mismatches(server: str, secure: str, pem: Path) -> None:
    for address, tls, text in [
        (secure, None, "use https://"),
        (server, TLS(), "has TLS"),
        (secure, TLS(ca=pem / "app.pem"), "TLS_HANDSHAKE_FAILED"),
        (secure, TLS(ca=pem / "broker.pem"), "client certificate"),
        (secure, TLS(ca=pem / "broker.pem", cert=pem / "app.pem", key=pem / "broker.key"), "`key` fits `cert`"),
        (secure, TLS(ca=pem / "app.key"), "app.key has no complete certificate"),
        (secure, TLS(ca=pem / "none.pem"), "can't read .*none.pem"),
        (secure, TLS(ca=(pem / "app.pem").read_bytes().replace(b"MII", b"")), "is damaged"),
        (secure, TLS(cert=pem / "app.pem"), "key is missing"),
    ]:
        with pytest.raises(StreamBusError, match=text):
            streambus.connect(address, tls=tls)


MISUSES: dict[str, Callable[[Client], object]] = {
    "partition is -1": lambda client: client.write("t", "a", partition=-1),
    f"timestamp_ms is {2**64}": lambda client: client.write("t", "a", timestamp_ms=2**64),
    "partitions is 0": lambda client: client.admin.create_topic("t", partitions=0),
    "an offset is -2": lambda client: client.subscribe("t", start={0: -2}),
    "concurrency is 0": lambda client: client.consumer("g", "t", concurrency=0),
    "timeout is 0": lambda client: client.send("t", "a", timeout=0),
    "timeout is 121": lambda client: client.send("t", "a", timeout=121),
    "max_records is 0": lambda client: client.consumer("g", "t").run_batches(print, max_records=0),
    "timeout is nan": lambda client: client.transactional_producer("t", timeout=float("nan")),
}


@pytest.mark.parametrize("text", MISUSES)
def test_refuses_a_bad_number(client: Client, text: str) -> None:
    with pytest.raises(InvalidArgumentError, match=f"{text}. Use a"):
        MISUSES[text](client)


@pytest.mark.parametrize(
    ("option", "value"),
    [
        *[("name", name) for name in ("", "é", "a\n", "a" * 65, 7)],
        ("connect_timeout", -1),
        ("send_timeout", 301),
        ("compression", "zstd"),
        ("discovery", "off"),
    ],
)
def test_refuses_a_bad_option(server: str, option: str, value: Any) -> None:
    with pytest.raises(InvalidArgumentError, match=re.escape(f"{option} is {value!r}. Use")):
        streambus.connect(server, **{option: value})


def test_refuses_use_after_close(client: Client, topic: str) -> None:
    records = client.subscribe(topic)
    client.close()
    uses: list[Callable[[], object]] = [
        lambda: client.write(topic, "a"),
        lambda: next(records),
        lambda: client.consumer(topic, topic).run(print),
        client.admin.list_topics,
    ]
    for use in uses:
        with pytest.raises(InvalidArgumentError, match="the client is closed"):
            use()


def test_refuses_use_after_fork(server: str, topic: str) -> None:
    code = """
        client = streambus.connect(server)
        if os.fork() == 0:
            try:
                client.write(topic, "a")
            except streambus.StreamBusError as error:
                print(error.name, flush=True)
            os._exit(0)
        os.wait()
    """
    with program(code, server, topic) as child:
        assert child.communicate()[0] == "USAGE\n"
