package io.streambus;

import io.grpc.Status;
import io.streambus.v1.OpenQueueRequest;
import io.streambus.v1.QueueServiceGrpc;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/** Sends the jobs of all of a client's queue handles, and remembers which queues are open. */
final class JobSender {
  private static final int MAX_QUEUES = 1000;

  private final Connection connection;
  private final Producer producer;
  private final Map<OpenQueueRequest, Known> queues = new ConcurrentHashMap<>();

  /** Its monitor keeps {@code sentCount} in the order of the records. */
  private static final class Known {
    /** It is -1 unless the queue is open. */
    volatile long maxDelayMs = -1;

    long sentCount;
  }

  JobSender(Connection connection, Producer producer) {
    this.connection = connection;
    this.producer = producer;
  }

  /**
   * If the topic is gone, it opens the queue and sends again, unless that would change the order.
   */
  CompletableFuture<Receipt> send(OpenQueueRequest opening, NewRecord job, Duration delay) {
    if (queues.size() >= MAX_QUEUES && !queues.containsKey(opening)) {
      queues.clear();
    }
    Known known = queues.computeIfAbsent(opening, _ -> new Known());
    try {
      open(opening, known, delay);
    } catch (StreamBusException e) {
      return CompletableFuture.failedFuture(e.notStored());
    }
    long number;
    CompletableFuture<Receipt> sent;
    synchronized (known) {
      number = ++known.sentCount;
      sent = producer.send(opening.getTopic(), job);
    }
    return sent.exceptionallyCompose(error -> {
      if (!(error instanceof StreamBusException e && e.isMissingQueue())) {
        return sent;
      }
      known.maxDelayMs = -1;
      if (!isLatest(known, number)) {
        return sent;
      }
      open(opening, known, delay);
      synchronized (known) {
        return isLatest(known, number) ? producer.send(opening.getTopic(), job) : sent;
      }
    });
  }

  private static boolean isLatest(Known known, long number) {
    synchronized (known) {
      return number == known.sentCount;
    }
  }

  /** The topic may have been given a longer limit since. The broker enforces a shorter one. */
  private void open(OpenQueueRequest opening, Known known, Duration delay) {
    if (known.maxDelayMs >= 0 && delay.compareTo(Duration.ofMillis(known.maxDelayMs)) <= 0) {
      return;
    }
    var opened = Futures.await(connection.call(QueueServiceGrpc.getOpenQueueMethod(), opening));
    known.maxDelayMs = opened.getMaxDelayMs();
    Duration limit = Duration.ofMillis(opened.getMaxDelayMs());
    if (delay.compareTo(limit) > 0) {
      throw new StreamBusException(
          Status.Code.INVALID_ARGUMENT,
          "INVALID_TIMESTAMP",
          "The job's delay is %s, but topic %s allows %s."
              .formatted(delay, opening.getTopic(), limit),
          "Set the topic's delay.max.ms, up to 366d.",
          null);
    }
  }
}
