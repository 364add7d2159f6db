from contextlib import suppress

import pytest
from opentelemetry import trace
from opentelemetry.sdk.trace import TracerProvider, export
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter

import streambus
from streambus import Client


@pytest.fixture
def spans(monkeypatch: pytest.MonkeyPatch) -> InMemorySpanExporter:
    exporter, provider = InMemorySpanExporter(), TracerProvider()
    provider.add_span_processor(export.SimpleSpanProcessor(exporter))
    monkeypatch.setattr(trace, "get_tracer_provider", lambda: provider)
    monkeypatch.setattr("streambus._core.tracing._tracer", None)
    return exporter


def test_one_trace_leads_from_sender_to_handler(client: Client, topic: str, spans: InMemorySpanExporter) -> None:
    tracer, consumer = trace.get_tracer("test"), client.consumer(topic, topic)
    with tracer.start_as_current_span("outer"):
        client.send(topic, "a")
    consumer.run(tracer.start_as_current_span("inner")(lambda _: consumer.stop()))
    send, outer, inner, process = spans.get_finished_spans()
    assert (send.name, send.kind) == (f"send {topic}", trace.SpanKind.PRODUCER)
    assert (process.name, process.kind) == (f"process {topic}", trace.SpanKind.CONSUMER)
    for child, parent in [(send, outer), (process, send), (inner, process)]:
        assert child.parent
        assert parent.context
        assert child.parent.span_id == parent.context.span_id
    assert dict(process.attributes or {}) == {
        "messaging.system": "streambus",
        "messaging.operation.name": "process",
        "messaging.operation.type": "process",
        "messaging.destination.name": topic,
        "messaging.destination.partition.id": "0",
        "messaging.streambus.offset": 0,
        "messaging.consumer.group.name": topic,
    }


def test_keeps_a_traceparent_and_marks_a_failure(client: Client, topic: str, spans: InMemorySpanExporter) -> None:
    headers = [("traceparent", b"00-" + b"1" * 32 + b"-" + b"2" * 16 + b"-01")]
    client.send(topic, "a", headers=headers)
    assert [record.headers for record in client.subscribe(topic, until_end=True)] == [headers]
    with pytest.raises(streambus.NotFoundError):
        client.send("python-missing", "a")
    errors = [(span.attributes or {}).get("error.type") for span in spans.get_finished_spans()]
    assert errors == [None, "UNKNOWN_TOPIC_OR_PARTITION"]


def test_a_batch_links_to_its_records(client: Client, topic: str, spans: InMemorySpanExporter) -> None:
    for value in "ab":
        client.send(topic, value)
    consumer = client.consumer(topic, topic)
    consumer.run_batches(lambda _: consumer.stop())
    *sends, process = spans.get_finished_spans()
    assert [link.context.span_id for link in process.links] == [send.context.span_id for send in sends if send.context]
    assert (process.attributes or {})["messaging.batch.message_count"] == 2


def test_a_loop_has_a_span_for_each_record(client: Client, topic: str, spans: InMemorySpanExporter) -> None:
    client.send(topic, "a")
    with suppress(KeyError), client.consumer(topic, topic) as consumer:
        for _ in consumer:
            raise KeyError
    send, process = spans.get_finished_spans()
    assert process.parent
    assert send.context
    assert (process.parent.span_id, (process.attributes or {})["error.type"]) == (send.context.span_id, "KeyError")
