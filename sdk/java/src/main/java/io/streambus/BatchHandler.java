package io.streambus;

import java.util.List;

/** Processes the records of a consumer in batches, one at a time for each partition. */
@FunctionalInterface
public interface BatchHandler {
  /**
   * Processes one or more records of one partition. Returning finishes all of them. After an
   * exception they come again in smaller batches, and only a single record uses up an attempt.
   */
  void handle(List<ReceivedRecord> records) throws Exception;
}
