package io.streambus;

/** Turns the records of a consumer into other records, exactly once. */
@FunctionalInterface
public interface TransformHandler {
  /**
   * Processes a record. It may run several times for one record, but only one run's writes to the
   * transaction are committed. Exceptions count as in a {@link RecordHandler}.
   */
  void handle(ReceivedRecord record, Transaction transaction) throws Exception;
}
