import asyncio
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from support import QUICK, Proxy, committed, fill, new_topic, program, texts

import streambus
from streambus import Client, InvalidArgumentError, Record


def test_retries_and_writes_dead_letters(client: Client, topic: str, caplog: pytest.LogCaptureFixture) -> None:
    fill(client, topic, "a", "bad", "hopeless", "last", "unread")
    dead, seen = new_topic(client), []
    consumer = client.consumer(topic, topic, retry=QUICK, dead_letters=dead)

    def handle(record: Record) -> None:
        assert threading.current_thread() is threading.main_thread()
        seen.append(f"{record.text} {record.attempt}")
        if record.text == "bad":
            raise StopIteration("😀" * 2000)
        if record.text == "hopeless":
            raise streambus.PermanentError
        if record.text == "last":
            consumer.stop()

    consumer.run(handle)
    assert seen == ["a 1", "bad 1", "bad 2", "bad 3", "hopeless 1", "last 1"]
    assert texts(client, dead) == ["bad", "hopeless"]
    assert committed(client, topic) == [4]
    assert dead in caplog.text


def test_runs_as_many_handlers_as_allowed(client: Client) -> None:
    topic = new_topic(client, 4)
    for partition in range(4):
        fill(client, topic, "a", partition=partition)
    consumer, pair, threads = client.consumer(topic, topic, concurrency=2), threading.Barrier(2), []

    def handle(_: Record) -> None:
        threads.append(threading.current_thread())
        pair.wait(30)
        if len(threads) == 4:
            consumer.stop()

    consumer.run(handle)
    assert len(set(threads)) == 2
    assert committed(client, topic) == [1, 1, 1, 1]


def test_a_busy_partition_lets_others_run(client: Client) -> None:
    topic = new_topic(client, 2)
    fill(client, topic, *["a"] * 1000)
    consumer, partitions = client.consumer(topic, topic), []

    def handle(record: Record) -> None:
        partitions.append(record.partition)
        client.send(topic, "b", partition=1)
        time.sleep(0.02)
        if record.partition == 1:
            consumer.stop()

    consumer.run(handle)
    assert partitions.index(1) < 1000


def test_commits_its_work_after_a_broken_call(client: Client, proxy: Proxy, topic: str) -> None:
    fill(client, topic, "a", "b", "c")
    with streambus.connect(proxy.address) as far:
        consumer = far.consumer(topic, topic)

        def handle(record: Record) -> None:
            if record.text == "b":
                proxy.cut()
                proxy.reconnected.wait()
                while not any(lease.deliveries for lease in list(consumer._member._leases.values())):
                    far.admin.describe_cluster()
                consumer.stop()

        consumer.run(handle)
    assert committed(client, topic) == [2]


@pytest.mark.parametrize(
    ("signals", "output", "offset"),
    [
        ("SIGINT", "returned", 2),
        ("SIGTERM", "returned", 2),
        ("SIGINT SIGINT SIGTERM", "returned", 2),
        ("SIGINT later SIGINT", "raised", 1),
    ],
)
def test_stops_on_a_signal(client: Client, server: str, topic: str, signals: str, output: str, offset: int) -> None:
    fill(client, topic, "", signals, "")
    code = """
        from types import SimpleNamespace
        from streambus._blocking import dispatcher
        clock = dispatcher.time = SimpleNamespace(monotonic=lambda: 0, sleep=lambda _: None)
        def handle(record):
            for name in record.text.split():
                if name == "later":
                    clock.monotonic = lambda: 1
                else:
                    signal.raise_signal(signal.Signals[name])
        try:
            with streambus.connect(server) as client:
                client.consumer(topic, topic).run(handle)
            print("returned")
        except KeyboardInterrupt:
            print("raised")
    """
    with program(code, server, topic) as child:
        assert child.communicate() == (f"{output}\n", "")
    assert committed(client, topic) == [offset]
    assert client.admin.describe_group(topic).member_ids == []


def test_closing_the_client_stops_it(client: Client, server: str, topic: str) -> None:
    fill(client, topic, "a")
    began = threading.Event()
    with ThreadPoolExecutor(1) as pool, streambus.connect(server) as other:
        running = pool.submit(other.consumer(topic, topic).run, lambda _: began.set())
        began.wait()
    running.result()
    assert committed(client, topic) == [1]


def test_refuses_an_async_handler(client: Client, topic: str) -> None:
    fill(client, topic, "a")
    with pytest.raises(InvalidArgumentError, match="the handler is async"):
        client.consumer(topic, topic).run(lambda _: asyncio.sleep(0))
    with pytest.raises(SystemExit, match=r"^a$"):
        client.consumer(topic, topic).run(lambda record: sys.exit(record.text))


def test_a_handler_can_close_its_client(client: Client, server: str, topic: str) -> None:
    fill(client, topic, "a", "b")
    with streambus.connect(server) as other:
        other.consumer(topic, topic).run(lambda _: other.close())
    assert committed(client, topic) == [1]


def test_raises_a_final_error(client: Client, topic: str) -> None:
    with pytest.raises(InvalidArgumentError, match="INVALID_FILTER"):
        client.consumer(topic, topic, filter="value.n >").run(print)
