package io.streambus;

import static java.util.Objects.requireNonNull;

import io.grpc.Status;
import io.streambus.v1.DescribeQueueRequest;
import io.streambus.v1.ExplainJobRequest;
import io.streambus.v1.OpenQueueRequest;
import io.streambus.v1.QueueServiceGrpc;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.CompletableFuture;

/**
 * A queue that hands jobs to any number of workers; see docs/using/queues.md. Its topic, its share
 * group and its topic for dead letters are created at first use. It is thread-safe.
 *
 * <p>The first {@code add} blocks until the queue is open, so keep the handle.
 */
public final class WorkQueue {
  private static final Duration MAX_DELAY = Duration.ofDays(366);

  private final Connection connection;
  private final Producer producer;
  private final OpenQueueRequest opening;

  /** It is -1 until the queue is open. */
  private volatile long maxDelayMs = -1;

  WorkQueue(Connection connection, Producer producer, String name, String topic, int partitions) {
    this.connection = connection;
    this.producer = producer;
    opening =
        OpenQueueRequest.newBuilder()
            .setQueue(requireNonNull(name, "name"))
            .setTopic(requireNonNull(topic, "topic"))
            .setPartitions(Check.atLeast("partitions", partitions, 1))
            .build();
  }

  /** Stores a job once and in order, as {@link StreamBus#send} does, and returns its id. */
  public CompletableFuture<String> add(NewRecord job) {
    return add(job, Duration.ZERO);
  }

  /** Adds a job that waits until this time. A time in the past means now. */
  public CompletableFuture<String> add(NewRecord job, Instant due) {
    return add(job, Duration.between(Instant.now(), due), due);
  }

  /** Adds a job that waits this long, up to 366 days. */
  public CompletableFuture<String> add(NewRecord job, Duration delay) {
    Check.between("delay", delay, Duration.ZERO, MAX_DELAY);
    return add(job, delay, Instant.now().plus(delay));
  }

  private CompletableFuture<String> add(NewRecord job, Duration delay, Instant due) {
    boolean delayed = delay.compareTo(Duration.ZERO) > 0;
    Check.that(
        !delayed || !job.wire.hasTimestampMs(),
        "A delayed job has a timestamp; leave it out, because the due time takes its place");
    try {
      open(delayed ? delay : Duration.ZERO);
    } catch (StreamBusException e) {
      return CompletableFuture.failedFuture(e.notStored());
    }
    NewRecord record = delayed ? job.withTimestamp(due).withHeader("streambus-delay", "") : job;
    return producer
        .send(opening.getTopic(), record)
        .thenApply(receipt -> receipt.partition() + ":" + receipt.offset());
  }

  /** Asks again before it refuses a delay, because the topic may have a longer limit by now. */
  private void open(Duration delay) {
    if (delay.compareTo(Duration.ofMillis(maxDelayMs)) <= 0) {
      return;
    }
    var opened = Futures.await(connection.call(QueueServiceGrpc.getOpenQueueMethod(), opening));
    maxDelayMs = opened.getMaxDelayMs();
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

  /** Begins to configure a worker. */
  public WorkerBuilder worker() {
    return new WorkerBuilder(connection, opening);
  }

  /** Works with the default options until the client is closed; see {@link WorkerBuilder#run}. */
  public void work(JobHandler handler) {
    worker().run(handler);
  }

  /** Says why the job with this id waits. */
  public CompletableFuture<JobExplanation> why(String id) {
    var request =
        ExplainJobRequest.newBuilder()
            .setQueue(opening.getQueue())
            .setTopic(opening.getTopic())
            .setId(id);
    return connection
        .call(QueueServiceGrpc.getExplainJobMethod(), request.build())
        .thenApply(JobExplanation::of);
  }

  /** Returns the counts of the queue's jobs, and its settings. */
  public CompletableFuture<QueueInfo> describe() {
    var request = DescribeQueueRequest.newBuilder().setQueue(opening.getQueue());
    return connection
        .call(QueueServiceGrpc.getDescribeQueueMethod(), request.build())
        .thenApply(QueueInfo::of);
  }
}
