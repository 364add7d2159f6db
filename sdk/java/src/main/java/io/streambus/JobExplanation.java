package io.streambus;

import io.streambus.v1.ExplainJobResponse;
import java.time.Instant;
import java.util.Optional;

/**
 * Why a job is where it is.
 *
 * @param reason for programs, such as {@code delayed}, {@code backoff} or {@code finished}
 * @param text for people, such as "due in 3 days"
 * @param attempts how often a worker has had it
 * @param time when it may run, or when it began to
 * @param lastError why its last attempt failed, or empty
 */
public record JobExplanation(
    String reason, String text, int attempts, Optional<Instant> time, String lastError) {
  static JobExplanation of(ExplainJobResponse wire) {
    return new JobExplanation(
        wire.getReason(),
        wire.getText(),
        wire.getAttempts(),
        wire.hasAtMs() ? Optional.of(Instant.ofEpochMilli(wire.getAtMs())) : Optional.empty(),
        wire.getError());
  }
}
