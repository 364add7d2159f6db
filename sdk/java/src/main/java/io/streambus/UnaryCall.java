package io.streambus;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.grpc.ConnectivityState;
import io.grpc.Deadline;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** A call with one request and one answer, and its retries. */
final class UnaryCall<Q, R> {
  private final Connection connection;
  private final MethodDescriptor<Q, R> method;
  private final Q request;
  private final Retry retry;
  private final CompletableFuture<R> result = new CompletableFuture<>();
  private Deadline deadline;
  private Map<String, String> metadata = Map.of();
  private boolean repeatable = true;
  private @Nullable Call<Q, R> latest;

  UnaryCall(Connection connection, MethodDescriptor<Q, R> method, Q request) {
    this.connection = connection;
    this.method = method;
    this.request = request;
    retry = new Retry(connection);
    deadline = connection.callDeadline();
  }

  UnaryCall<Q, R> atMostOnce() {
    repeatable = false;
    return this;
  }

  UnaryCall<Q, R> metadata(Map<String, String> metadata) {
    this.metadata = metadata;
    return this;
  }

  UnaryCall<Q, R> timeoutMs(int timeoutMs) {
    deadline = Deadline.after(timeoutMs, MILLISECONDS);
    return this;
  }

  CompletableFuture<R> start() {
    attempt();
    return result;
  }

  /** Ends the call and its retries. It returns false if the call already has its result. */
  synchronized boolean cancel() {
    boolean cancelled = result.cancel(false);
    if (cancelled && latest != null) {
      latest.cancel();
    }
    return cancelled;
  }

  private void attempt() {
    var route = connection.route();
    if (repeatable || route.channel().getState(false) == ConnectivityState.READY) {
      send(route);
      return;
    }
    var _ =
        Health.check(route, Health.limit(deadline))
            .thenAccept(problem -> {
              if (problem == null) {
                send(route);
              } else {
                retryOrFail(route, problem);
              }
            });
  }

  private synchronized void send(Connection.Route route) {
    if (result.isCancelled()) {
      return;
    }
    latest = new Call<>(route, method, deadline);
    latest.unary(
        request,
        metadata,
        (answer, error) -> {
          if (result.isCancelled()) {
            return;
          }
          if (error == null || !error.isOutage()) {
            connection.outage.set(false);
            connection.silence.heard();
          }
          if (error == null) {
            result.complete(answer);
          } else if (repeatable || error.safeToRepeat()) {
            retryOrFail(route, error);
          } else if (error.code() != Status.Code.UNAVAILABLE) {
            result.completeExceptionally(error);
          } else {
            connection.moveOn(route);
            result.completeExceptionally(
                new StreamBusException(
                    error.code(),
                    error.name(),
                    method.getBareMethodName() + " may or may not have succeeded.",
                    "Check its effect before you repeat it.",
                    error));
          }
        });
  }

  private void retryOrFail(Connection.Route route, StreamBusException error) {
    long delayMs = retry.nextDelayMs();
    if (retry.prepare(route, error) && delayMs < deadline.timeRemaining(MILLISECONDS)) {
      retry.warn("The call " + method.getBareMethodName(), route, error);
      connection.workers.schedule(delayMs, this::attempt);
    } else {
      result.completeExceptionally(error);
    }
  }
}
