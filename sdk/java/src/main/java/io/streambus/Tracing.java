package io.streambus;

import com.google.protobuf.ByteString;
import io.opentelemetry.api.GlobalOpenTelemetry;
import io.opentelemetry.api.OpenTelemetry;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanBuilder;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.api.trace.Tracer;
import io.opentelemetry.api.trace.TracerProvider;
import io.opentelemetry.context.Context;
import io.opentelemetry.context.Scope;
import io.opentelemetry.context.propagation.TextMapGetter;
import io.opentelemetry.context.propagation.TextMapPropagator;
import io.streambus.v1.Record;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Creates spans, and carries their context in headers. Without a tracer it does nothing. */
final class Tracing {
  private static final String PARTITION = "messaging.destination.partition.id";
  private static final String OFFSET = "messaging.streambus.offset";
  private static final TextMapGetter<ReceivedRecord> HEADERS =
      new TextMapGetter<>() {
        @Override
        @SuppressWarnings("deprecation") // Older versions of the API need it.
        public Iterable<String> keys(ReceivedRecord record) {
          return record.headers().stream().map(Header::name).toList();
        }

        @Override
        public @Nullable String get(ReceivedRecord record, String name) {
          return record.header(name).orElse(null);
        }
      };

  private final @Nullable Tracer tracer;
  private final TextMapPropagator propagator;

  Tracing(OpenTelemetry telemetry) {
    boolean off = telemetry.getTracerProvider().equals(TracerProvider.noop());
    tracer = off ? null : telemetry.getTracer("io.streambus", Connection.VERSION);
    propagator = telemetry.getPropagators().getTextMapPropagator();
  }

  static OpenTelemetry global() {
    try {
      // Unlike get(), this lets the program register its instance later.
      return GlobalOpenTelemetry.getOrNoop();
    } catch (NoSuchMethodError e) {
      // A framework's dependency management has chosen an older API.
      return GlobalOpenTelemetry.get();
    }
  }

  @Nullable Span startSend(String topic) {
    return tracer == null ? null : span("send", topic).setSpanKind(SpanKind.PRODUCER).startSpan();
  }

  Record inject(@Nullable Span span, Record record) {
    if (span == null
        || record.getHeadersList().stream().anyMatch(h -> h.getKey().equals("traceparent"))) {
      return record;
    }
    var traced = record.toBuilder();
    propagator.inject(
        Context.current().with(span),
        traced,
        (to, name, value) ->
            to.addHeadersBuilder().setKey(name).setValue(ByteString.copyFromUtf8(value)));
    return traced.build();
  }

  static void endSend(Span span, Receipt receipt) {
    span.setAttribute(PARTITION, Integer.toString(receipt.partition()))
        .setAttribute(OFFSET, receipt.offset())
        .end();
  }

  static void fail(Span span, Throwable error) {
    String type = error instanceof StreamBusException e ? e.name() : error.getClass().getName();
    span.setAttribute("error.type", type).setStatus(StatusCode.ERROR).end();
  }

  void process(String group, ReceivedRecord record, RecordHandler handler) throws Exception {
    if (tracer == null) {
      handler.handle(record);
      return;
    }
    Context parent = propagator.extract(Context.root(), record, HEADERS);
    run(
        processSpan(group, record).setAttribute(OFFSET, record.offset()),
        parent,
        () -> handler.handle(record));
  }

  /** A batch has no single parent, so its span links to the span of each record. */
  void processBatch(String group, List<ReceivedRecord> records, BatchHandler handler)
      throws Exception {
    if (tracer == null) {
      handler.handle(records);
      return;
    }
    SpanBuilder span =
        processSpan(group, records.get(0))
            .setAttribute("messaging.batch.message_count", records.size());
    for (ReceivedRecord record : records) {
      Context sent = propagator.extract(Context.root(), record, HEADERS);
      span.addLink(Span.fromContext(sent).getSpanContext());
    }
    run(span, Context.root(), () -> handler.handle(records));
  }

  private SpanBuilder processSpan(String group, ReceivedRecord record) {
    return span("process", record.topic())
        .setSpanKind(SpanKind.CONSUMER)
        .setAttribute(PARTITION, Integer.toString(record.partition()))
        .setAttribute("messaging.consumer.group.name", group);
  }

  @SuppressWarnings("try") // The scope only has to be closed.
  private static void run(SpanBuilder builder, Context parent, Task task) throws Exception {
    Span span = builder.setParent(parent).startSpan();
    try (Scope scope = parent.with(span).makeCurrent()) {
      task.run();
    } catch (Throwable e) {
      fail(span, Futures.unwrap(e));
      throw e;
    }
    span.end();
  }

  /** Returns the active context as metadata for a call. */
  Map<String, String> activeContext() {
    Map<String, String> metadata = new HashMap<>();
    propagator.inject(Context.current(), metadata, Map::put);
    return metadata;
  }

  private SpanBuilder span(String operation, String topic) {
    return tracer
        .spanBuilder(operation + " " + topic)
        .setAttribute("messaging.system", "streambus")
        .setAttribute("messaging.operation.name", operation)
        .setAttribute("messaging.operation.type", operation)
        .setAttribute("messaging.destination.name", topic);
  }
}
