import asyncio
import sys
from concurrent import futures
from queue import SimpleQueue
from typing import Any

import pytest
from support import Proxy

import streambus
from streambus import InvalidArgumentError, NotFoundError


def test_a_receipt_is_a_future(proxy: Proxy, topic: str) -> None:
    with streambus.connect(proxy.address) as client:
        proxy.loses_answers = True
        good, bad = receipts = [client.write(topic, "a"), client.write("python-missing", "b")]
        called: list[futures.Future[streambus.Place]] = []
        good.add_done_callback(called.append)
        assert futures.wait(receipts, timeout=0).not_done == {good, bad}
        assert (good.done(), good.running(), good.cancel(), good.cancelled()) == (False, True, False, False)
        for wait in (good.result, good.exception):
            with pytest.raises(TimeoutError):
                wait(0)
        proxy.cut()
        assert set(futures.as_completed(receipts)) == {good, bad}
        assert (good.result(), good.exception(), type(bad.exception())) == ((0, 0), None, NotFoundError)
        with pytest.raises(NotFoundError):
            client.flush()
        assert called == [good]
        late = client.write(topic, "c")
        client.flush()
        late.add_done_callback(called.append)
        assert called == [good, late]


def test_a_callback_can_not_hang_the_client(proxy: Proxy, topic: str) -> None:
    errors: SimpleQueue[Exception] = SimpleQueue()

    def send_again(_: object) -> None:
        try:
            client.send(topic, "never")
        except InvalidArgumentError as error:
            errors.put(error)
        sys.exit()

    with streambus.connect(proxy.address) as client:
        proxy.loses_answers = True
        client.write(topic, "a").add_done_callback(send_again)
        proxy.cut()
        assert "callback can't wait for the client" in str(errors.get())
        assert client.send(topic, "b") == (0, 1)


def test_an_async_receipt_works_like_a_future(proxy: Proxy, topic: str) -> None:
    async def main() -> None:
        async with streambus.aio.connect(proxy.address) as client:
            proxy.loses_answers = True
            receipts: list[Any] = [await client.write(topic, "a"), await client.write("python-missing", "b")]
            good, bad = receipts
            called: list[object] = []
            good.add_done_callback(called.append)
            bad.add_done_callback(called.append)
            assert bad.remove_done_callback(called.append) == 1
            with pytest.raises(asyncio.InvalidStateError):
                good.result()
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(good, 0.01)
            proxy.cut()
            assert await asyncio.wait(receipts) == ({good, bad}, set())
            assert (called, good.result(), good.exception()) == ([good], (0, 0), None)
            assert await asyncio.gather(*receipts, return_exceptions=True) == [(0, 0), bad.exception()]
            assert [await one for one in asyncio.as_completed([good])] == [(0, 0)]
            with pytest.raises(NotFoundError):
                await client.flush()

    asyncio.run(main())
