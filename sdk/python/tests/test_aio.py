import asyncio

import pytest
from support import committed, fill, new_topic, program, texts

import streambus
from streambus import Client, Record


def test_a_cancelled_wait_loses_no_record(server: str, topic: str) -> None:
    async def main() -> None:
        async with streambus.aio.connect(server) as client, client.subscribe(topic, start="latest") as records:
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(anext(records), 0.01)
            receipts = [await client.write(topic, value) for value in "ab"]
            assert await asyncio.gather(*receipts) == [(0, 0), (0, 1)]
            assert [(await anext(records)).text for _ in "ab"] == ["a", "b"]

    asyncio.run(main())


def test_ctrl_c_lets_the_handler_finish(client: Client, server: str, topic: str) -> None:
    fill(client, topic, "a", "b")
    code = """
        async def main():
            async with streambus.aio.connect(server) as client:
                async def handle(record):
                    signal.raise_signal(signal.SIGINT)
                    await client.send(topic, "finished")
                await client.consumer(topic, topic).run(handle)
        try:
            asyncio.run(main())
        except KeyboardInterrupt:
            print("interrupted")
    """
    with program(code, server, topic) as child:
        assert child.communicate() == ("interrupted\n", "")
    assert (texts(client, topic), committed(client, topic)) == (["a", "b", "finished"], [1])


def test_a_second_cancellation_ends_the_handler(client: Client, server: str, topic: str) -> None:
    fill(client, topic, "a", "stuck")

    async def main() -> None:
        async def handle(record: Record) -> None:
            if record.text == "stuck":
                running.cancel()
                await other.admin.describe_cluster()
                running.cancel()
                await asyncio.Event().wait()

        async with streambus.aio.connect(server) as other:
            running = asyncio.create_task(other.consumer(topic, topic).run(handle))
            await asyncio.wait([running])
            assert running.cancelled()

    asyncio.run(main())
    assert committed(client, topic) == [1]


def test_transactions(client: Client, server: str, topic: str) -> None:
    output = new_topic(client)

    async def main() -> None:
        async def shout(record: Record, tx: streambus.aio.Transaction) -> None:
            await tx.write(output, record.text.upper())
            consumer.stop()

        other = await streambus.aio.connect(server)
        producer, consumer = await other.transactional_producer(topic), other.consumer(topic, topic)
        async with producer.transaction() as tx:
            await tx.write(topic, "a")
        await producer.transform(consumer, shout)
        await other.close()

    asyncio.run(main())
    assert texts(client, output, 1) == ["A"]


def test_cancelled_reads_break_no_write(
    client: Client, server: str, topic: str, caplog: pytest.LogCaptureFixture
) -> None:
    fill(client, topic, "a")
    table = new_topic(client, configs={"key.index": "latest"})

    async def work(other: streambus.aio.Client) -> None:
        for _ in range(100):
            async with other.subscribe(topic) as records:
                await anext(records)
            await other.keys(table).put("a", "1")

    async def main() -> None:
        async with streambus.aio.connect(server) as other:
            await asyncio.gather(*(work(other) for _ in range(32)))

    asyncio.run(main())
    assert caplog.messages == []
    assert client.keys(table).put("a", "2").offset == 3200
