from concurrent.futures import ThreadPoolExecutor

import pytest
from support import Proxy, fill, new_topic, texts

import streambus
from streambus import Client, InvalidArgumentError, UnavailableError


def test_keys(client: Client) -> None:
    topic = new_topic(client, configs={"key.index": "latest"})
    keys = client.keys(topic)
    assert keys.put("a", "1", if_exists=False) == (0, 0)
    assert keys.put("a", "2", if_offset=0, headers={"h": "v"}) == (0, 1)
    with pytest.raises(streambus.AbortedError, match="KEY_CHANGED"):
        keys.put("a", "3", if_offset=0)
    with pytest.raises(streambus.AbortedError, match="KEY_CHANGED"):
        keys.put("a", "3", if_exists=False)
    entry = keys.get("a")
    assert entry
    assert (entry.text, entry.offset, entry.headers) == ("2", 1, [("h", b"v")])
    names = [b"b/%04d" % number for number in range(1500)]
    for name in names:
        client.write(topic, "x", key=name)
    client.flush()
    assert [entry.key for entry in keys.scan("b/")] == names
    keys.delete("a")
    assert keys.get("a") is None


def test_does_not_repeat_a_put(client: Client, proxy: Proxy) -> None:
    topic = new_topic(client, configs={"key.index": "latest"})
    with ThreadPoolExecutor(1) as pool, streambus.connect(proxy.address) as far:
        proxy.loses_answers = True
        put = pool.submit(far.keys(topic).put, "k", "a")
        assert texts(client, topic, 1) == ["a"]
        proxy.cut()
        assert isinstance(put.exception(), UnavailableError)
        assert far.keys(topic).put("k", "b") == (0, 1)


def test_streams(proxy: Proxy, topic: str) -> None:
    with streambus.connect(proxy.address) as client:
        stream = client.stream(topic)
        assert [stream.create("application/json", ttl=600) for _ in range(2)] == [True, False]
        offset = stream.append("[1,2]").next_offset
        with stream.read("now", live=True) as chunks:
            proxy.cut()
            with pytest.raises(InvalidArgumentError):
                stream.append("{")
            end = stream.append("3", close=True).next_offset
            assert [part for chunk in chunks for part in chunk.parts] == [b"3"]
        assert stream.describe() == streambus.StreamInfo("application/json", end, True, 600, None)
        fork = client.stream(f"{topic}/fork")
        fork.create("application/json", fork_path=topic, fork_offset=offset)
        assert [part for chunk in fork.read() for part in chunk.parts] == [b"1", b"2"]
        fork.delete()
        with pytest.raises(streambus.NotFoundError):
            fork.describe()


def test_admin(client: Client, topic: str) -> None:
    admin = client.admin
    with pytest.raises(streambus.AlreadyExistsError):
        admin.create_topic(topic)
    admin.alter_topic(topic, partitions=2, configs={"retention.ms": 3_600_000})
    fill(client, topic, "a", "b")
    info = admin.describe_topic(topic)
    assert info.id == admin.create_topic(topic, exist_ok=True)
    assert (info.configs["retention.ms"], [one.end_offset for one in info.partitions]) == ("3600000", [2, 0])
    assert admin.reset_offsets(topic, topic, {0: 1, 1: 0}) == {0: 1, 1: 0}
    assert admin.reset_offsets(topic, topic, "latest", dry_run=True) == {0: 2, 1: 0}
    assert [one.lag_records for one in admin.describe_group(topic).partitions] == [1, 0]
    assert topic in set(admin.list_groups()) & set(admin.list_topics())
    admin.delete_group(topic)
    admin.delete_topic(topic)
    assert topic not in admin.list_groups() + admin.list_topics()
