package io.streambus;

import io.streambus.v1.Record;

/** A record with its place. A dead letter that was sent back shows its original place. */
public sealed class ReceivedRecord extends StoredRecord permits Job {
  private final String topic;
  private final int partition;
  private final int attempt;

  ReceivedRecord(Record wire, String topic, int partition, int attempt) {
    super(wire);
    this.topic = wire.hasOrigin() ? wire.getOrigin().getTopic() : topic;
    this.partition = wire.hasOrigin() ? wire.getOrigin().getPartition() : partition;
    this.attempt = attempt;
  }

  /** Returns the name of the topic. */
  public String topic() {
    return topic;
  }

  /** Returns the partition. */
  public int partition() {
    return partition;
  }

  /** Returns which attempt to handle the record this is, from 1. */
  public int attempt() {
    return attempt;
  }

  @Override
  public String toString() {
    return topic + ", partition " + partition + ", offset " + offset();
  }
}
