import pickle
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta, timezone

import grpc
import pytest
from support import Proxy, fill, new_topic, program, texts

import streambus
from streambus import Client, Record, StreamBusError, UnavailableError


def test_keeps_every_field(client: Client) -> None:
    topic, now = new_topic(client, 2), int(time.time() * 1000)
    headers = [("a", b"1"), ("a", None), ("ü", b"")]
    assert client.send(topic, "é", key=bytearray(b"k"), headers=headers, partition=1, timestamp_ms=now) == (1, 0)
    client.send(topic, None, key=b"", partition=1)
    client.send(topic, b"", partition=1)
    first, *others = client.subscribe(topic, until_end=True)
    assert first == Record(b"k", "é".encode(), headers, now, 0, topic, 1)
    assert [(record.key, record.value) for record in others] == [(b"", None), (None, b"")]


def test_threads_share_a_client(client: Client, topic: str) -> None:
    with ThreadPoolExecutor(4) as pool:
        receipts = list(pool.map(lambda name: [client.write(topic, f"{name}{n}") for n in range(10_000)], "abcd"))
    client.flush()
    stored = texts(client, topic)
    assert len(stored) == 40_000
    for name, own in zip("abcd", receipts, strict=True):
        offsets = [receipt.result(0).offset for receipt in own]
        assert offsets == sorted(offsets)
        assert [stored[offset] for offset in offsets] == [f"{name}{n}" for n in range(10_000)]


@pytest.mark.parametrize(
    ("size", "partition", "name"),
    [(9000, 0, "MESSAGE_TOO_LARGE"), (15 << 20, 0, "MESSAGE_TOO_LARGE"), (1, 7, "UNKNOWN_TOPIC_OR_PARTITION")],
)
def test_a_refused_record_fails_no_other(client: Client, size: int, partition: int, name: str) -> None:
    topic, values = new_topic(client, configs={"max.message.bytes": 4096}), [f"{n:100}" for n in range(400)]
    for value in values[:200]:
        client.write(topic, value)
    refused = client.write(topic, bytes(size), partition=partition)
    last = [client.write(topic, value) for value in values[200:]][-1]
    for report in (refused.result, client.flush):
        with pytest.raises(StreamBusError, match=name):
            report()
    assert last.result() == (0, 399)
    assert texts(client, topic) == values


def test_refuses_more_than_16_mib_at_once(client: Client, topic: str) -> None:
    with pytest.raises(StreamBusError, match=r"MESSAGE_TOO_LARGE.*16777248 bytes"):
        client.write(topic, bytes(16 << 20))


def test_close_reports_a_failed_write_but_not_a_failed_send(client: Client) -> None:
    with pytest.raises(streambus.NotFoundError) as caught:
        client.send("python-missing", "a")
    error = pickle.loads(pickle.dumps(caught.value))
    assert (error.code, error.name) == (grpc.StatusCode.NOT_FOUND, "UNKNOWN_TOPIC_OR_PARTITION")
    assert str(error).count(error.remedy) == str(error).count(error.name) == 1
    client.flush()
    client.write("python-missing", "a")
    with pytest.raises(streambus.NotFoundError):
        client.close()


def test_flushes_at_exit(client: Client, server: str, topic: str) -> None:
    with program("streambus.connect(server).write(topic, 'a')", server, topic) as child:
        assert child.communicate() == ("", "")
    assert texts(client, topic) == ["a"]


def test_stores_once_and_resumes_after_a_lost_answer(client: Client, proxy: Proxy, topic: str) -> None:
    with streambus.connect(proxy.address) as far, far.subscribe(topic) as records:
        far.send(topic, "a")
        assert next(records).text == "a"
        proxy.loses_answers = True
        receipt = far.write(topic, "b")
        assert texts(client, topic, 2) == ["a", "b"]
        proxy.cut()
        assert (receipt.result(), far.send(topic, "c")) == ((0, 1), (0, 2))
        assert [next(records).text, next(records).text] == ["b", "c"]


def test_waits_for_room_until_the_time_limit(proxy: Proxy, topic: str) -> None:
    with streambus.connect(proxy.address, send_timeout=0.5) as client:
        proxy.loses_answers = True
        receipts = [client.write(topic, bytes(1 << 20)) for _ in range(33)]
        assert receipts[0].done()
        with pytest.raises(UnavailableError, match=r"REQUEST_TIMED_OUT.*not stored"):
            client.flush()
        client._producer.timeout_seconds = 120
        proxy.cut()
        assert client.send(topic, "a") == (0, 0)


def test_says_how_to_send_a_dict(client: Client, topic: str) -> None:
    with pytest.raises(TypeError, match=r"value has the type dict.*json\.dumps"):
        client.send(topic, {"id": 1})  # type: ignore[arg-type]


def test_compresses(client: Client, proxy: Proxy, topic: str) -> None:
    with streambus.connect(proxy.address, compression="gzip") as far:
        far.send(topic, "a" * 500_000)
        assert texts(far, topic) == texts(client, topic) == ["a" * 500_000]
    assert proxy.forwarded_bytes < 50_000


def test_starts_at_a_time(client: Client, topic: str) -> None:
    then = datetime.now(timezone(timedelta(hours=5, minutes=30))).replace(microsecond=0) - timedelta(hours=2)
    for value, offset_ms in [("old", -1), ("exact", 0), ("new", 7_200_000)]:
        client.send(topic, value, timestamp_ms=int(then.timestamp()) * 1000 + offset_ms)
    starts: dict[str, streambus.Start] = {
        "exact": then,
        "new": timedelta(hours=1),
        "old": datetime(1, 1, 1, tzinfo=UTC),
    }
    for first, start in starts.items():
        with client.subscribe(topic, start=start) as records:
            assert next(records).text == first
    assert next(iter(client.consumer(topic, topic, start=then))).text == "exact"
    assert client.admin.reset_offsets(topic, topic, timedelta(hours=1)) == {0: 2}
    with pytest.raises(streambus.InvalidArgumentError, match="without a time zone"):
        client.subscribe(topic, start=datetime(2026, 1, 1))
    with pytest.raises(streambus.InvalidArgumentError, match="how long ago"):
        client.consumer(topic, topic, start=timedelta(minutes=-1))


def test_reopens_an_idle_call(client: Client, topic: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("streambus._core.topic_writer.IDLE_SECONDS", 0)
    assert [client.send(topic, "a").offset for _ in range(30)] == list(range(30))


def test_subscribes_from_a_start_and_with_a_filter(client: Client, topic: str) -> None:
    fill(client, topic, '{"n":1}', '{"n":2}', '{"n":3}')
    records = client.subscribe(topic, start={0: 1}, filter="value.n != 2", until_end=True)
    assert [record.json() for record in records] == [{"n": 3}]
    with client.subscribe(topic, start="latest") as records:
        client.send(topic, "new")
        assert next(records).text == "new"
    assert list(records) == []
