package io.streambus;

import static java.lang.System.Logger.Level.WARNING;

import io.grpc.Status;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;

/** Decides whether and when an operation gets another attempt. */
final class Retry {
  private static final int MAX_TURNED_AWAY = 3;

  private final Connection connection;
  private final AtomicInteger failures = new AtomicInteger();
  private final AtomicBoolean warned = new AtomicBoolean();

  Retry(Connection connection) {
    this.connection = connection;
  }

  /** Prepares another attempt, if one can help. It may run the token function, so hold no lock. */
  boolean prepare(Connection.Route failed, StreamBusException error) {
    if (connection.isClosed()) {
      return false;
    }
    if (error.code() == Status.Code.UNAVAILABLE) {
      if (!needsOnlyNewConnection(error)) {
        connection.moveOn(failed);
      }
      return true;
    }
    try {
      return error.code() == Status.Code.UNAUTHENTICATED && connection.tokens.renew(failed.token());
    } catch (Throwable e) {
      Connection.LOG.log(WARNING, "The token function has failed", e);
      return false;
    }
  }

  /** Logs the first retry of an outage, unless another operation has. Hold no lock. */
  void warn(String who, Connection.Route failed, StreamBusException error) {
    if (error.code() == Status.Code.UNAVAILABLE
        && !needsOnlyNewConnection(error)
        && !warned.getAndSet(true)
        && !connection.outage.getAndSet(true)) {
      Connection.LOG.log(
          WARNING,
          who + " failed at " + failed.address() + ", and is retrying: " + error.getMessage());
    }
  }

  /** The channel reconnects by itself. If that doesn't help, this is an outage like any other. */
  private boolean needsOnlyNewConnection(StreamBusException error) {
    return error.isTurnedAway() && failures.get() <= MAX_TURNED_AWAY;
  }

  long nextDelayMs() {
    long delayMs = Math.min(1000, 50L << Math.min(5, failures.getAndIncrement()));
    return delayMs - ThreadLocalRandom.current().nextLong(delayMs / 4);
  }

  /** Notes an answer, which ends the outage. */
  void reset() {
    warned.set(false);
    connection.outage.set(false);
    connection.silence.heard();
    failures.set(0);
  }
}
