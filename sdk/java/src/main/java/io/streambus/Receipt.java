package io.streambus;

/**
 * Where a record is stored.
 *
 * @param partition the partition of the topic
 * @param offset the record's offset in that partition
 */
public record Receipt(int partition, long offset) {}
