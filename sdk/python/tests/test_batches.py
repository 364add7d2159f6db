import asyncio

from support import QUICK, committed, fill, new_topic, texts, until

import streambus
from streambus import Client, Record


def test_halves_a_failing_batch(client: Client, topic: str) -> None:
    fill(client, topic, *"abXdefghij")
    dead, finished, failed = new_topic(client), [], []
    consumer = client.consumer(topic, topic, retry=QUICK, dead_letters=dead)

    def handle(records: list[Record]) -> None:
        text = "".join(record.text for record in records)
        assert len(text) <= 4
        if "X" in text:
            failed.append((text, records[0].attempt))
            raise ValueError(text)
        finished.append(text)
        if "j" in text:
            consumer.stop()

    consumer.run_batches(handle, max_records=4)
    assert "".join(finished) == "abdefghij"
    assert [attempt for text, attempt in failed if text == "X"] == [1, 2, 3]
    assert (texts(client, dead), committed(client, topic)) == (["X"], [10])


def test_joins_the_deliveries_that_wait(client: Client, topic: str) -> None:
    client.send(topic, "a")
    consumer, batches = client.consumer(topic, topic), []

    def arrived() -> int:
        return max(list(lease.deliveries)[-1].next_offset for lease in list(consumer._member._leases.values()))

    def handle(records: list[Record]) -> None:
        batches.append("".join(record.text for record in records))
        for value in "bcde" if batches == ["a"] else "":
            offset = client.send(topic, value).offset
            until(lambda offset=offset: arrived() > offset)  # type: ignore[misc]
        if records[-1].text == "e":
            consumer.stop()

    consumer.run_batches(handle, max_records=3)
    assert (batches, committed(client, topic)) == (["a", "bcd", "e"], [5])


def test_reads_a_subscription_in_batches(client: Client, topic: str) -> None:
    fill(client, topic, *"abcde")
    batches = [[record.text for record in batch] for batch in client.subscribe(topic, until_end=True).batches(2)]
    assert batches == [["a", "b"], ["c", "d"], ["e"]]


def test_async_batches(client: Client, server: str, topic: str) -> None:
    fill(client, topic, *"abc")

    async def main() -> list[int]:
        async def handle(records: list[Record]) -> None:
            await asyncio.sleep(0)
            sizes.append(len(records))
            consumer.stop()

        async with streambus.aio.connect(server) as other:
            sizes = [len(batch) async for batch in other.subscribe(topic, until_end=True).batches(2)]
            consumer = other.consumer(topic, topic)
            await consumer.run_batches(handle)
        return sizes

    assert asyncio.run(main()) == [2, 1, 3]
    assert committed(client, topic) == [3]
