package io.streambus;

import static java.util.Objects.requireNonNull;

import io.streambus.v1.DescribeQueueRequest;
import io.streambus.v1.ExplainJobRequest;
import io.streambus.v1.OpenQueueRequest;
import io.streambus.v1.QueueServiceGrpc;
import io.streambus.v1.RedriveQueueRequest;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.CompletableFuture;

/**
 * A queue that hands jobs to any number of workers; see docs/using/queues.md. Its topic, its share
 * group and its topic for dead letters are created at first use. It is thread-safe.
 *
 * <p>Handles are cheap. A client's first {@code add} to a queue blocks until the queue is open.
 */
public final class WorkQueue {
  private static final Duration MAX_DELAY = Duration.ofDays(366);
  private static final int REDRIVE_MS = 60_000;

  private final Connection connection;
  private final JobSender jobs;
  private final OpenQueueRequest opening;

  WorkQueue(Connection connection, JobSender jobs, String name, String topic, int partitions) {
    this.connection = connection;
    this.jobs = jobs;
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

  /** Adds a job that waits this long, up to 366 days. A negative delay means now. */
  public CompletableFuture<String> add(NewRecord job, Duration delay) {
    var wait =
        Check.between(
            "delay", delay.isNegative() ? Duration.ZERO : delay, Duration.ZERO, MAX_DELAY);
    return add(job, wait, Instant.now().plus(wait));
  }

  private CompletableFuture<String> add(NewRecord job, Duration delay, Instant due) {
    boolean delayed = delay.compareTo(Duration.ZERO) > 0;
    Check.that(
        !delayed || !job.wire.hasTimestampMs(),
        "A delayed job has a timestamp; leave it out, because the due time takes its place");
    NewRecord record = delayed ? job.withTimestamp(due).withHeader("streambus-delay", "") : job;
    return jobs.send(opening, record, delay)
        .thenApply(receipt -> receipt.partition() + ":" + receipt.offset());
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

  /** Sends the queue's dead letters back. Each goes back once, whoever calls and however often. */
  public CompletableFuture<Redriven> redrive() {
    return redrive("", false);
  }

  /**
   * Sends some dead letters back.
   *
   * @param filter see docs/using/filters.md; an empty one matches all
   * @param toTopic if the topic has deleted a letter's job, add the letter's copy as a new job
   */
  public CompletableFuture<Redriven> redrive(String filter, boolean toTopic) {
    var request =
        RedriveQueueRequest.newBuilder()
            .setQueue(opening.getQueue())
            .setFilter(filter)
            .setToTopic(toTopic);
    return connection.track(() -> redrive(request, new Redriven(0, 0)));
  }

  private CompletableFuture<Redriven> redrive(RedriveQueueRequest.Builder request, Redriven sum) {
    return new UnaryCall<>(connection, QueueServiceGrpc.getRedriveQueueMethod(), request.build())
        .timeoutMs(REDRIVE_MS)
        .start()
        .thenCompose(page -> {
          var total = new Redriven(sum.sent() + page.getSent(), sum.missing() + page.getMissing());
          return page.getNext().isEmpty()
              ? CompletableFuture.completedFuture(total)
              : redrive(request.setAfter(page.getNext()), total);
        });
  }

  /** Returns the counts of the queue's jobs, and its settings. */
  public CompletableFuture<QueueInfo> describe() {
    var request = DescribeQueueRequest.newBuilder().setQueue(opening.getQueue());
    return connection
        .call(QueueServiceGrpc.getDescribeQueueMethod(), request.build())
        .thenApply(QueueInfo::of);
  }
}
