package io.streambus;

/**
 * Thrown by a handler when another attempt is useless. The record becomes a dead letter at once, or
 * stops its partition if the consumer has no topic for dead letters.
 */
public class PermanentFailureException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /** Creates an exception with the reason that the dead letter will carry. */
  public PermanentFailureException(String reason) {
    super(reason);
  }

  /** Creates an exception with a reason and its cause. */
  public PermanentFailureException(String reason, Throwable cause) {
    super(reason, cause);
  }
}
