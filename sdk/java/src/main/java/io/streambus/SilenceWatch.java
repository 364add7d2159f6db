package io.streambus;

import static java.lang.System.Logger.Level.WARNING;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.NANOSECONDS;

import io.grpc.Deadline;
import io.grpc.ManagedChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Leaves each broker that falls silent while another one answers, until the client is closed. */
final class SilenceWatch {
  private static final long PING_AFTER_MS = 500;
  private static final long IDLE_AFTER_MS = 60_000;
  private static final long IDLE_PING_AFTER_MS = 5000;
  private static final long PING_PATIENCE_MS = 300;
  private static final long PROBE_PATIENCE_MS = 500;
  private static final long INQUIRY_LIMIT_MS = 5000;
  private static final int MAX_WITNESSES = 3;

  private final Connection connection;
  private final Brokers brokers;
  private volatile long heardAtNanos = System.nanoTime();

  SilenceWatch(Connection connection, Brokers brokers) {
    this.connection = connection;
    this.brokers = brokers;
  }

  void heard() {
    heardAtNanos = System.nanoTime();
  }

  void scheduleLook() {
    long quietMs = msSince(heardAtNanos);
    long pauseMs = quietMs > IDLE_AFTER_MS ? IDLE_PING_AFTER_MS : PING_AFTER_MS;
    if (!connection.isClosed()) {
      connection.workers.schedule(
          quietMs < PING_AFTER_MS ? PING_AFTER_MS - quietMs : pauseMs, this::look);
    }
  }

  private void look() {
    List<Address> others = brokers.others(MAX_WITNESSES);
    if (connection.isClosed() || others.isEmpty() || msSince(heardAtNanos) < PING_AFTER_MS) {
      scheduleLook();
      return;
    }
    Connection.Route route = connection.route();
    var verdict = new CompletableFuture<@Nullable Address>();
    // Calls notice a failure by themselves.
    var ping = Health.check(route, inquiryDeadline()).thenRun(() -> verdict.complete(null));
    connection.workers.schedule(PING_PATIENCE_MS, () -> probe(route, others, verdict));
    var left = verdict.thenAccept(witness -> leave(route, witness));
    // One probe for each ping is enough.
    var _ = CompletableFuture.allOf(ping, left).whenComplete((done, error) -> scheduleLook());
  }

  /** A ping alone proves nothing: it may be behind a large request, or the network may be slow. */
  private void probe(
      Connection.Route route, List<Address> others, CompletableFuture<@Nullable Address> verdict) {
    if (verdict.isDone()) {
      return;
    }
    long startNanos = System.nanoTime();
    var asked = new ArrayList<>(others);
    asked.add(0, route.address());
    for (Address address : asked) {
      ManagedChannel channel = brokers.unsharedChannel(address);
      var closed = verdict.thenRun(channel::shutdownNow);
      Runnable onServing =
          () -> {
            long elapsedMs = msSince(startNanos);
            if (address.equals(route.address())) {
              verdict.complete(null);
            } else {
              long leftMs = Math.max(PROBE_PATIENCE_MS - elapsedMs, 2 * elapsedMs);
              connection.workers.schedule(leftMs, () -> verdict.complete(address));
            }
          };
      var _ =
          Health.check(new Connection.Route(0, address, channel, ""), inquiryDeadline())
              .thenAccept(problem -> {
                if (problem == null && !closed.isDone()) {
                  onServing.run();
                }
              });
    }
  }

  private void leave(Connection.Route silent, @Nullable Address witness) {
    if (witness != null && brokers.abandon(silent, witness)) {
      Connection.LOG.log(
          WARNING,
          "Leaving " + silent.address() + " for " + witness + ": silent while another one answers");
      connection.arrive();
    }
  }

  private static Deadline inquiryDeadline() {
    return Deadline.after(INQUIRY_LIMIT_MS, MILLISECONDS);
  }

  private static long msSince(long nanos) {
    return NANOSECONDS.toMillis(System.nanoTime() - nanos);
  }
}
