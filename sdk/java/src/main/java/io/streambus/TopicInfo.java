package io.streambus;

import io.streambus.v1.DescribeTopicResponse;
import java.util.List;
import java.util.Map;

/**
 * The state of a topic.
 *
 * @param id changes when the topic is deleted and recreated
 * @param configs its settings
 * @param partitions its partitions, in order
 */
public record TopicInfo(String id, Map<String, String> configs, List<Partition> partitions) {
  /**
   * The extent of a partition.
   *
   * @param startOffset the offset of its oldest record
   * @param endOffset the offset after its newest record
   * @param sizeBytes the size of its log
   */
  public record Partition(long startOffset, long endOffset, long sizeBytes) {}

  static TopicInfo of(DescribeTopicResponse topic) {
    return new TopicInfo(
        topic.getTopicId(),
        Map.copyOf(topic.getConfigsMap()),
        topic.getPartitionsList().stream()
            .map(p -> new Partition(p.getStartOffset(), p.getEndOffset(), p.getSizeBytes()))
            .toList());
  }
}
