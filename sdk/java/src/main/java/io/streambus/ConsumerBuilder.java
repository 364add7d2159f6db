package io.streambus;

import static java.lang.System.Logger.Level.WARNING;
import static java.util.Objects.requireNonNull;

import io.streambus.v1.ConsumeRequest.Join;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletionException;
import java.util.function.Consumer;

/** Configures a member of a consumer group. Get one from {@link StreamBus#consumer}. */
public final class ConsumerBuilder {
  private final Connection connection;
  private final String group;
  private final Join.Builder join;
  private int concurrency = 1;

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

  /** Sets how long a handler may take for one record. The default is 5 minutes. */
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
    return launch(turn -> handle(turn, handler));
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
    return launch(turn -> transact(turn, transactions, handler));
  }

  private GroupConsumer launch(Consumer<Turn> processor) {
    return new GroupConsumer(
        connection, group, new Member(join.build(), concurrency, processor, connection.workers));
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
