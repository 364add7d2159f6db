package io.streambus;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.opentelemetry.api.trace.Span;
import io.streambus.v1.Record;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** A record that waits for its answer. */
final class PendingRecord {
  final Record record;
  final long sizeBytes;

  /** The send timeout, or 0 for none. */
  final int timeoutMs;

  final long createdNanos = System.nanoTime();
  final @Nullable CompletableFuture<Receipt> future;
  private final @Nullable Span span;

  /** Set if the broker leaves this record out of its append. */
  @Nullable StreamBusException refusal;

  /** Counts the records of one {@link TopicProducer}. */
  long sequence;

  /** Set if the program got a timeout while the record stays in its append. */
  boolean abandoned;

  PendingRecord(
      Record record,
      int timeoutMs,
      @Nullable CompletableFuture<Receipt> future,
      @Nullable Span span) {
    this.timeoutMs = timeoutMs;
    this.record = record;
    this.future = future;
    this.span = span;
    long size = 32L + record.getKey().size() + record.getValue().size();
    for (int i = 0; i < record.getHeadersCount(); i++) {
      var header = record.getHeaders(i);
      size += 10L + header.getKeyBytes().size() + header.getValue().size();
    }
    sizeBytes = size;
  }

  /** Returns the time until the send timeout, which is negative after it. */
  long remainingNanos(long nowNanos) {
    return timeoutMs == 0 || abandoned
        ? Long.MAX_VALUE
        : MILLISECONDS.toNanos(timeoutMs) - (nowNanos - createdNanos);
  }

  /** Ends a record whose append was stored. */
  void complete(Receipt receipt) {
    if (abandoned) {
      return;
    }
    if (refusal != null) {
      fail(refusal);
      return;
    }
    if (span != null) {
      Tracing.endSend(span, receipt);
    }
    if (future != null) {
      future.complete(receipt);
    }
  }

  void fail(RuntimeException error) {
    if (span != null) {
      Tracing.fail(span, error);
    }
    if (future != null) {
      future.completeExceptionally(error);
    }
  }
}
