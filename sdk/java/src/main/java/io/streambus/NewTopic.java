package io.streambus;

import io.streambus.v1.CreateTopicRequest;

/** The immutable settings of a topic to create. */
public final class NewTopic {
  final CreateTopicRequest wire;

  private NewTopic(CreateTopicRequest.Builder wire) {
    this.wire = wire.build();
  }

  /** Returns a topic with one partition and the cluster's defaults. */
  public static NewTopic of(String name) {
    return new NewTopic(CreateTopicRequest.newBuilder().setName(name));
  }

  /** Returns a copy with this many partitions. */
  public NewTopic withPartitions(int partitions) {
    return new NewTopic(wire.toBuilder().setPartitions(Check.atLeast("partitions", partitions, 1)));
  }

  /** Returns a copy with this many replicas of each partition. */
  public NewTopic withReplicationFactor(int factor) {
    return new NewTopic(
        wire.toBuilder().setReplicationFactor(Check.atLeast("replicationFactor", factor, 1)));
  }

  /** Returns a copy with one more setting, such as {@code retention.ms}. */
  public NewTopic withConfig(String name, String value) {
    return new NewTopic(wire.toBuilder().putConfigs(name, value));
  }
}
