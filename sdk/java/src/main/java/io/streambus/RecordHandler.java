package io.streambus;

/** Processes the records of a consumer, one at a time for each partition. */
@FunctionalInterface
public interface RecordHandler {
  /**
   * Processes a record. Returning finishes it. An exception leads to another attempt, unless it is
   * a {@link PermanentFailureException}.
   */
  void handle(ReceivedRecord record) throws Exception;
}
