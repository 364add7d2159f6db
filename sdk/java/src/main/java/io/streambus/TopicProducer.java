package io.streambus;

import static io.streambus.StreamBusException.timedOutAfterSending;
import static io.streambus.StreamBusException.timedOutBeforeSending;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.NANOSECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.grpc.Status;
import io.streambus.v1.Places;
import io.streambus.v1.ProduceRequest;
import io.streambus.v1.ProduceResponse;
import io.streambus.v1.RecordServiceGrpc;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.IntConsumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Batches the records of one topic, and repeats them after a broken call. The owner is its lock.
 */
final class TopicProducer {
  private static final int MAX_OPEN_APPENDS = 5;
  private static final int FULL_BYTES = 256 << 10;
  private static final long TICK_MS = 500;
  private static final long MIN_EXPIRY_PAUSE_MS = 20;
  private static final long IDLE_NANOS = SECONDS.toNanos(30);

  private record Append(ProduceRequest request, List<PendingRecord> records, boolean doubtful) {}

  private record Flush(long recordCount, CompletableFuture<Void> done) {}

  private final Producer owner;
  private final Connection connection;
  private final String topic;
  private final Retry retry;
  private final Deque<PendingRecord> waiting = new ArrayDeque<>();
  private final Deque<Append> open = new ArrayDeque<>();
  private final Deque<Flush> flushes = new ArrayDeque<>();

  /** The topic, the producer and its marks, which the next call begins with. */
  private final ProduceRequest.Open.Builder identity;

  /** A broken call stays here during the pause before the next attempt. */
  private @Nullable Call<ProduceRequest, ProduceResponse> call;

  /** Completes when the futures of all answered records have. */
  private CompletableFuture<Void> completed = CompletableFuture.completedFuture(null);

  private @Nullable StreamBusException lastError;
  private boolean opened;
  private boolean closed;
  private long number = ThreadLocalRandom.current().nextInt(Integer.MAX_VALUE);

  /** Appends below this number were sent on an earlier call, which may have stored them. */
  private long firstNumberOfCall;

  private int partitionCount;
  private int maxAppendBytes = FULL_BYTES;
  private long waitingBytes;
  private long addedCount;
  private long answeredNanos;

  /** When {@link #expire} runs next, if it is scheduled. One timer serves all records. */
  private @Nullable Long expiryNanos;

  TopicProducer(Producer owner, Connection connection, String topic, String producer) {
    this.owner = owner;
    this.connection = connection;
    this.topic = topic;
    retry = new Retry(connection);
    identity =
        ProduceRequest.Open.newBuilder().setTopic(topic).setProducer(producer).setCanResend(true);
    connection.workers.schedule(TICK_MS, this::tick);
  }

  void add(PendingRecord pending) {
    waiting.add(pending);
    waitingBytes += pending.sizeBytes;
    pending.sequence = addedCount++;
    if (pending.timeoutMs != 0) {
      expireAt(pending.createdNanos + MILLISECONDS.toNanos(pending.timeoutMs));
    }
    if (call == null) {
      connect();
    }
    sendWhile(open.isEmpty() ? 1 : fullBytes());
  }

  /** Completes when the futures of all records that were added so far have. */
  CompletableFuture<Void> flush() {
    if (settledCount() == addedCount) {
      return completed;
    }
    flushes.add(new Flush(addedCount, new CompletableFuture<>()));
    return flushes.getLast().done();
  }

  void close() {
    closed = true;
    opened = false;
    if (!isIdle()) {
      fail(StreamBusException.unavailable("The client closed before the answer came.", null));
    } else if (call != null) {
      call.halfClose();
      call = null;
    }
  }

  private boolean isIdle() {
    return open.isEmpty() && waiting.isEmpty();
  }

  /** Returns how many records, from the first on, have their outcome. */
  private long settledCount() {
    for (Append append : open) {
      for (PendingRecord pending : append.records()) {
        if (!pending.abandoned) {
          return pending.sequence;
        }
      }
    }
    return waiting.isEmpty() ? addedCount : waiting.getFirst().sequence;
  }

  /** Opens a call if there is something to send. */
  private void connect() {
    call = null;
    if (isIdle()) {
      return;
    }
    var next = new Call<>(connection.route(), RecordServiceGrpc.getProduceMethod(), null);
    call = next;
    next.start(
        ProduceRequest.newBuilder().setOpen(identity).build(),
        Map.of(),
        response -> ifCurrent(next, () -> receive(response)),
        error -> ended(next, error == null ? StreamBusException.endedEarly() : error));
  }

  private boolean ifCurrent(Call<?, ?> source, Runnable action) {
    synchronized (owner) {
      if (source != call) {
        return false;
      }
      action.run();
      return true;
    }
  }

  private void receive(ProduceResponse response) {
    call.requestNext();
    identity.putAllMarks(response.getMarksMap());
    if (response.getPartitionCount() != 0) {
      partitionCount = response.getPartitionCount();
    }
    if (response.getMaxAppendBytes() != 0) {
      maxAppendBytes = response.getMaxAppendBytes();
    }
    if (response.hasOpened()) {
      identity.setProducer(response.getOpened().getProducer());
      opened = true;
      firstNumberOfCall = number;
      open.forEach(append -> call.send(append.request()));
    } else if (response.hasResend()) {
      skip(response.getResend());
      open.forEach(append -> call.send(append.request()));
    } else if (response.hasAppended()) {
      retry.reset();
      lastError = null;
      Places places = response.getAppended().getPlaces();
      List<PendingRecord> records = open.remove().records();
      owner.release(records);
      settle(
          records.size(),
          i -> records.get(i).complete(new Receipt(places.getPartitions(i), places.getOffsets(i))));
    }
    sendWhile(1);
  }

  /** Notes the records that the broker refuses. They fail when their append is answered. */
  private void skip(ProduceResponse.Resend resend) {
    Append oldest = open.remove();
    var request = oldest.request().toBuilder();
    request.getAppendBuilder().addAllSkips(resend.getSkipsList());
    open.addFirst(new Append(request.build(), oldest.records(), oldest.doubtful()));
    for (var refusal : resend.getRefusalsList()) {
      PendingRecord pending = oldest.records().get(refusal.getIndex());
      var error = StreamBusException.of(Status.Code.INVALID_ARGUMENT, refusal.getProblem());
      if (request.getAppend().getNumber() >= firstNumberOfCall) {
        error = error.notStored();
      }
      pending.refusal = error;
      if (!pending.abandoned) {
        owner.report(topic, List.of(pending), error);
      }
    }
  }

  /** Sends appends for as long as there is room and at least {@code minBytes} are waiting. */
  private void sendWhile(int minBytes) {
    while (opened && waitingBytes >= minBytes && open.size() < MAX_OPEN_APPENDS) {
      boolean doubtful = isDoubtful(waiting.getFirst());
      if (!open.isEmpty() && (doubtful || open.getFirst().doubtful())) {
        return;
      }
      var append =
          ProduceRequest.Append.newBuilder().setNumber(number++).setPartitionCount(partitionCount);
      var records = new ArrayList<PendingRecord>();
      long sizeBytes = 0;
      do {
        PendingRecord pending = waiting.remove();
        records.add(pending);
        append.addRecords(pending.record);
        sizeBytes += pending.sizeBytes;
      } while (!doubtful && fits(waiting.peek(), sizeBytes));
      waitingBytes -= sizeBytes;
      var request = ProduceRequest.newBuilder().setAppend(append).build();
      open.add(new Append(request, records, doubtful));
      call.send(request);
    }
  }

  private int fullBytes() {
    return Math.min(FULL_BYTES, maxAppendBytes);
  }

  private boolean fits(@Nullable PendingRecord next, long sizeBytes) {
    return next != null && sizeBytes + next.sizeBytes <= fullBytes() && !isDoubtful(next);
  }

  /** A doubtful record travels alone, so that its refusal fails no other. */
  private boolean isDoubtful(PendingRecord pending) {
    return pending.sizeBytes > maxAppendBytes || pending.record.getPartition() >= partitionCount;
  }

  private void ended(Call<?, ?> source, StreamBusException error) {
    if (!ifCurrent(source, () -> lastError = error)) {
      return;
    }
    if (!retry.prepare(source.route, error)) {
      ifCurrent(source, () -> fail(error));
    } else if (pause(source)) {
      connection.workers.schedule(retry.nextDelayMs(), () -> ifCurrent(source, this::connect));
      retry.warn("The producer of " + topic, source.route, error);
    }
  }

  /** Returns whether the broken call has left anything to retry. */
  private boolean pause(Call<?, ?> source) {
    synchronized (owner) {
      if (source == call) {
        opened = false;
        call = isIdle() ? null : call;
      }
      return source == call;
    }
  }

  private void fail(StreamBusException error) {
    fail(error, error.notStored());
  }

  private void fail(StreamBusException ifSent, StreamBusException ifWaiting) {
    var sent = new ArrayList<>(openRecords().toList());
    open.clear();
    owner.release(sent);
    sent.removeIf(pending -> pending.abandoned);
    var unsent = new ArrayList<PendingRecord>();
    if (!opened || owner.isTransactional()) {
      unsent.addAll(waiting);
      waiting.clear();
      waitingBytes = 0;
      owner.release(unsent);
    }
    failRecords(sent, ifSent, unsent, ifWaiting);
    // A transaction keeps its producer, or later records would be stored outside it.
    if (!owner.isTransactional()) {
      identity.clearProducer().clearMarks();
    }
    opened = false;
    lastError = null;
    call.cancel();
    connect();
  }

  private void failRecords(
      List<PendingRecord> sent,
      StreamBusException ifSent,
      List<PendingRecord> unsent,
      StreamBusException ifWaiting) {
    if (!sent.isEmpty()) {
      owner.report(topic, sent, ifSent);
    }
    if (!unsent.isEmpty()) {
      owner.report(topic, unsent, ifWaiting);
    }
    settle(
        sent.size() + unsent.size(),
        i -> {
          if (i < sent.size()) {
            sent.get(i).fail(ifSent);
          } else {
            unsent.get(i - sent.size()).fail(ifWaiting);
          }
        });
  }

  /** Completes the futures of some records on a worker, and then the flushes that are due. */
  private void settle(int count, IntConsumer complete) {
    answeredNanos = System.nanoTime();
    completed = CompletableFuture.allOf(completed, connection.workers.completeAll(count, complete));
    while (!flushes.isEmpty() && flushes.getFirst().recordCount() <= settledCount()) {
      var _ = completed.thenApply(flushes.remove().done()::complete);
    }
  }

  private void expireAt(long dueNanos) {
    if (expiryNanos == null || dueNanos - expiryNanos < 0) {
      expiryNanos = dueNanos;
      long delayMs = NANOSECONDS.toMillis(dueNanos - System.nanoTime()) + 1;
      connection.workers.schedule(Math.max(MIN_EXPIRY_PAUSE_MS, delayMs), () -> expire(dueNanos));
    }
  }

  /**
   * Fails the records whose send timeout has passed. One that was sent stays in its append and is
   * still retried. Otherwise the broker could store it after a later record.
   */
  private void expire(long dueNanos) {
    synchronized (owner) {
      if (expiryNanos == null || expiryNanos != dueNanos) {
        return;
      }
      expiryNanos = null;
      long now = System.nanoTime();
      Predicate<PendingRecord> late = pending -> pending.remainingNanos(now) <= 0;
      var sent = openRecords().filter(late).toList();
      var unsent = waiting.stream().filter(late).toList();
      if (!sent.isEmpty() || !unsent.isEmpty()) {
        sent.forEach(pending -> pending.abandoned = true);
        waiting.removeIf(late);
        unsent.forEach(pending -> waitingBytes -= pending.sizeBytes);
        owner.release(unsent);
        failRecords(
            sent, timedOutAfterSending(lastError), unsent, timedOutBeforeSending(lastError));
      }
      Stream.concat(openRecords(), waiting.stream())
          .mapToLong(pending -> pending.remainingNanos(now))
          .filter(nanos -> nanos != Long.MAX_VALUE)
          .min()
          .ifPresent(nanos -> expireAt(now + nanos));
    }
  }

  private Stream<PendingRecord> openRecords() {
    return open.stream().flatMap(append -> append.records().stream());
  }

  private void tick() {
    synchronized (owner) {
      if (closed) {
        return;
      }
      long now = System.nanoTime();
      PendingRecord oldest = open.isEmpty() ? waiting.peek() : open.getFirst().records().get(0);
      if (oldest != null) {
        if (now - oldest.createdNanos > MILLISECONDS.toNanos(connection.timeouts.deliveryMs())) {
          fail(timedOutAfterSending(lastError), timedOutBeforeSending(lastError));
        }
      } else if (now - answeredNanos > IDLE_NANOS
          && completed.isDone()
          && !owner.isTransactional()) {
        close();
        owner.forget(topic);
      }
      connection.workers.schedule(TICK_MS, this::tick);
    }
  }
}
