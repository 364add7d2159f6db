package io.streambus;

/** Does the jobs of a work queue. Each call has a thread of its own. */
@FunctionalInterface
public interface JobHandler {
  /**
   * Does a job. An exception leads to another attempt, unless it is a {@link
   * PermanentFailureException}. A {@link RetryAfterException} says when. At the timeout, and at the
   * limit of {@link StreamBus#close(java.time.Duration)}, the thread is interrupted.
   */
  void handle(Job job) throws Exception;
}
