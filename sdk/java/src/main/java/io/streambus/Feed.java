package io.streambus;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import com.google.protobuf.MessageLite;
import io.grpc.MethodDescriptor;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A streaming call that is read on demand, and resumes after a break. One thread reads it. */
abstract class Feed<Q, R, T> {
  /** Lets small responses gather for a batch. One more response may exceed it. */
  private static final int READ_AHEAD_BYTES = 256 << 10;

  /** An event that is a response. Unlike the end of a call, it never throws. */
  private interface Arrival extends Runnable {}

  private final Connection connection;
  private final MethodDescriptor<Q, R> method;
  private final String label;
  private final Retry retry;

  /** What has happened to the call. The reading thread runs these, so it alone owns the state. */
  private final BlockingQueue<Runnable> events = new LinkedBlockingQueue<>();

  private final AtomicLong unreadBytes = new AtomicLong();
  private final Deque<T> items = new ArrayDeque<>();
  private @Nullable Call<Q, R> call;
  private @Nullable StreamBusException failure;
  private boolean answered;
  private volatile boolean ended;

  Feed(Connection connection, MethodDescriptor<Q, R> method, String name) {
    this.connection = connection;
    this.method = method;
    label = "The reader of " + name;
    retry = new Retry(connection);
  }

  /** Returns the request that continues after all responses so far. */
  abstract Q request();

  /** Notes the position of a response, and adds its items. Returns false for a sign of life. */
  abstract boolean accept(R response, Collection<T> items);

  /** Returns whether the broker is expected to end the call. */
  abstract boolean mayEnd();

  /** Waits for the first answer, so that the starting point is fixed. */
  final void open() {
    connect();
    while (!answered && !ended) {
      step(Long.MAX_VALUE);
    }
  }

  /** Returns whether an item is there to take within the time. */
  final boolean await(long timeoutNanos) {
    if (failure != null) {
      throw failure.copy();
    }
    long startNanos = System.nanoTime();
    while (items.isEmpty() && !ended) {
      if (!step(timeoutNanos - (System.nanoTime() - startNanos))) {
        return false;
      }
    }
    return !ended;
  }

  final T take() {
    return items.remove();
  }

  /** Takes the items that have arrived, of which there must be one. */
  final List<T> take(int maxCount) {
    while (items.size() < maxCount && events.peek() instanceof Arrival) {
      events.remove().run();
    }
    return Stream.generate(items::remove).limit(Math.min(maxCount, items.size())).toList();
  }

  final boolean hasEnded() {
    return ended;
  }

  final synchronized void close() {
    ended = true;
    events.add(() -> {});
    connection.feeds.remove(this);
    if (call != null) {
      call.cancel();
    }
  }

  private boolean step(long timeoutNanos) {
    try {
      Runnable event = events.poll(timeoutNanos, NANOSECONDS);
      if (event != null && !ended) {
        event.run();
      }
      return event != null;
    } catch (InterruptedException e) {
      close();
      failure = StreamBusException.interrupted(e);
      throw failure;
    }
  }

  private synchronized void connect() {
    if (!ended) {
      connection.feeds.add(this);
      var next = new Call<>(connection.route(), method, null);
      call = next;
      call.start(
          request(),
          Map.of(),
          response -> arrive(next, response),
          error -> events.add(() -> callEnded(error)));
      call.halfClose();
    }
  }

  /** Runs on a worker. */
  private void arrive(Call<Q, R> source, R response) {
    int sizeBytes = 64 + ((MessageLite) response).getSerializedSize();
    boolean full = unreadBytes.addAndGet(sizeBytes) >= READ_AHEAD_BYTES;
    Arrival arrival =
        () -> {
          unreadBytes.addAndGet(-sizeBytes);
          if (full) {
            source.requestNext();
          }
          receive(response);
        };
    events.add(arrival);
    if (!full) {
      source.requestNext();
    }
  }

  private void receive(R response) {
    boolean news = accept(response, items);
    answered |= news;
    // A call that only starts and breaks must not shorten the pause.
    if (!news || !items.isEmpty()) {
      retry.reset();
    }
  }

  private void callEnded(@Nullable StreamBusException cause) {
    if (cause == null && mayEnd()) {
      close();
      return;
    }
    StreamBusException error = cause == null ? StreamBusException.endedEarly() : cause;
    if (!retry.prepare(call.route, error)) {
      close();
      failure = error;
      throw error.copy();
    }
    retry.warn(label, call.route, error);
    connection.workers.schedule(retry.nextDelayMs(), () -> events.add(this::connect));
  }
}
