package io.streambus;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.grpc.Deadline;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.streambus.v1.AdminServiceGrpc;
import io.streambus.v1.DescribeClusterRequest;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;

/** What all parts of a client share: its brokers, its threads, and the work that is open. */
final class Connection {
  static final String VERSION = "0.30.1";
  static final System.Logger LOG = System.getLogger("io.streambus");

  private static final long LEARNED_CONNECT_MS = 5000;

  /** The time limits. For connecting and sending, 0 means that the program has set none. */
  record Timeouts(int connectMs, int sendMs, int deliveryMs, int callMs) {}

  /** Where an attempt goes. {@code moves} counts the changes of address before it. */
  record Route(int moves, Address address, ManagedChannel channel, String token) {}

  final Workers workers = new Workers();
  final Tokens tokens;
  final Tracing tracing;
  final Timeouts timeouts;

  /** Set from the warning about an outage until the next answer, so that all calls share one. */
  final AtomicBoolean outage = new AtomicBoolean();

  final Set<GroupConsumer> consumers = ConcurrentHashMap.newKeySet();
  final Set<QueueWorker> queueWorkers = ConcurrentHashMap.newKeySet();
  final Set<Feed<?, ?, ?>> feeds = ConcurrentHashMap.newKeySet();

  final SilenceWatch silence;

  private final Channels channels;
  private final Brokers brokers;
  private volatile boolean discovers;
  private volatile String clusterId = "";
  private final Set<CompletableFuture<?>> unanswered = ConcurrentHashMap.newKeySet();
  private volatile boolean closing;
  private volatile boolean closed;

  Connection(
      List<Address> addresses,
      Channels channels,
      Tokens tokens,
      Tracing tracing,
      Timeouts timeouts) {
    this.channels = channels;
    this.tokens = tokens;
    this.tracing = tracing;
    this.timeouts = timeouts;
    brokers = new Brokers(addresses, this::newChannel, channels::mayGetToken);
    silence = new SilenceWatch(this, brokers);
  }

  /** A learned address may lead to another cluster, which refuses calls that name ours. */
  private ManagedChannel newChannel(Address address) {
    boolean learned = !brokers.given().contains(address);
    return channels.create(address, workers, () -> learned ? clusterId : "");
  }

  /** Finds the first broker that is serving. */
  void open() {
    try {
      brokers.use(new BrokerSearch(this, brokers, channels.usesTls()).run(timeouts.connectMs()));
      silence.scheduleLook();
    } catch (InterruptedException e) {
      throw StreamBusException.interrupted(e);
    }
  }

  /** Learns the other brokers, now and after each move. */
  void startDiscovery() {
    discovers = true;
    discover(route());
  }

  Route route() {
    return brokers.route(tokens.current());
  }

  /** Moves to the next address, unless another call just did. */
  void moveOn(Route failed) {
    if (brokers.moveOn(failed)) {
      arrive();
    }
  }

  /** Call it after each move. */
  void arrive() {
    if (discovers && !closed) {
      Route next = route();
      discover(next);
      workers.schedule(
          LEARNED_CONNECT_MS,
          () -> {
            if (brokers.abandonIfConnecting(next)) {
              moveOn(next);
            }
          });
    }
  }

  Deadline callDeadline() {
    return Deadline.after(timeouts.callMs(), MILLISECONDS);
  }

  /** Asks once. After a failure, the known addresses stay. */
  private void discover(Route route) {
    new Call<>(route, AdminServiceGrpc.getDescribeClusterMethod(), callDeadline())
        .unary(
            DescribeClusterRequest.getDefaultInstance(),
            Map.of(),
            (cluster, error) -> {
              if (error == null && cluster.getGrpcAddressesCount() > 0) {
                clusterId = cluster.getClusterId();
                brokers.learn(route.address(), cluster.getGrpcAddressesList());
              }
            });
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
      brokers.close();
      workers.close();
    }
  }
}
