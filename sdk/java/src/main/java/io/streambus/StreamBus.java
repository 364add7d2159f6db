package io.streambus;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * A client of a StreamBus cluster. It is thread-safe, and one is enough for a program.
 *
 * <pre>{@code
 * try (var client = StreamBus.connect("localhost:10400")) {
 *   client.send("orders", NewRecord.of("ada", "tea")).join();
 *   client.consumer("billing", "orders").run(record -> System.out.println(record.text()));
 * }
 * }</pre>
 *
 * <p>Callbacks of its futures may block and may use the client. They run in no fixed order, and
 * each one that blocks takes a thread. Cancelling a future doesn't withdraw its request.
 */
public final class StreamBus implements AutoCloseable {
  private static final Duration MAX_CLOSE = Duration.ofDays(24);

  private final Connection connection;
  private final Producer producer;
  private final JobSender jobs;

  StreamBus(Connection connection) {
    this.connection = connection;
    producer = new Producer(connection, "");
    jobs = new JobSender(connection, producer);
  }

  /** Connects with the defaults of {@link #builder}. */
  public static StreamBus connect(String servers) {
    return builder(servers).connect();
  }

  /**
   * Begins to configure a client.
   *
   * @param servers addresses such as {@code HOST}, {@code HOST:PORT} or {@code https://HOST:PORT},
   *     separated by commas. The default port is 10400.
   */
  public static StreamBusBuilder builder(String servers) {
    return new StreamBusBuilder(servers);
  }

  /**
   * Sends a record, which is stored once and in order. It blocks while 32 MiB are unanswered.
   *
   * @return the record's place, or its failure, which is also logged. If you won't look at the
   *     future, use {@link #write} instead.
   */
  public CompletableFuture<Receipt> send(String topic, NewRecord record) {
    return producer.send(topic, record);
  }

  /** Sends a record with a {@linkplain StreamBusBuilder#sendTimeout timeout} of its own. */
  public CompletableFuture<Receipt> send(String topic, NewRecord record, Duration timeout) {
    return producer.send(topic, record, Check.millis("timeout", timeout));
  }

  /** Sends a record like {@link #send}. If it fails, {@link #flush} or {@link #close} throws. */
  public void write(String topic, NewRecord record) {
    producer.write(topic, record);
  }

  /**
   * Waits until all records so far are answered, or have timed out.
   *
   * @throws StreamBusException the first failure of a {@link #write} since the last flush
   */
  public void flush() {
    connection.checkOpen();
    producer.flush();
  }

  /** Begins to configure the reading of a topic without a group. */
  public SubscriptionBuilder subscription(String topic) {
    return new SubscriptionBuilder(connection, topic);
  }

  /** Begins to configure a member of a group, which shares the topics with the other members. */
  public ConsumerBuilder consumer(String group, String... topics) {
    return new ConsumerBuilder(connection, group, List.of(topics));
  }

  /** Returns a handle for a work queue, whose topic has the same name. */
  public WorkQueue queue(String name) {
    return queue(name, name, 1);
  }

  /** Returns a handle for a work queue on this topic, which gets the partitions if it is new. */
  public WorkQueue queue(String name, String topic, int partitions) {
    return new WorkQueue(connection, jobs, name, topic, partitions);
  }

  /** Takes over a transactional id. That fences its older users, and aborts what they left open. */
  public Transactions transactions(String transactionalId) {
    return new Transactions(connection, transactionalId, 0);
  }

  /** Takes over a transactional id, with another limit for a transaction than 30 seconds. */
  public Transactions transactions(String transactionalId, Duration timeout) {
    return new Transactions(connection, transactionalId, Check.millis("timeout", timeout));
  }

  /** Returns the keys of a topic that has a key index. */
  public Keys keys(String topic) {
    return new Keys(connection, topic);
  }

  /** Returns a handle for a stream in the topic {@code streams}. */
  public DurableStream stream(String path) {
    return stream("", path);
  }

  /** Returns a handle for a stream in another topic. */
  public DurableStream stream(String topic, String path) {
    return new DurableStream(connection, topic, path);
  }

  /** Returns the calls that manage topics and groups. */
  public Admin admin() {
    return new Admin(connection);
  }

  /**
   * Stops consumers and workers, and waits for their handlers, which can still use the client. Then
   * it ends subscriptions, waits for all answers, and disconnects. If a handler calls it, that
   * happens after the handler has returned.
   *
   * @throws StreamBusException the first failure of a {@link #write} since the last flush
   */
  @Override
  public void close() {
    stop();
    if (connection.consumers.stream().anyMatch(GroupConsumer::isInHandler)
        || connection.queueWorkers.stream().anyMatch(QueueWorker::isInHandler)) {
      var closer = new Thread(this::close, "streambus-close");
      closer.setDaemon(false);
      closer.start();
      return;
    }
    try {
      connection.consumers.forEach(GroupConsumer::close);
      connection.queueWorkers.forEach(QueueWorker::close);
      producer.close();
    } finally {
      connection.close();
    }
  }

  /**
   * Closes with a limit on the wait for handlers. After it, they are interrupted, and their jobs
   * and records go back without losing an attempt.
   *
   * @throws StreamBusException the first failure of a {@link #write} since the last flush
   */
  public void close(Duration timeout) {
    long timeoutMs = Check.between("timeout", timeout, Duration.ZERO, MAX_CLOSE).toMillis();
    stop();
    connection.workers.schedule(
        timeoutMs,
        () -> {
          connection.consumers.forEach(GroupConsumer::abandon);
          connection.queueWorkers.forEach(QueueWorker::abandon);
        });
    close();
  }

  private void stop() {
    connection.consumers.forEach(GroupConsumer::stop);
    connection.queueWorkers.forEach(QueueWorker::stop);
  }
}
