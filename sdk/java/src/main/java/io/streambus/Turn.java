package io.streambus;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.NANOSECONDS;

import io.streambus.v1.Delivery;
import io.streambus.v1.Record;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Hands one worker the records of one delivery for up to 100 ms. Then other partitions follow. */
final class Turn {
  private static final long MAX_NANOS = MILLISECONDS.toNanos(100);

  final Lease lease;

  /** The broker's answer to {@link #enlist}. It fails when the call breaks. */
  final CompletableFuture<Void> enlisted = new CompletableFuture<>();

  private final Member member;
  private final Delivery delivery;
  private final long startNanos = System.nanoTime();
  private long busyNanos = startNanos;
  private final int firstIndex;
  private int nextIndex;

  Turn(Member member, Lease lease, int wantedCount) {
    this.member = member;
    this.lease = lease;
    delivery = lease.nextDelivery(wantedCount);
    firstIndex = lease.finishedCount;
    nextIndex = firstIndex;
  }

  /** Returns the next record, or null if the turn is over. */
  @Nullable ReceivedRecord next() {
    synchronized (member) {
      long now = System.nanoTime();
      boolean late = nextIndex > firstIndex && now - startNanos >= MAX_NANOS;
      if (late || availableCount() == 0) {
        return null;
      }
      busyNanos = now;
      return received(nextIndex++);
    }
  }

  /** Returns the waiting records, which may be none. */
  List<ReceivedRecord> nextBatch(int maxCount) {
    synchronized (member) {
      int fromIndex = nextIndex;
      nextIndex += Math.min(maxCount, availableCount());
      return IntStream.range(fromIndex, nextIndex).mapToObj(this::received).toList();
    }
  }

  private int availableCount() {
    return lease.revoked || !member.isActive(lease)
        ? 0
        : Math.min(delivery.getRecordsCount() - nextIndex, lease.maxRecords - unfinishedCount());
  }

  int unfinishedCount() {
    return nextIndex - lease.finishedCount;
  }

  int busyMs() {
    return (int) Math.min(Integer.MAX_VALUE, NANOSECONDS.toMillis(System.nanoTime() - busyNanos));
  }

  /** Finishes the records that were handed out. */
  void finish() {
    synchronized (member) {
      if (unfinishedCount() > 0) {
        lease.finishedCount = nextIndex;
        lease.maxRecords = (int) Math.min(Integer.MAX_VALUE, 2L * lease.maxRecords);
        lease.advance(nextOffset());
      }
    }
  }

  /** Reports a single unfinished record as failed. Of several, the next turn tries half. */
  void fail(Throwable error) {
    synchronized (member) {
      if (unfinishedCount() != 1) {
        lease.maxRecords = Math.max(1, unfinishedCount() / 2);
        return;
      }
      if (member.isActive(lease)) {
        lease.nack(delivery.getRecords(nextIndex - 1).getOffset(), Futures.unwrap(error));
        member.drop(lease);
      }
    }
    ReceivedRecord record = received(nextIndex - 1);
    Reasons.log("Attempt " + record.attempt() + " failed for " + record, error);
  }

  CompletableFuture<Void> enlist(String producer) {
    lease.enlist(producer, nextOffset());
    return enlisted;
  }

  /** Removes the delivery if all of it is finished, which an empty one always is. */
  void end() {
    if (lease.finishedCount == delivery.getRecordsCount()) {
      lease.deliveries.remove();
      lease.finishedCount = 0;
      lease.advance(delivery.getNextOffset());
    }
  }

  private long nextOffset() {
    return nextIndex == delivery.getRecordsCount()
        ? delivery.getNextOffset()
        : delivery.getRecords(nextIndex - 1).getOffset() + 1;
  }

  private ReceivedRecord received(int index) {
    Record record = delivery.getRecords(index);
    int attempt = record.getOffset() == lease.grant.getOffset() ? lease.grant.getAttempt() : 1;
    return new ReceivedRecord(record, lease.grant.getTopic(), lease.partition.index(), attempt);
  }
}
