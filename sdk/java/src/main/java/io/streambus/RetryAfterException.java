package io.streambus;

import java.time.Duration;

/** Thrown by a {@link JobHandler} to replace the backoff before the job's next attempt. */
public class RetryAfterException extends RuntimeException {
  private static final long serialVersionUID = 1;
  private static final Duration MAX_DELAY = Duration.ofDays(1);

  private final Duration delay;

  /** Creates an exception with its reason. A delay of more than a day counts as a day. */
  public RetryAfterException(String reason, Duration delay) {
    super(reason);
    Duration bounded = delay.compareTo(MAX_DELAY) > 0 ? MAX_DELAY : delay;
    this.delay = bounded.isNegative() ? Duration.ZERO : bounded;
  }

  /** Returns how long the job waits. */
  public final Duration delay() {
    return delay;
  }
}
