import asyncio
import pickle
import socket
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any

import pytest
from support import Proxy, texts, until

import streambus
from streambus import Client, SendTimeoutError, UnavailableError


def test_connect_gives_up_on_a_silent_port() -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent:
        address = f"127.0.0.1:{silent.getsockname()[1]}"
        with pytest.raises(UnavailableError, match=rf"{address} \(no answer within 0\.[0-2]"):
            streambus.connect(address, connect_timeout=0.2)


def test_withdraws_a_record_that_was_never_sent(client: Client, proxy: Proxy, topic: str) -> None:
    with streambus.connect(proxy.address) as far:
        proxy.loses_answers = True
        before = far.write(topic, "before")
        with pytest.raises(SendTimeoutError, match=r"within 0\.01 seconds. It was not stored") as caught:
            far.send(topic, "withdrawn", timeout=0.01)
        after = far.write(topic, "after")
        proxy.cut()
        assert (before.result(), after.result()) == ((0, 0), (0, 1))
    assert pickle.loads(pickle.dumps(caught.value)).may_be_stored is False
    assert texts(client, topic) == ["before", "after"]


def test_the_other_records_of_a_batch_keep_their_answers(client: Client, proxy: Proxy, topic: str) -> None:
    async def main() -> list[Any]:
        async with streambus.aio.connect(proxy.address) as far:
            proxy.loses_answers = True
            sends = [asyncio.create_task(far.send(topic, str(n), timeout=0.01 if n % 2 else None)) for n in range(5)]
            await asyncio.wait(sends[1::2])
            proxy.cut()
            return await asyncio.gather(*sends, return_exceptions=True)

    outcomes = asyncio.run(main())
    assert outcomes[::2] == [(0, 0), (0, 1), (0, 2)]
    assert [error.may_be_stored for error in outcomes[1::2]] == [False, False]
    assert texts(client, topic) == ["0", "2", "4"]


def test_a_record_that_was_sent_may_be_stored(client: Client, proxy: Proxy, topic: str) -> None:
    with streambus.connect(proxy.address) as far:
        far.send(topic, "a")
        proxy.loses_answers = True
        with pytest.raises(SendTimeoutError, match="may still be stored") as caught:
            far.send(topic, "b", timeout=0.01)
        assert caught.value.may_be_stored
        proxy.cut()
        assert far.send(topic, "c") == (0, 2)
    assert texts(client, topic) == ["a", "b", "c"]


def test_no_record_overtakes_one_that_timed_out(client: Client, proxy: Proxy, topic: str) -> None:
    with streambus.connect(proxy.address) as far:
        far.send(topic, "a")
        proxy.loses_requests = True
        far._producer.timeout_seconds = 0.01
        error = far.write(topic, "b").exception()
        assert isinstance(error, SendTimeoutError)
        assert error.may_be_stored
        with pytest.raises(SendTimeoutError):
            far.flush()
        far._producer.timeout_seconds = 120
        proxy.cut()
        assert far.send(topic, "c") == (0, 2)
    assert texts(client, topic) == ["a", "b", "c"]


def test_the_timeout_bounds_the_wait_for_room(proxy: Proxy, topic: str, monkeypatch: pytest.MonkeyPatch) -> None:
    for module in ("_core.producer", "_blocking.sender"):
        monkeypatch.setattr(f"streambus.{module}.MAX_UNANSWERED_BYTES", 1)
    with streambus.connect(proxy.address) as far:
        proxy.loses_answers = True
        far.write(topic, "fills the buffer")
        with pytest.raises(SendTimeoutError, match=r"found no room.*not stored"):
            far.send(topic, "a", timeout=0.01)
        proxy.cut()
        assert far.send(topic, "b") == (0, 1)


def test_a_timeout_aborts_its_transaction(client: Client, proxy: Proxy, topic: str) -> None:
    def run() -> None:
        with far.transactional_producer(topic).transaction() as tx:
            proxy.loses_answers = True
            tx.write(topic, "aborted")
            with pytest.raises(SendTimeoutError):
                tx.send(topic, "withdrawn", timeout=0.01)
            proxy.cut()

    with streambus.connect(proxy.address) as far, pytest.raises(SendTimeoutError):
        run()
    client.send(topic, "later")
    assert texts(client, topic, 1) == ["later"]


def test_warns_while_closing_waits(proxy: Proxy, topic: str, caplog: pytest.LogCaptureFixture) -> None:
    client = streambus.connect(proxy.address)
    client.send(topic, "a")
    proxy.loses_answers = True
    receipt = client.write(topic, "b")
    with ThreadPoolExecutor() as pool:
        closing = pool.submit(client.close)
        until(lambda: "Closing waits" in caplog.text)
        proxy.cut()
        closing.result()
    assert receipt.result() == (0, 1)


def test_warns_once_for_each_outage(proxy: Proxy, topic: str, caplog: pytest.LogCaptureFixture) -> None:
    with streambus.connect(proxy.address) as far, ThreadPoolExecutor(2) as pool:
        for outages in (1, 2):
            proxy.refuses = True
            proxy.cut()
            calls: list[Future[Any]] = [pool.submit(far.send, topic, "a"), pool.submit(far.admin.describe_topic, topic)]
            enough = far._inner._connection.moves + 3
            until(lambda enough=enough: far._inner._connection.moves >= enough)  # type: ignore[misc]
            proxy.refuses = False
            assert [call.exception() for call in calls] == [None, None]
            assert caplog.text.count(f"at {proxy.address}, retrying: NETWORK_EXCEPTION") == outages
