package io.streambus;

import static java.util.Objects.requireNonNull;

import io.streambus.v1.OpenQueueRequest;
import java.time.Duration;

/**
 * Configures a worker. Get one from {@link WorkQueue#worker}. The broker stores order, attempts,
 * backoff and dead letters for all workers of the queue, and keeps those that you leave out.
 */
public final class WorkerBuilder {
  private final Connection connection;
  private final OpenQueueRequest.Builder opening;
  private int concurrency = 1;
  private int timeoutMs = 300_000;

  WorkerBuilder(Connection connection, OpenQueueRequest opening) {
    this.connection = connection;
    this.opening = opening.toBuilder().setWorker(true);
  }

  /** Sets how many jobs run at once, up to 4000. The default is 1. */
  public WorkerBuilder concurrency(int jobs) {
    concurrency = Check.between("concurrency", jobs, 1, 4000);
    return this;
  }

  /** Lets one job of a key be under way at a time, across all workers. */
  public WorkerBuilder orderByKey() {
    opening.putSettings("queue.order", "key");
    return this;
  }

  /** Sets how often a job is tried in all. A new queue has 5. */
  public WorkerBuilder attempts(int attempts) {
    opening.putSettings(
        "share.delivery.count.limit", Check.between("attempts", attempts, 1, 1000).toString());
    return this;
  }

  /** Sets the first and the longest pause between attempts. A new queue has 1 to 60 seconds. */
  public WorkerBuilder backoff(Duration min, Duration max) {
    opening.putSettings("queue.backoff", min.toMillis() + "ms.." + max.toMillis() + "ms");
    return this;
  }

  /** Sets the topic that gets a job after its last attempt. A new queue has {@code NAME.dead}. */
  public WorkerBuilder deadLetters(String topic) {
    Check.that(!topic.isEmpty(), "The topic for dead letters is empty; name one");
    opening
        .putSettings("errors.deadletterqueue.topic.name", topic)
        .putSettings("errors.deadletterqueue.copy.record.enable", "true");
    return this;
  }

  /** Sets how long an attempt may take before it fails. The default is 5 minutes. */
  public WorkerBuilder timeout(Duration timeout) {
    timeoutMs = Check.millis("timeout", timeout);
    return this;
  }

  /**
   * Works until the client is closed.
   *
   * @throws StreamBusException after a final error, or after an interrupt has stopped it cleanly
   */
  public void run(JobHandler handler) {
    try (var worker = start(handler)) {
      worker.await();
    }
  }

  /** Works in the background. The handler gets each job at least once. */
  public QueueWorker start(JobHandler handler) {
    requireNonNull(handler, "handler");
    var worker = new QueueWorker(connection, opening.build(), concurrency, timeoutMs, handler);
    worker.start();
    return worker;
  }
}
