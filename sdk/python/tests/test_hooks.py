import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from unittest.mock import Mock

import pytest
from support import QUICK, Proxy, committed, fill, new_topic, until

import streambus
from streambus import Client, Record, TopicPartition
from streambus._proto import streambus_pb2 as pb


def hooks(events: list[str], name: str = "") -> dict[str, Any]:
    return {
        f"on_{kind}": lambda one, kind=kind: events.append(f"{name}{kind} {one.partition}")
        for kind in ("assign", "revoke", "lost")
    }


def test_a_retry_or_a_reconnect_calls_no_hook(client: Client, proxy: Proxy, topic: str) -> None:
    fill(client, topic, "a")
    events: list[str] = []

    def handle(record: Record) -> None:
        if record.text == "a" and record.attempt == 1:
            raise ValueError
        events.append(record.text)

    with (
        streambus.connect(proxy.address) as far,
        ThreadPoolExecutor(1) as pool,
        far.consumer(topic, topic, retry=QUICK, **hooks(events)) as consumer,
    ):
        pool.submit(consumer.run, handle)
        until(lambda: events and committed(client, topic) == [1])
        proxy.cut()
        client.send(topic, "b")
        until(lambda: "b" in events)
    assert events == ["assign 0", "a", "b", "revoke 0"]


def test_the_next_owner_waits_for_the_hook(client: Client) -> None:
    topic = new_topic(client, 2)
    events: list[str] = []
    first, second = (client.consumer(topic, topic, **hooks(events, name)) for name in ("1 ", "2 "))
    with ThreadPoolExecutor(2) as pool, first, second:
        pool.submit(first.run, print)
        until(lambda: len(events) == 2)
        pool.submit(second.run, print)
        until(lambda: len(events) == 4)
        moved = events[2][-1]
        assert events[2:] == [f"1 revoke {moved}", f"2 assign {moved}"]


def test_a_replaced_member_loses_its_partitions(client: Client, topic: str) -> None:
    events: list[str] = []
    older, newer = (client.consumer(topic, topic, instance_id="one", **hooks(one)) for one in (events, []))
    with ThreadPoolExecutor(2) as pool, older, newer:
        running = pool.submit(older.run, print)
        until(lambda: len(events) == 1)
        pool.submit(newer.run, print)
        assert isinstance(running.exception(), streambus.StreamBusError)
    assert events == ["assign 0", "lost 0"]


def test_a_deleted_topic_is_revoked(client: Client, topic: str) -> None:
    events: list[str] = []
    with ThreadPoolExecutor(1) as pool, client.consumer(topic, topic, **hooks(events)) as consumer:
        pool.submit(consumer.run, print)
        until(lambda: len(events) == 1)
        client.admin.delete_topic(topic)
        until(lambda: len(events) == 2)
    assert events == ["assign 0", "revoke 0"]


LEASE = {"lease": {"id": 1, "topic": "t", "topic_id": "id"}}
EMPTY_LEASE = {"lease": {**LEASE["lease"], "ends_at_once": True}}
REVOKE = {"revoke": {"lease": 1}}
NOTHING: dict[str, Any] = {"assignment": {}}


@pytest.mark.parametrize(
    ("responses", "expected"),
    [
        ([LEASE, NOTHING, REVOKE], "assign lost"),
        ([LEASE, {"revoke": {"lease": 1, "keeps_partition": True}}, LEASE], "assign"),
        ([LEASE, REVOKE, EMPTY_LEASE, REVOKE], "assign revoke"),
        ([LEASE, REVOKE, NOTHING, LEASE], "assign revoke assign"),
        ([LEASE, REVOKE, LEASE], "assign revoke assign"),
        ([EMPTY_LEASE, REVOKE], ""),
        ([LEASE, {"lease": {"id": 1, "topic_id": "id"}}, REVOKE], "assign revoke"),
        ([LEASE, {"lease": {"id": 2, "topic": "t", "topic_id": "recreated"}}, REVOKE], "assign lost assign"),
    ],
)
def test_rare_orders_of_responses(client: Client, responses: list[dict[str, Any]], expected: str) -> None:
    events: list[str] = []
    member = client.consumer("g", "t", **hooks(events))._member
    for response in responses:
        member._receive(Mock(), pb.ConsumeResponse(**response))
        for _ in ("hooks", "release"):
            member._release_revoked()
            while member._assignment.due:
                partition = next(iter(member._assignment.due))
                member._assignment.take_hook(partition)(partition)
    assert events == [f"{kind} 0" for kind in expected.split()]


def test_a_failing_hook_stops_the_consumer(client: Client, topic: str) -> None:
    fill(client, topic, "a")

    def fail(_: TopicPartition) -> None:
        raise KeyError(threading.current_thread().name)

    with pytest.raises(KeyError, match="MainThread"):
        client.consumer(topic, topic, on_assign=fail).run(lambda _: None)
    assert committed(client, topic) == [0]


def test_awaits_async_hooks(client: Client, server: str, topic: str) -> None:
    fill(client, topic, "a")

    async def main() -> None:
        async def note(partition: TopicPartition) -> None:
            await other.admin.describe_cluster()
            events.append(partition)

        def handle(record: Record) -> None:
            events.append(record.text)
            consumer.stop()

        async with streambus.aio.connect(server) as other:
            consumer = other.consumer(topic, topic, on_assign=note, on_revoke=note)
            await consumer.run(handle)

    events: list[object] = []
    asyncio.run(main())
    assert events == [(topic, 0), "a", (topic, 0)]
