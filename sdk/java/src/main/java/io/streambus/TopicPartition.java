package io.streambus;

/**
 * A partition of a topic.
 *
 * @param topic the name of the topic
 * @param partition the number of the partition, from 0
 */
public record TopicPartition(String topic, int partition) {}
