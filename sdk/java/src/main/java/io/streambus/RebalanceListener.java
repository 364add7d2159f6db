package io.streambus;

/**
 * Follows the partitions of a group member. For each partition, {@link #onAssigned} alternates with
 * one of the other two. A retry, or a reconnect that keeps the partition, calls nothing.
 *
 * <p>The methods run one at a time, never beside their partition's handler, and count towards the
 * consumer's concurrency. An exception ends the consumer.
 */
public interface RebalanceListener {
  /** Runs before the partition's first record. */
  default void onAssigned(TopicPartition partition) throws Exception {}

  /** Runs after the partition's last record and before another member gets it, also at a stop. */
  default void onRevoked(TopicPartition partition) throws Exception {}

  /** Runs if another member may have the partition already. By default it calls onRevoked. */
  default void onLost(TopicPartition partition) throws Exception {
    onRevoked(partition);
  }
}
