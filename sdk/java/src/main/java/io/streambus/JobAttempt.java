package io.streambus;

import static java.lang.System.Logger.Level.WARNING;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.streambus.v1.Settlement;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/** Runs one attempt at a job within its time limit, and describes its outcome. */
final class JobAttempt {
  /** Stands for a job that goes back. Nothing throws it. */
  private final Throwable abandoned = new CancellationException();

  private final io.streambus.v1.Job job;
  private final CompletableFuture<@Nullable Throwable> outcome = new CompletableFuture<>();
  private volatile @Nullable Thread thread;

  JobAttempt(io.streambus.v1.Job job) {
    this.job = job;
  }

  /** The result never fails. */
  CompletableFuture<Settlement> start(Workers threads, int timeoutMs, Task handler) {
    var timeout =
        new TimeoutException("the job took longer than its timeout of " + timeoutMs + " ms");
    var task =
        new FutureTask<Boolean>(() -> {
          thread = Thread.currentThread();
          if (outcome.completeOnTimeout(timeout, timeoutMs, MILLISECONDS).isDone()) {
            return false;
          }
          try {
            handler.run();
            return outcome.complete(null);
          } catch (Throwable e) {
            return outcome.complete(Futures.unwrap(e));
          }
        });
    threads.execute(task);
    return outcome.thenApplyAsync(
        error -> {
          task.cancel(timeout.equals(error) || abandoned.equals(error));
          return settlement(error);
        },
        threads);
  }

  /** Interrupts the handler and gives the job back, unless it has ended. */
  void abandon() {
    outcome.complete(abandoned);
  }

  void failIfExiting() {
    Thread handler = thread;
    if (handler != null && Exits.isExiting(handler)) {
      outcome.complete(new IllegalStateException("the handler called System.exit"));
    }
  }

  static Settlement giveBack(io.streambus.v1.Job job) {
    return Settlement.newBuilder()
        .setReceipt(job.getReceipt())
        .setOutcome(Settlement.Outcome.OUTCOME_GIVE_BACK)
        .build();
  }

  private Settlement settlement(@Nullable Throwable error) {
    var settlement = Settlement.newBuilder().setReceipt(job.getReceipt());
    if (error == null) {
      return settlement.setOutcome(Settlement.Outcome.OUTCOME_DONE).build();
    }
    if (abandoned.equals(error)) {
      Connection.LOG.log(
          WARNING, "The time to close has run out, so job " + job.getId() + " goes back");
      return giveBack(job);
    }
    Reasons.log("Attempt " + job.getAttempt() + " of job " + job.getId() + " failed", error);
    if (error instanceof RetryAfterException later) {
      settlement.setDelayMs((int) later.delay().toMillis());
    }
    return settlement
        .setReason(Reasons.of(error))
        .setOutcome(
            error instanceof PermanentFailureException
                ? Settlement.Outcome.OUTCOME_REJECT
                : Settlement.Outcome.OUTCOME_RETRY)
        .build();
  }
}
