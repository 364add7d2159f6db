package io.streambus;

import static java.lang.System.Logger.Level.WARNING;
import static java.util.Objects.requireNonNull;

import io.streambus.v1.ConsumeRequest.Join;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Configures a member of a consumer group. Get one from {@link StreamBus#consumer}. */
public final class ConsumerBuilder {
  private static final int RECORDS_PER_TURN = 1000;

  private final Connection connection;
  private final String group;
  private final Join.Builder join;
  private int concurrency = 1;
  private int maxBatchSize = 500;
  private @Nullable RebalanceListener listener;

  ConsumerBuilder(Connection connection, String group, List<String> topics) {
    Check.that(
        !topics.isEmpty(), "The group " + group + " has no topics; name at least one after it");
    this.connection = connection;
    this.group = group;
    join = Join.newBuilder().setGroup(group).addAllTopics(topics);
  }

  /** Sets where partitions without a committed offset begin. The default is the oldest record. */
  public ConsumerBuilder from(Start start) {
    Check.that(
        !start.wire.hasOffsets(), "A group can't start at offsets; use Admin.resetOffsets()");
    join.setFrom(start.wire.getFrom());
    return this;
  }

  /** Skips records that don't match the filter; see docs/using/filters.md. */
  public ConsumerBuilder filter(String filter) {
    join.setFilter(filter);
    return this;
  }

  /** Sets how many handlers may run at once, each for another partition. The default is 1. */
  public ConsumerBuilder concurrency(int handlers) {
    concurrency = Check.atLeast("concurrency", handlers, 1);
    return this;
  }

  /** Sets the most records that a {@link BatchHandler} gets at once. The default is 500. */
  public ConsumerBuilder maxBatchSize(int records) {
    maxBatchSize = Check.atLeast("maxBatchSize", records, 1);
    return this;
  }

  /** Sets a listener for the partitions that this member gains and gives up. */
  public ConsumerBuilder rebalanceListener(RebalanceListener listener) {
    this.listener = requireNonNull(listener, "listener");
    return this;
  }

  /** Sets how often a record is tried in all. The default is 5. */
  public ConsumerBuilder attempts(int attempts) {
    join.getRetryBuilder().setAttempts(Check.atLeast("attempts", attempts, 1));
    return this;
  }

  /** Sets the first and the longest pause between attempts: a second and a minute by default. */
  public ConsumerBuilder backoff(Duration min, Duration max) {
    Check.that(
        min.compareTo(max) <= 0,
        "backoff is " + min + " to " + max + "; put the shorter pause first");
    join.getRetryBuilder()
        .setMinBackoffMs(Check.millis("backoff", min))
        .setMaxBackoffMs(Check.millis("backoff", max));
    return this;
  }

  /** Sets the topic that gets a record after its last attempt. Without one, its partition stops. */
  public ConsumerBuilder deadLetters(String topic) {
    join.getRetryBuilder().setDeadLetterTopic(topic);
    return this;
  }

  /** Sets a name that survives restarts. A newer member with this name replaces the older one. */
  public ConsumerBuilder instanceId(String id) {
    join.setInstanceId(id);
    return this;
  }

  /** Limits the unfinished records that the consumer holds. The default is 8 MiB. */
  public ConsumerBuilder bufferBytes(int bytes) {
    join.setBufferBytes(Check.atLeast("bufferBytes", bytes, 1));
    return this;
  }

  /** Sets how long a silent member keeps its partitions. The default is 10 seconds. */
  public ConsumerBuilder sessionTimeout(Duration timeout) {
    join.setSessionTimeoutMs(Check.millis("sessionTimeout", timeout));
    return this;
  }

  /** Sets how long a handler may take for one record or batch. The default is 5 minutes. */
  public ConsumerBuilder progressTimeout(Duration timeout) {
    join.setProgressTimeoutMs(Check.millis("progressTimeout", timeout));
    return this;
  }

  /**
   * Consumes until the client is closed.
   *
   * @throws StreamBusException after a final error, or after an interrupt has stopped it cleanly
   */
  public void run(RecordHandler handler) {
    try (var consumer = start(handler)) {
      consumer.await();
    }
  }

  /** Consumes in the background. The handler gets each record at least once. */
  public GroupConsumer start(RecordHandler handler) {
    requireNonNull(handler, "handler");
    return launch(RECORDS_PER_TURN, turn -> handle(turn, handler));
  }

  /** Consumes like {@link #run}, in batches. */
  public void runBatches(BatchHandler handler) {
    try (var consumer = startBatches(handler)) {
      consumer.await();
    }
  }

  /**
   * Consumes in the background. A batch has the records that are waiting, and waits for no more.
   */
  public GroupConsumer startBatches(BatchHandler handler) {
    requireNonNull(handler, "handler");
    int maxCount = maxBatchSize;
    return launch(maxCount, turn -> handleBatch(turn, maxCount, handler));
  }

  /** Joins the group, and returns its records for a plain loop. */
  public GroupReader open() {
    Check.that(
        concurrency == 1,
        "concurrency is "
            + concurrency
            + "; a loop needs 1, so use start() or open several readers");
    return new GroupReader(connection, group, member(new Member.Work(1, 1, null)));
  }

  /** Consumes in the background, and commits the handler's writes together with the offsets. */
  public GroupConsumer transform(Transactions transactions, TransformHandler handler) {
    requireNonNull(handler, "handler");
    Check.that(
        concurrency == 1,
        "concurrency is "
            + concurrency
            + "; a transform needs 1, so start several with ids of their own");
    transactions.checkUsable();
    return launch(RECORDS_PER_TURN, turn -> transact(turn, transactions, handler));
  }

  private GroupConsumer launch(int recordsPerTurn, Consumer<Turn> processor) {
    Member member = member(new Member.Work(concurrency, recordsPerTurn, processor));
    var consumer = new GroupConsumer(connection, group, member, () -> {});
    consumer.start();
    return consumer;
  }

  private Member member(Member.Work work) {
    return new Member(join.build(), work, new Hooks(listener), connection.workers);
  }

  private void handle(Turn turn, RecordHandler handler) {
    try {
      for (var record = turn.next(); record != null; record = turn.next()) {
        connection.tracing.process(group, record, handler);
        turn.finish();
      }
    } catch (Throwable handlerError) {
      turn.fail(handlerError);
    }
  }

  private void handleBatch(Turn turn, int maxCount, BatchHandler handler) {
    List<ReceivedRecord> records = turn.nextBatch(maxCount);
    if (records.isEmpty()) {
      return;
    }
    try {
      connection.tracing.processBatch(group, records, handler);
      turn.finish();
    } catch (Throwable e) {
      turn.fail(e);
      if (records.size() > 1) {
        String batch = "A batch of " + records.size() + " records from " + records.get(0);
        Connection.LOG.log(WARNING, batch + " failed, and is tried in smaller parts: " + e);
      }
    }
  }

  private void transact(Turn turn, Transactions transactions, TransformHandler handler) {
    try {
      transactions.run(
          transaction -> {
            RecordHandler bound = record -> handler.handle(record, transaction);
            for (var record = turn.next(); record != null; record = turn.next()) {
              connection.tracing.process(group, record, bound);
            }
          },
          turn);
      turn.finish();
    } catch (Throwable e) {
      transactions.checkUsable();
      if (turn.unfinishedCount() > 0) {
        turn.fail(e);
      } else if (e instanceof StreamBusException error && error.isOutage()) {
        Connection.LOG.log(WARNING, "A transaction couldn't begin, and is tried again", e);
      } else {
        throw new CompletionException(e);
      }
    }
  }
}
