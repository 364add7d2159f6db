package io.streambus;

import io.streambus.v1.ConsumeRequest;
import io.streambus.v1.ConsumeRequest.Ack;
import io.streambus.v1.ConsumeRequest.Enlist;
import io.streambus.v1.ConsumeRequest.Nack;
import io.streambus.v1.ConsumeRequest.Release;
import io.streambus.v1.ConsumeResponse;
import io.streambus.v1.Delivery;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;

/** The right to read one partition over one call. The member's monitor guards it. */
final class Lease {
  record Partition(String topicId, int index) {}

  private static final int FULL_DELIVERY_RECORDS = 1000;

  final ConsumeResponse.Lease grant;
  final Partition partition;
  final Deque<Delivery> deliveries = new ArrayDeque<>();

  /** How many records of the first delivery are finished. */
  int finishedCount;

  /** The most records that a turn hands out. Failed transactions lower it. */
  int maxRecords = Integer.MAX_VALUE;

  boolean revoked;

  private final Call<ConsumeRequest, ?> call;
  private final Map<Partition, Long> finished;
  private long nextOffset;
  private boolean ackDue;

  Lease(ConsumeResponse.Lease grant, Call<ConsumeRequest, ?> call, Map<Partition, Long> finished) {
    this.grant = grant;
    this.call = call;
    this.finished = finished;
    partition = new Partition(grant.getTopicId(), grant.getPartition());
    nextOffset = grant.getOffset();
  }

  /** Joins waiting deliveries, so that they can share a transaction. */
  Delivery nextDelivery() {
    if (finishedCount == 0 && deliveries.size() > 1) {
      Delivery.Builder joined = deliveries.remove().toBuilder();
      while (!deliveries.isEmpty() && joined.getRecordsCount() < FULL_DELIVERY_RECORDS) {
        joined.mergeFrom(deliveries.remove());
      }
      deliveries.addFirst(joined.build());
    }
    return deliveries.getFirst();
  }

  void advance(long offset) {
    nextOffset = offset;
    ackDue = true;
    finished.put(partition, offset);
  }

  void ack() {
    if (ackDue) {
      ackDue = false;
      var ack = Ack.newBuilder().setLease(grant.getId()).setNextOffset(nextOffset);
      call.send(ConsumeRequest.newBuilder().setAck(ack).build());
    }
  }

  void nack(long offset, Throwable error) {
    String reason = error.toString();
    if (reason.length() > 1000) {
      reason = reason.substring(0, Character.isHighSurrogate(reason.charAt(999)) ? 999 : 1000);
    }
    var nack =
        Nack.newBuilder()
            .setLease(grant.getId())
            .setOffset(offset)
            .setReason(reason)
            .setPermanent(error instanceof PermanentFailureException);
    call.send(ConsumeRequest.newBuilder().setNack(nack).build());
  }

  void release() {
    finished.remove(partition);
    var release = Release.newBuilder().setLease(grant.getId()).setNextOffset(nextOffset);
    call.send(ConsumeRequest.newBuilder().setRelease(release).build());
  }

  void enlist(String producer, long offset) {
    var enlist =
        Enlist.newBuilder().setProducer(producer).setLease(grant.getId()).setNextOffset(offset);
    call.send(ConsumeRequest.newBuilder().setEnlist(enlist).build());
  }
}
