package io.streambus;

import io.streambus.v1.ConsumeRequest;
import io.streambus.v1.ConsumeRequest.Ack;
import io.streambus.v1.ConsumeRequest.Enlist;
import io.streambus.v1.ConsumeRequest.Nack;
import io.streambus.v1.ConsumeRequest.Release;
import io.streambus.v1.ConsumeResponse;
import io.streambus.v1.Delivery;
import io.streambus.v1.Record;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;

/** The right to read one partition over one call. The member's monitor guards it. */
final class Lease {
  record Partition(String topicId, int index) {}

  final ConsumeResponse.Lease grant;
  final Partition partition;
  final Deque<Delivery> deliveries = new ArrayDeque<>();

  /** How many records of the first delivery are finished. */
  int finishedCount;

  /** The most records that a turn hands out. Failed batches and transactions lower it. */
  int maxRecords = Integer.MAX_VALUE;

  /** Set once no more records may start. */
  boolean revoked;

  /** Set if the partition goes to another member after the Release. */
  boolean handsOver;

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

  /** Joins waiting deliveries, so that they can share a batch or a transaction. */
  Delivery nextDelivery(int wantedCount) {
    List<Record> records = deliveries.getFirst().getRecordsList();
    if (deliveries.size() > 1 && records.size() - finishedCount < wantedCount) {
      Delivery.Builder joined = deliveries.remove().toBuilder().clearRecords();
      joined.addAllRecords(records.subList(finishedCount, records.size()));
      finishedCount = 0;
      while (!deliveries.isEmpty() && joined.getRecordsCount() < wantedCount) {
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
    var nack =
        Nack.newBuilder()
            .setLease(grant.getId())
            .setOffset(offset)
            .setReason(Reasons.of(error))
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
