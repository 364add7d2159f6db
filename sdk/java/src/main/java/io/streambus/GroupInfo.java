package io.streambus;

import io.streambus.v1.DescribeGroupResponse;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * The state of a consumer group.
 *
 * @param state the broker's name for it
 * @param memberIds the current members
 * @param partitions the progress in each partition
 */
public record GroupInfo(String state, List<String> memberIds, List<Partition> partitions) {
  /**
   * The progress of a group in one partition.
   *
   * @param topic the name of the topic
   * @param partition the partition of that topic
   * @param memberId the member that reads it, if any
   * @param committedOffset the next offset to read, if one is committed
   * @param lagRecords how many records are unfinished
   * @param lag how far the group is behind in time
   * @param stopReason why the partition has stopped, if it has
   * @param upperBound whether {@code lagRecords} is only an upper bound
   */
  public record Partition(
      String topic,
      int partition,
      Optional<String> memberId,
      OptionalLong committedOffset,
      long lagRecords,
      Duration lag,
      Optional<String> stopReason,
      boolean upperBound) {}

  static GroupInfo of(DescribeGroupResponse group) {
    return new GroupInfo(
        group.getState(),
        List.copyOf(group.getMemberIdsList()),
        group.getPartitionsList().stream().map(GroupInfo::partition).toList());
  }

  private static Partition partition(DescribeGroupResponse.Lag lag) {
    return new Partition(
        lag.getTopic(),
        lag.getPartition(),
        Optional.of(lag.getMemberId()).filter(id -> !id.isEmpty()),
        lag.hasCommittedOffset() ? OptionalLong.of(lag.getCommittedOffset()) : OptionalLong.empty(),
        lag.getLagRecords(),
        Duration.ofMillis(lag.getLagMs()),
        Optional.of(lag.getStopReason()).filter(reason -> !reason.isEmpty()),
        lag.getUpperBound());
  }
}
