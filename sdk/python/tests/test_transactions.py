from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import pytest
from support import QUICK, Proxy, committed, fill, new_topic, texts

import streambus
from streambus import Client, InvalidArgumentError, Record, StreamBusError


def test_commits_or_aborts(client: Client, topic: str) -> None:
    producer = client.transactional_producer(topic)
    with producer.transaction(), pytest.raises(InvalidArgumentError, match="already open"), producer.transaction():
        pass
    with suppress(KeyError), producer.transaction() as tx:
        tx.send(topic, "aborted")
        raise KeyError
    with producer.transaction() as tx:
        tx.write(topic, "committed")
    with pytest.raises(InvalidArgumentError, match="has ended"):
        tx.write(topic, "late")
    assert texts(client, topic, 1) == ["committed"]


def test_a_caught_failure_still_aborts(client: Client, topic: str) -> None:
    def run() -> None:
        with client.transactional_producer(topic).transaction() as tx, suppress(StreamBusError):
            tx.send(topic, "aborted")
            tx.send("python-missing", "a")

    with pytest.raises(streambus.NotFoundError):
        run()
    client.send(topic, "later")
    assert texts(client, topic, 1) == ["later"]


def test_a_newer_producer_finishes_the_older(client: Client, topic: str) -> None:
    older = client.transactional_producer(topic)
    client.transactional_producer(topic)
    with pytest.raises(StreamBusError, match="PRODUCER_FENCED"), older.transaction() as tx:
        tx.write(topic, "a")
    with pytest.raises(StreamBusError, match="PRODUCER_FENCED"), older.transaction():
        pass


def test_an_unanswered_commit_finishes_the_producer(proxy: Proxy, topic: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("streambus._core.transactor.ANSWER_SECONDS", 0.1)

    def run() -> None:
        with producer.transaction() as tx:
            tx.send(topic, "a")
            proxy.loses_answers = True

    with streambus.connect(proxy.address) as client:
        producer = client.transactional_producer(topic)
        for _ in range(2):
            with pytest.raises(StreamBusError, match="TRANSACTION_OUTCOME_UNKNOWN"):
                run()


def test_transform_sets_only_the_failing_records_aside(client: Client, topic: str) -> None:
    values = [str(number) for number in range(30)]
    fill(client, topic, *values[:10], "raises", *values[10:20], "refused", *values[20:])
    output, dead = new_topic(client), new_topic(client)
    consumer = client.consumer(topic, topic, retry=QUICK, dead_letters=dead)

    def copy(record: Record, tx: streambus.Transaction) -> None:
        tx.write("python-missing" if record.text == "refused" else output, record.value)
        assert record.text != "raises"

    with ThreadPoolExecutor(1) as pool:
        running = pool.submit(client.transactional_producer(topic).transform, consumer, copy)
        try:
            assert texts(client, output, 30) == values
        finally:
            consumer.stop()
            running.result()
    assert texts(client, dead) == ["raises", "refused"]
    assert committed(client, topic) == [32]
