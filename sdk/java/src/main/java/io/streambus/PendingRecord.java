package io.streambus;

import io.opentelemetry.api.trace.Span;
import io.streambus.v1.Record;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** A record that waits for its answer. */
final class PendingRecord {
  final Record record;
  final long sizeBytes;
  final long createdNanos = System.nanoTime();
  final @Nullable CompletableFuture<Receipt> future;
  private final @Nullable Span span;

  /** Set if the broker leaves this record out of its append. */
  @Nullable StreamBusException refusal;

  PendingRecord(Record record, @Nullable CompletableFuture<Receipt> future, @Nullable Span span) {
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

  /** Ends a record whose append was stored. */
  void complete(Receipt receipt) {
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
