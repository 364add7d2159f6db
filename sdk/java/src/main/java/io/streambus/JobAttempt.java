package io.streambus;

import static java.lang.System.Logger.Level.WARNING;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.streambus.v1.Settlement;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/** Runs one attempt at a job within its time limit, and describes its outcome. */
final class JobAttempt {
  private static final int MAX_REASON_LENGTH = 1000;

  private JobAttempt() {}

  /** The result never fails. */
  static CompletableFuture<Settlement> start(
      Workers threads, io.streambus.v1.Job job, int timeoutMs, Task handler) {
    var outcome = new CompletableFuture<@Nullable Throwable>();
    var timeout =
        new TimeoutException("the job took longer than its timeout of " + timeoutMs + " ms");
    var task =
        new FutureTask<Boolean>(() -> {
          try {
            handler.run();
            return outcome.complete(null);
          } catch (Throwable e) {
            return outcome.complete(Futures.unwrap(e));
          }
        });
    threads.execute(task);
    return outcome
        .completeOnTimeout(timeout, timeoutMs, MILLISECONDS)
        .thenApplyAsync(
            error -> {
              task.cancel(timeout.equals(error));
              return settlement(job, error);
            },
            threads);
  }

  private static Settlement settlement(io.streambus.v1.Job job, @Nullable Throwable error) {
    var settlement = Settlement.newBuilder().setReceipt(job.getReceipt());
    if (error == null) {
      return settlement.setOutcome(Settlement.Outcome.OUTCOME_DONE).build();
    }
    String reason;
    try {
      reason = error.toString();
      String what = "Attempt " + job.getAttempt() + " of job " + job.getId() + " failed";
      Connection.LOG.log(WARNING, what, error);
    } catch (RuntimeException e) {
      reason = error.getClass().getName();
    }
    if (error instanceof RetryAfterException later) {
      settlement.setDelayMs((int) later.delay().toMillis());
    }
    return settlement
        .setReason(reason.substring(0, Math.min(reason.length(), MAX_REASON_LENGTH)))
        .setOutcome(
            error instanceof PermanentFailureException
                ? Settlement.Outcome.OUTCOME_REJECT
                : Settlement.Outcome.OUTCOME_RETRY)
        .build();
  }
}
