"""The spans `send` and `process`, on the program's global tracer and propagator."""

from collections.abc import Iterator
from contextlib import contextmanager

from opentelemetry import context, propagate, trace
from opentelemetry.trace import Span, SpanKind, Tracer

from .._errors import StreamBusError
from .._proto import streambus_pb2 as pb
from .._types import Place, Record
from .._version import __version__

_tracer: Tracer | None = None


def find_tracer() -> Tracer | None:
    """Return None until the program has set a provider. Call it for each batch, because it reads the environment."""
    global _tracer
    if _tracer is None:
        provider = trace.get_tracer_provider()
        if not isinstance(provider, trace.ProxyTracerProvider | trace.NoOpTracerProvider):
            _tracer = provider.get_tracer("streambus", __version__)
    return _tracer


def carrier(source: context.Context | None = None) -> list[tuple[str, str]]:
    """Return a context as headers or metadata. The default is the active one."""
    fields: dict[str, str] = {}
    propagate.inject(fields, source)
    return [(name.lower(), value) for name, value in fields.items()]


def start_send(tracer: Tracer, topic: str, headers: list[pb.Header]) -> Span | None:
    """Add the new span's context to the headers. Return the span if it is sampled."""
    span = tracer.start_span(f"send {topic}", kind=SpanKind.PRODUCER, attributes=_attributes("send", topic))
    names = {header.key for header in headers}
    if "traceparent" not in names:
        fields = carrier(trace.set_span_in_context(span))
        headers += [pb.Header(key=name, value=value.encode()) for name, value in fields if name not in names]
    return span if span.is_recording() else None


def end_send(span: Span, outcome: Place | StreamBusError) -> None:
    if isinstance(outcome, Place):
        span.set_attributes(_place(outcome))
    else:
        span.set_attribute("error.type", outcome.name)
        span.set_status(trace.StatusCode.ERROR)
    span.end()


@contextmanager
def processing(tracer: Tracer, group: str, record: Record) -> Iterator[None]:
    headers = {name: value.decode(errors="replace") for name, value in record.headers if value}
    attributes = {**_attributes("process", record.topic), **_place(record), "messaging.consumer.group.name": group}
    token = context.attach(propagate.extract(headers, context.Context()))
    try:
        span = tracer.start_span(f"process {record.topic}", None, SpanKind.CONSUMER, attributes)
        # An exception's text may quote the record, so it is left out.
        with trace.use_span(span, end_on_exit=True, record_exception=False, set_status_on_exception=False):
            try:
                yield
            except Exception as error:
                name = error.name if isinstance(error, StreamBusError) else type(error).__qualname__
                span.set_attribute("error.type", name)
                span.set_status(trace.StatusCode.ERROR)
                raise
    finally:
        context.detach(token)


def _attributes(operation: str, topic: str) -> dict[str, str | int]:
    return {
        "messaging.system": "streambus",
        "messaging.operation.name": operation,
        "messaging.operation.type": operation,
        "messaging.destination.name": topic,
    }


def _place(place: Place | Record) -> dict[str, str | int]:
    return {"messaging.destination.partition.id": str(place.partition), "messaging.streambus.offset": place.offset}
