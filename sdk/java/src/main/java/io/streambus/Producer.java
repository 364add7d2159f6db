package io.streambus;

import static java.lang.System.Logger.Level.WARNING;
import static java.util.Objects.requireNonNull;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.NANOSECONDS;

import io.grpc.Status;
import io.opentelemetry.api.trace.Span;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Accepts records for all topics, bounds their memory, and keeps failures for the next flush. Its
 * monitor also guards each {@link TopicProducer}.
 */
final class Producer implements AutoCloseable {
  private static final int MAX_RECORD_BYTES = 16 << 20;
  private static final int MAX_UNANSWERED_BYTES = 32 << 20;

  private final Connection connection;
  private final String transactionProducer;
  private final int sendTimeoutMs;
  private final Map<String, TopicProducer> topics = new HashMap<>();
  private long unansweredBytes;
  private @Nullable StreamBusException unreported;
  private boolean closed;

  /** Outside a transaction, {@code transactionProducer} is empty. */
  Producer(Connection connection, String transactionProducer) {
    this.connection = connection;
    this.transactionProducer = transactionProducer;
    // A transaction can't end while one of its appends is open.
    sendTimeoutMs = isTransactional() ? 0 : connection.timeouts.sendMs();
  }

  CompletableFuture<Receipt> send(String topic, NewRecord record) {
    return send(topic, record, sendTimeoutMs);
  }

  CompletableFuture<Receipt> send(String topic, NewRecord record, int timeoutMs) {
    var future = new CompletableFuture<Receipt>();
    write(topic, record, timeoutMs, future);
    return future;
  }

  void write(String topic, NewRecord record) {
    write(topic, record, sendTimeoutMs, null);
  }

  private void write(
      String topic, NewRecord record, int timeoutMs, @Nullable CompletableFuture<Receipt> future) {
    Span span = connection.tracing.startSend(requireNonNull(topic, "topic"));
    var pending =
        new PendingRecord(connection.tracing.inject(span, record.wire), timeoutMs, future, span);
    try {
      accept(topic, pending);
    } catch (StreamBusException e) {
      report(topic, List.of(pending), e);
      pending.fail(e);
    } catch (InterruptedException e) {
      var error = StreamBusException.interrupted(e);
      pending.fail(error);
      throw error;
    }
  }

  private synchronized void accept(String topic, PendingRecord pending)
      throws InterruptedException {
    while (unansweredBytes >= MAX_UNANSWERED_BYTES && !closed) {
      long now = System.nanoTime();
      long deliveryNanos =
          MILLISECONDS.toNanos(connection.timeouts.deliveryMs()) - (now - pending.createdNanos);
      long remainingNanos = Math.min(deliveryNanos, pending.remainingNanos(now));
      if (remainingNanos <= 0) {
        throw StreamBusException.timedOutBeforeSending(null);
      }
      NANOSECONDS.timedWait(this, remainingNanos);
    }
    if (closed) {
      throw new IllegalStateException(
          isTransactional()
              ? "The transaction has ended; send before your function returns"
              : "The client is closed; connect again");
    }
    if (pending.sizeBytes > MAX_RECORD_BYTES) {
      throw new StreamBusException(
              Status.Code.INVALID_ARGUMENT,
              "MESSAGE_TOO_LARGE",
              "The record has " + pending.sizeBytes + " bytes, and the limit is 16 MiB.",
              "Split it, or store it elsewhere and send a reference.",
              null)
          .notStored();
    }
    if (isTransactional() && unreported != null) {
      throw unreported;
    }
    TopicProducer producer = topics.get(topic);
    if (producer == null) {
      producer = new TopicProducer(this, connection, topic, transactionProducer);
      topics.put(topic, producer);
    }
    unansweredBytes += pending.sizeBytes;
    producer.add(pending);
  }

  boolean isTransactional() {
    return !transactionProducer.isEmpty();
  }

  synchronized boolean hasTopics() {
    return !topics.isEmpty();
  }

  synchronized void release(List<PendingRecord> answered) {
    for (PendingRecord pending : answered) {
      unansweredBytes -= pending.sizeBytes;
    }
    notifyAll();
  }

  synchronized void report(String topic, List<PendingRecord> failed, StreamBusException error) {
    if (unreported == null
        && (isTransactional() || failed.stream().anyMatch(p -> p.future == null))) {
      unreported = error;
    }
    if (!isTransactional()) {
      String what = failed.size() == 1 ? "A record" : failed.size() + " records";
      // The program's logger must not run under the lock: it may send records itself.
      connection.workers.execute(() ->
          Connection.LOG.log(WARNING, what + " for " + topic + " failed: " + error.getMessage()));
    }
  }

  synchronized void forget(String topic) {
    topics.remove(topic);
  }

  void flush() {
    List<CompletableFuture<Void>> flushes;
    synchronized (this) {
      flushes = topics.values().stream().map(TopicProducer::flush).toList();
    }
    flushes.forEach(Futures::await);
    synchronized (this) {
      StreamBusException error = unreported;
      unreported = null;
      if (error != null) {
        throw error.copy();
      }
    }
  }

  @Override
  public void close() {
    synchronized (this) {
      closed = true;
      notifyAll();
    }
    try {
      flush();
    } finally {
      synchronized (this) {
        topics.values().forEach(TopicProducer::close);
      }
    }
  }
}
