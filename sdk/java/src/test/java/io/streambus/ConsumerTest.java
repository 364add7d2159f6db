package io.streambus;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.opentelemetry.api.common.AttributeKey;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.propagation.W3CTraceContextPropagator;
import io.opentelemetry.context.propagation.ContextPropagators;
import io.opentelemetry.sdk.OpenTelemetrySdk;
import io.opentelemetry.sdk.testing.exporter.InMemorySpanExporter;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.export.SimpleSpanProcessor;
import java.io.IOException;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ConsumerTest extends BrokerFixture {
  @Test
  void retriesThenWritesDeadLetters() {
    String topic = topic(1, "bad", "hopeless", "good");
    String dead = topic(1);
    var seen = new CopyOnWriteArrayList<String>();
    try (var reader = StreamBus.connect(SERVER)) {
      Runnable stop = reader::close;
      reader
          .consumer(group, topic)
          .attempts(2)
          .backoff(PAUSE, PAUSE)
          .deadLetters(dead)
          .run(record -> {
            seen.add(record.text() + record.attempt());
            switch (record.text()) {
              case "bad" -> throw new AssertionError("😀".repeat(600));
              case "hopeless" -> throw new PermanentFailureException("no");
              default -> stop.run();
            }
          });
    }
    assertEquals(List.of("bad1", "bad2", "hopeless1", "good1"), seen);
    assertEquals(List.of("bad", "hopeless"), texts(dead));
    assertEquals(3, committed(topic));
  }

  @Test
  void stopCommitsOnlyWhatIsFinished() {
    String topic = topic(1, "a", "b", "c");
    var consumer = new CompletableFuture<GroupConsumer>();
    consumer.complete(
        client
            .consumer(group, topic)
            .attempts(1)
            .deadLetters(topic(1))
            .start(record -> {
              if (record.offset() == 1) {
                consumer.get().close();
                throw new IOException("stopping");
              }
            }));
    consumer.join().await();
    assertEquals(1, committed(topic));
    assertEquals(List.of(), client.admin().describeGroup(group).join().memberIds());
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  void limitsHandlersAndServesEveryPartition(int limit) {
    String topic = topic(4, numbers(500).toArray(String[]::new));
    var running = new AtomicInteger();
    var peak = new AtomicInteger();
    var offsets = new ConcurrentHashMap<Integer, Long>();
    client
        .consumer(group, topic)
        .concurrency(limit)
        .run(record -> {
          peak.accumulateAndGet(running.incrementAndGet(), Math::max);
          Thread.sleep(60); // The work of the handler.
          running.decrementAndGet();
          offsets.put(record.partition(), record.offset());
          if (offsets.size() == 4) {
            client.close();
          }
        });
    assertEquals(limit, peak.get());
    assertTrue(Collections.max(offsets.values()) < 499, offsets.toString());
  }

  @Test
  void halvesAFailingBatchUntilTheRecordIsAlone() {
    String topic = topic(1, numbers(20).toArray(String[]::new));
    String dead = topic(1);
    var sizes = new CopyOnWriteArrayList<Integer>();
    var finished = new CopyOnWriteArrayList<String>();
    try (var reader = StreamBus.connect(SERVER)) {
      Runnable stop = reader::close;
      reader
          .consumer(group, topic)
          .maxBatchSize(8)
          .attempts(1)
          .deadLetters(dead)
          .runBatches(records -> {
            var texts = records.stream().map(ReceivedRecord::text).toList();
            sizes.add(texts.size());
            if (texts.contains("0")) {
              throw new IOException("bad");
            }
            finished.addAll(texts);
            if (texts.contains("19")) {
              stop.run();
            }
          });
    }
    assertEquals(List.of(8, 4, 2, 1, 8, 8, 3), sizes);
    assertEquals(numbers(20).subList(1, 20), finished);
    assertEquals(List.of("0"), texts(dead));
    assertEquals(20, committed(topic));
  }

  @Test
  void reportsFinalErrors() {
    assertFails("INVALID_GROUP_ID", () -> client.consumer("", topic(1)).run(record -> {}));
  }

  @Test
  void linksSpansThroughHeaders() throws Exception {
    String topic = topic(1);
    var exporter = InMemorySpanExporter.create();
    var telemetry =
        OpenTelemetrySdk.builder()
            .setTracerProvider(
                SdkTracerProvider.builder()
                    .addSpanProcessor(SimpleSpanProcessor.create(exporter))
                    .build())
            .setPropagators(ContextPropagators.create(W3CTraceContextPropagator.getInstance()))
            .build();
    var active = new CompletableFuture<String>();
    try (var traced = StreamBus.builder(SERVER).openTelemetry(telemetry).connect()) {
      traced.send(topic, NewRecord.of("a")).join();
      traced
          .consumer(group, topic)
          .start(record -> active.complete(Span.current().getSpanContext().getSpanId()));
      active.get();
    }
    var batched = new CompletableFuture<Void>();
    try (var traced = StreamBus.builder(SERVER).openTelemetry(telemetry).connect()) {
      traced.consumer(unique(), topic).startBatches(records -> batched.complete(null));
      batched.get();
    }
    var send = exporter.getFinishedSpanItems().get(0);
    var process = exporter.getFinishedSpanItems().get(1);
    assertEquals("send " + topic, send.getName());
    assertEquals(0, send.getAttributes().get(AttributeKey.longKey("messaging.streambus.offset")));
    assertEquals(send.getSpanId(), process.getParentSpanId());
    assertEquals(active.get(), process.getSpanId());
    var batch = exporter.getFinishedSpanItems().get(2);
    assertEquals(send.getSpanId(), batch.getLinks().get(0).getSpanContext().getSpanId());
    assertNull(new Tracing(Tracing.global()).startSend(topic));
  }
}
