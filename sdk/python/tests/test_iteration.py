import asyncio
from contextlib import suppress

import pytest
from support import QUICK, committed, fill, new_topic, program, texts, until

import streambus
from streambus import Client, InvalidArgumentError, Retry


@pytest.mark.parametrize(("way", "offset"), [("break", 1), ("raise", 1), ("commit", 2), ("stop", 2), ("close", 1)])
def test_leaving_a_loop(client: Client, server: str, topic: str, way: str, offset: int) -> None:
    fill(client, topic, *"abc")
    seen: list[object] = []
    with streambus.connect(server) as other, suppress(KeyError):
        consumer = other.consumer(topic, topic, on_revoke=seen.append)
        for record in consumer:
            seen.append(record.text)
            if record.text == "a":
                continue
            if way == "raise":
                raise KeyError
            if way == "commit":
                consumer.commit()
            if way in ("break", "commit"):
                break
            (consumer.stop if way == "stop" else other.close)()
    assert seen == ["a", "b", (topic, 0)]
    assert (committed(client, topic), client.admin.describe_group(topic).member_ids) == ([offset], [])


@pytest.mark.parametrize(("way", "offset"), [("break", 1), ("raise", 1), ("commit", 2), ("stop", 2), ("close", 1)])
def test_leaving_an_async_loop(client: Client, server: str, topic: str, way: str, offset: int) -> None:
    fill(client, topic, *"abc")
    seen: list[object] = []

    async def main() -> None:
        async with streambus.aio.connect(server) as other:
            consumer = other.consumer(topic, topic, on_revoke=seen.append)
            async for record in consumer:
                seen.append(record.text)
                if record.text == "a":
                    continue
                if way == "raise":
                    raise KeyError
                if way == "commit":
                    consumer.commit()
                if way in ("break", "commit"):
                    break
                if way == "stop":
                    consumer.stop()
                else:
                    await other.close()

    with suppress(KeyError):
        asyncio.run(main())
    assert seen == ["a", "b", (topic, 0)]
    assert (committed(client, topic), client.admin.describe_group(topic).member_ids) == ([offset], [])


def test_commit_takes_effect_during_the_loop(client: Client, topic: str) -> None:
    fill(client, topic, *"ab")
    with client.consumer(topic, topic) as consumer:
        assert next(iter(consumer)).text == "a"
        consumer.commit()
        until(lambda: committed(client, topic) == [1])
    with pytest.raises(InvalidArgumentError, match="no loop is reading"):
        consumer.commit()
    assert committed(client, topic) == [1]


def test_an_error_in_a_with_block_counts_as_an_attempt(client: Client, server: str, topic: str) -> None:
    fill(client, topic, *"abc")
    dead, once = new_topic(client), Retry(attempts=1)

    async def main() -> None:
        async with (
            streambus.aio.connect(server) as other,
            other.consumer(topic, topic, retry=once, dead_letters=dead) as consumer,
        ):
            async for _ in consumer:
                raise KeyError

    with suppress(KeyboardInterrupt), client.consumer(topic, topic, retry=once, dead_letters=dead) as consumer:
        for _ in consumer:
            raise KeyboardInterrupt
    assert texts(client, dead) == []
    with suppress(KeyError), client.consumer(topic, topic, retry=once, dead_letters=dead) as consumer:
        for _ in consumer:
            raise KeyError
    with pytest.raises(KeyError):
        asyncio.run(main())
    assert (texts(client, dead), committed(client, topic)) == (["a", "b"], [2])


def test_attempts_add_up_over_several_loops(client: Client, topic: str) -> None:
    fill(client, topic, "a")
    attempts: list[int] = []
    for _ in range(2):
        with suppress(KeyError), client.consumer(topic, topic, retry=QUICK) as consumer:
            for record in consumer:
                attempts.append(record.attempt)
                raise KeyError
    assert attempts == [1, 2]


def test_a_cancelled_wait_loses_no_record(server: str, topic: str) -> None:
    async def main() -> None:
        async with streambus.aio.connect(server) as client:
            records = aiter(client.consumer(topic, topic))
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(anext(records), 0.01)
            await client.send(topic, "a")
            assert (await anext(records)).text == "a"

    asyncio.run(main())


def test_a_program_can_exit_in_mid_loop(client: Client, server: str, topic: str) -> None:
    fill(client, topic, *"abc")
    code = "records = iter(streambus.connect(server).consumer(topic, topic)); next(records); print(next(records).text)"
    with program(code, server, topic) as child:
        assert child.communicate() == ("b\n", "")
    assert committed(client, topic) == [1]


def test_a_loop_raises_errors(client: Client, topic: str) -> None:
    with pytest.raises(InvalidArgumentError, match="INVALID_FILTER"):
        list(client.consumer(topic, topic, filter="value.n >"))
    with pytest.raises(InvalidArgumentError, match="concurrency is 2"):
        iter(client.consumer(topic, topic, concurrency=2))
