package io.streambus;

import static java.lang.System.Logger.Level.WARNING;

import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** A running member of a consumer group. It reconnects by itself, and keeps the JVM alive. */
public final class GroupConsumer implements AutoCloseable {
  private final Connection connection;
  private final Member member;
  private final Runnable onStop;
  private final String label;
  private final Thread thread;
  private final CompletableFuture<Void> done = new CompletableFuture<>();

  /** {@code onStop} runs on each thread that asks the consumer to stop. */
  GroupConsumer(Connection connection, String group, Member member, Runnable onStop) {
    this.connection = connection;
    this.member = member;
    this.onStop = onStop;
    label = "The consumer of group " + group;
    thread = new Thread(this::run, "streambus-consumer-" + group);
    thread.setDaemon(false);
  }

  void start() {
    connection.checkOpen();
    connection.consumers.add(this);
    thread.start();
  }

  void startAsDaemon() {
    thread.setDaemon(true);
    start();
  }

  /** Returns a future that completes when the consumer has stopped, or fails with its error. */
  public CompletableFuture<Void> completion() {
    return done.whenCompleteAsync((result, error) -> {}, connection.workers);
  }

  /**
   * Blocks until the consumer has stopped.
   *
   * @throws StreamBusException if an error has ended it
   */
  public void await() {
    if (isInHandler()) {
      throw new IllegalStateException(
          "A handler can't await its own consumer; call close() instead");
    }
    Futures.await(done);
  }

  /**
   * Lets running handlers return, commits, and leaves the group. It waits for that, unless one of
   * the handlers calls it.
   */
  @Override
  public void close() {
    stop();
    if (!isInHandler()) {
      Exits.await(done, member::abandonIfOnlyExiting);
    }
  }

  void stop() {
    member.stop(null);
    onStop.run();
  }

  void abandon() {
    member.abandon();
  }

  boolean isInHandler() {
    return member.isInHandler();
  }

  private void run() {
    Throwable failure;
    try {
      member.stop(consume());
      failure = member.awaitStop();
    } catch (Throwable e) {
      member.stop(e);
      failure = e;
    }
    connection.consumers.remove(this);
    if (failure == null) {
      done.complete(null);
    } else {
      done.completeExceptionally(failure);
      Connection.LOG.log(System.Logger.Level.ERROR, label + " has stopped: " + failure);
    }
  }

  /** Returns the final error, or null after a stop. */
  private @Nullable StreamBusException consume() throws InterruptedException {
    var retry = new Retry(connection);
    while (true) {
      var route = connection.route();
      StreamBusException error = new MemberCall(member, route, retry).run();
      if (error == null || !retry.prepare(route, error)) {
        return error;
      }
      if (member.hasStopped()) {
        Connection.LOG.log(
            WARNING,
            label + " couldn't commit, so its last records may come again: " + error.getMessage());
        return null;
      }
      retry.warn(label, route, error);
      Thread.sleep(retry.nextDelayMs());
    }
  }
}
