package io.streambus;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.grpc.ChannelCredentials;
import io.grpc.ConnectivityState;
import io.grpc.Deadline;
import io.grpc.Grpc;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.TlsChannelCredentials;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;

/** The channels to all brokers, of which one is in use at a time. */
final class Connection {
  static final String VERSION = "0.23.3";
  static final System.Logger LOG = System.getLogger("io.streambus");

  /** Where an attempt goes. {@code moves} counts the changes of address before it. */
  record Route(int moves, ManagedChannel channel, String token) {}

  final Workers workers = new Workers();
  final Tokens tokens;
  final Tracing tracing;
  final int deliveryTimeoutMs;
  final int callTimeoutMs;
  final Set<GroupConsumer> consumers = ConcurrentHashMap.newKeySet();
  final Set<Feed<?, ?, ?>> feeds = ConcurrentHashMap.newKeySet();

  private final List<ManagedChannel> channels = new ArrayList<>();
  private final AtomicInteger moves = new AtomicInteger();
  private final Set<CompletableFuture<?>> unanswered = ConcurrentHashMap.newKeySet();
  private volatile boolean closing;
  private volatile boolean closed;

  Connection(Tokens tokens, Tracing tracing, int deliveryTimeoutMs, int callTimeoutMs) {
    this.tokens = tokens;
    this.tracing = tracing;
    this.deliveryTimeoutMs = deliveryTimeoutMs;
    this.callTimeoutMs = callTimeoutMs;
  }

  /** Finds the first broker that is serving. */
  void open(List<Address> addresses, ChannelCredentials credentials) {
    for (Address address : addresses) {
      channels.add(
          Grpc.newChannelBuilderForAddress(address.host(), address.port(), credentials)
              .executor(workers)
              .userAgent("streambus-java/" + VERSION)
              .maxInboundMessageSize(17 << 20)
              .keepAliveTime(10, SECONDS)
              .keepAliveTimeout(5, SECONDS)
              .keepAliveWithoutCalls(true)
              .disableRetry()
              .disableServiceConfigLookUp()
              .build());
    }
    var causes = new StringBuilder("No broker is serving.");
    StreamBusException last = null;
    for (Address address : addresses) {
      Route route = route();
      last = Futures.await(Health.check(route, Deadline.after(callTimeoutMs, MILLISECONDS)));
      if (last == null) {
        return;
      }
      causes.append("\n  ").append(address).append(": ").append(last.getMessage());
      moveOn(route);
    }
    String tls =
        credentials instanceof TlsChannelCredentials
            ? "The client used TLS, because of https://, a TLS option or a STREAMBUS_TLS variable."
            : "If the broker uses TLS, begin the address with https://.";
    throw new StreamBusException(
        last.code(),
        last.name(),
        causes + "\n ",
        "Use the broker's --grpc-port, which is usually 10400 rather than 9400. " + tls,
        last.getCause());
  }

  Route route() {
    int count = moves.get();
    ManagedChannel channel = channels.get(Math.floorMod(count, channels.size()));
    if (channel.getState(false) == ConnectivityState.TRANSIENT_FAILURE) {
      // An idle channel connects at once. The library's own delay grows to two minutes.
      channel.enterIdle();
    }
    return new Route(count, channel, tokens.current());
  }

  /** Moves to the next address, unless another call just did. */
  void moveOn(Route failed) {
    moves.compareAndSet(failed.moves(), failed.moves() + 1);
  }

  /** Makes a call that is harmless to repeat. */
  <Q, R> CompletableFuture<R> call(MethodDescriptor<Q, R> method, Q request) {
    return track(new UnaryCall<>(this, method, request)::start);
  }

  /** Makes a call that is repeated only if it has certainly had no effect. */
  <Q, R> CompletableFuture<R> callOnce(MethodDescriptor<Q, R> method, Q request) {
    return track(new UnaryCall<>(this, method, request).atMostOnce()::start);
  }

  /** Starts work that close() waits for. The result completes on a thread of its own. */
  @SuppressWarnings("CollectionUndefinedEquality") // These futures compare by identity.
  <T> CompletableFuture<T> track(Supplier<CompletableFuture<T>> start) {
    checkOpen();
    CompletableFuture<T> work = start.get();
    unanswered.add(work);
    // The copy keeps a cancellation by the program from skipping the removal.
    return work.whenCompleteAsync((result, error) -> unanswered.remove(work), workers).copy();
  }

  void checkOpen() {
    if (closing) {
      throw new IllegalStateException("The client is closed; connect again");
    }
  }

  boolean isClosed() {
    return closed;
  }

  void close() {
    closing = true;
    try {
      feeds.forEach(Feed::close);
      unanswered.forEach(work -> Futures.await(work.handle((result, error) -> null)));
    } finally {
      closed = true;
      channels.forEach(ManagedChannel::shutdownNow);
      workers.close();
    }
  }
}
