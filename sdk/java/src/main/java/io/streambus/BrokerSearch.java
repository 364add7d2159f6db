package io.streambus;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.NANOSECONDS;

import io.grpc.Deadline;
import io.grpc.Status;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import org.jspecify.annotations.Nullable;

/** Finds the first of the program's addresses where a broker is serving. */
final class BrokerSearch {
  private static final long PROBE_AFTER_MS = 250;

  private record Answer(Address address, @Nullable StreamBusException problem) {}

  private final Connection connection;
  private final Brokers brokers;
  private final boolean tls;
  private final BlockingQueue<Answer> answers = new LinkedBlockingQueue<>();
  private final Map<Address, StreamBusException> problems = new HashMap<>();

  BrokerSearch(Connection connection, Brokers brokers, boolean tls) {
    this.connection = connection;
    this.brokers = brokers;
    this.tls = tls;
  }

  /** With a {@code timeoutMs} of 0, each address has a time limit of its own. */
  Address run(int timeoutMs) throws InterruptedException {
    List<Address> addresses = brokers.given();
    // Creating the first channel loads many classes, which mustn't count as the broker's time.
    brokers.channel(addresses.get(0));
    Deadline overall = timeoutMs == 0 ? null : Deadline.after(timeoutMs, MILLISECONDS);
    for (int i = 0; i < addresses.size(); i++) {
      Address address = addresses.get(i);
      int leftCount = addresses.size() - i;
      var _ =
          check(address, overall == null ? Health.limit(connection.callDeadline()) : overall)
              .thenAccept(problem -> answers.add(new Answer(address, problem)));
      // A silent address holds up the next for its share of the time, and may still answer later.
      long shareNanos =
          overall == null || leftCount == 1
              ? Long.MAX_VALUE
              : overall.timeRemaining(NANOSECONDS) / leftCount;
      Address serving = await(leftCount == 1 ? addresses : List.of(address), shareNanos);
      if (serving != null) {
        return serving;
      }
    }
    throw failure(overall != null && overall.isExpired() ? timeoutMs : 0);
  }

  /** Returns a serving address, or null once these addresses have failed or the time is over. */
  private @Nullable Address await(List<Address> addresses, long timeoutNanos)
      throws InterruptedException {
    long startNanos = System.nanoTime();
    while (!problems.keySet().containsAll(addresses)) {
      Answer answer = answers.poll(timeoutNanos - (System.nanoTime() - startNanos), NANOSECONDS);
      if (answer == null) {
        return null;
      }
      if (answer.problem() == null) {
        return answer.address();
      }
      problems.put(answer.address(), answer.problem());
    }
    return null;
  }

  private CompletableFuture<@Nullable StreamBusException> check(
      Address address, Deadline deadline) {
    var route = new Connection.Route(0, address, brokers.channel(address), "");
    var health = Health.check(route, deadline);
    if (tls) {
      return health;
    }
    // Without TLS, the main port never answers the health check.
    var result = new CompletableFuture<@Nullable StreamBusException>();
    var troubled = new CompletableFuture<Void>();
    connection.workers.schedule(PROBE_AFTER_MS, () -> troubled.complete(null));
    var probed =
        troubled.thenRunAsync(
            () -> {
              if (!result.isDone() && MainPort.isAt(address, deadline)) {
                result.complete(MainPort.error());
              }
            },
            connection.workers);
    var _ =
        health
            .thenCompose(problem -> {
              if (problem == null
                  || problem.code() != Status.Code.UNAVAILABLE
                  || deadline.isExpired()) {
                return health;
              }
              troubled.complete(null);
              return probed.handle((done, error) -> problem);
            })
            .thenAccept(result::complete);
    return result;
  }

  private StreamBusException failure(int expiredMs) {
    var causes = new StringBuilder("No broker is serving");
    causes.append(expiredMs == 0 ? "." : " after the connectTimeout of " + expiredMs + " ms.");
    StreamBusException last = null;
    for (Address address : brokers.given()) {
      last = problems.get(address);
      causes.append("\n  ").append(address).append(": ").append(last.getMessage());
    }
    String hint =
        tls
            ? "The client used TLS, because of https://, a TLS option or a STREAMBUS_TLS variable."
            : "If the broker uses TLS, begin the address with https://.";
    StreamBusException kind = expiredMs == 0 ? last : StreamBusException.timedOut(null);
    return new StreamBusException(
        kind.code(),
        kind.name(),
        causes + "\n ",
        "Use the broker's --grpc-port, which is usually 10400 rather than 9400. " + hint,
        last.getCause());
  }
}
