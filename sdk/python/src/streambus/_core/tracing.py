"""The spans `send` and `process`, on the program's global tracer and propagator."""

from collections.abc import Iterator
from contextlib import contextmanager

from opentelemetry import context, propagate, trace
from opentelemetry.trace import Span, SpanKind, Tracer

from .._errors import StreamBusError
from .._proto import streambus_pb2 as pb
from .._types import Place, Record
from .._version import __version__

# OpenTelemetry keeps this many by default.
_MAX_LINKS = 128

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


def start_process(
    tracer: Tracer, group: str, item: Record | list[Record], parent: context.Context | None = None
) -> Span:
    """Return a child of the record's span. A batch has no parent, and links to the spans of its records."""
    first = item if isinstance(item, Record) else item[0]
    name, attributes = f"process {first.topic}", _attributes("process", first.topic)
    attributes |= {**_place(first), "messaging.consumer.group.name": group}
    if isinstance(item, Record):
        return tracer.start_span(name, parent or _extract(item), SpanKind.CONSUMER, attributes)
    attributes["messaging.batch.message_count"] = len(item)
    senders = (trace.get_current_span(_extract(record)).get_span_context() for record in item[:_MAX_LINKS])
    links = [trace.Link(sender) for sender in senders if sender.is_valid]
    return tracer.start_span(name, context.Context(), SpanKind.CONSUMER, attributes, links)


def end_process(span: Span, failure: BaseException | None) -> None:
    if failure is not None:
        # An exception's text may quote the record, so it is left out.
        name = failure.name if isinstance(failure, StreamBusError) else type(failure).__qualname__
        span.set_attribute("error.type", name)
        span.set_status(trace.StatusCode.ERROR)
    span.end()


@contextmanager
def processing(tracer: Tracer, group: str, item: Record | list[Record]) -> Iterator[None]:
    # The record's context may also have baggage.
    parent = _extract(item) if isinstance(item, Record) else None
    span, failure = start_process(tracer, group, item, parent), None
    token = context.attach(trace.set_span_in_context(span, parent))
    try:
        yield
    except Exception as error:
        failure = error
        raise
    finally:
        context.detach(token)
        end_process(span, failure)


def _extract(record: Record) -> context.Context:
    headers = {name: value.decode(errors="replace") for name, value in record.headers if value}
    return propagate.extract(headers, context.Context())


def _attributes(operation: str, topic: str) -> dict[str, str | int]:
    return {
        "messaging.system": "streambus",
        "messaging.operation.name": operation,
        "messaging.operation.type": operation,
        "messaging.destination.name": topic,
    }


def _place(place: Place | Record) -> dict[str, str | int]:
    return {"messaging.destination.partition.id": str(place.partition), "messaging.streambus.offset": place.offset}
