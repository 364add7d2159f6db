package io.streambus;

import static io.streambus.LockProof.LOCK_MS;
import static java.lang.System.Logger.Level.ERROR;
import static java.lang.System.Logger.Level.WARNING;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.grpc.MethodDescriptor;
import io.streambus.v1.OpenQueueRequest;
import io.streambus.v1.QueueServiceGrpc;
import io.streambus.v1.RenewJobsRequest;
import io.streambus.v1.SettleJobsRequest;
import io.streambus.v1.SettleJobsResponse;
import io.streambus.v1.Settlement;
import io.streambus.v1.TakeJobsRequest;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** A running worker of a queue. It reconnects by itself, and keeps the JVM alive. */
public final class QueueWorker implements AutoCloseable {
  private static final int REOPEN_PAUSE_MS = 200;
  private static final int RENEWAL_MS = 2000;
  private static final int TAKE_WAIT_MS = 10_000;

  /** The broker ends an attempt only if the worker fails to. */
  private static final int GRACE_MS = 5000;

  private static final int JOBS_PER_REQUEST = 1000;
  private static final ThreadLocal<QueueWorker> HANDLING = new ThreadLocal<>();

  private final Connection connection;
  private final OpenQueueRequest opening;
  private final int concurrency;
  private final int timeoutMs;
  private final JobHandler handler;
  private final String id = "java-" + UUID.randomUUID();
  private final String label;
  private final LockProof proof = new LockProof();
  private final CompletableFuture<Void> done = new CompletableFuture<>();

  // The lock guards the fields after it.
  private final Object lock = new Object();
  private final Queue<Settlement> finished = new ArrayDeque<>();

  /** Jobs that are taken and not settled. Each keeps its place in the concurrency. */
  private int held;

  /** A take is being repeated, so the worker may have locks beyond {@link #held}. */
  private boolean repeating;

  private final Set<JobAttempt> running = new HashSet<>();
  private boolean stopping;
  private boolean drained;
  private boolean abandoned;
  private @Nullable Throwable failure;

  QueueWorker(
      Connection connection,
      OpenQueueRequest opening,
      int concurrency,
      int timeoutMs,
      JobHandler handler) {
    this.connection = connection;
    this.opening = opening;
    this.concurrency = concurrency;
    this.timeoutMs = timeoutMs;
    this.handler = handler;
    label = "The worker of queue " + opening.getQueue();
  }

  void start() {
    connection.checkOpen();
    connection.queueWorkers.add(this);
    var thread = new Thread(this::run, "streambus-queue-" + opening.getQueue());
    thread.setDaemon(false);
    thread.start();
  }

  /** Returns a future that completes when the worker has stopped, or fails with its error. */
  public CompletableFuture<Void> completion() {
    return done.whenCompleteAsync((result, error) -> {}, connection.workers);
  }

  /**
   * Blocks until the worker has stopped.
   *
   * @throws StreamBusException if an error has ended it
   */
  public void await() {
    if (isInHandler()) {
      throw new IllegalStateException("A handler can't await its own worker; call close() instead");
    }
    Futures.await(done);
  }

  /**
   * Lets running handlers return, reports their outcomes, and leaves the queue. It waits for that,
   * unless one of the handlers calls it.
   */
  @Override
  public void close() {
    stop();
    if (!isInHandler()) {
      Exits.await(done, () -> attempts().forEach(JobAttempt::failIfExiting));
    }
  }

  void stop() {
    change(() -> stopping = true);
  }

  /** Gives the running jobs back. Call {@link #stop} first. */
  void abandon() {
    attempts().forEach(JobAttempt::abandon);
  }

  private List<JobAttempt> attempts() {
    synchronized (lock) {
      return List.copyOf(running);
    }
  }

  boolean isInHandler() {
    return equals(HANDLING.get());
  }

  private void run() {
    orStop(this::work);
    connection.queueWorkers.remove(this);
    Throwable error;
    synchronized (lock) {
      error = failure;
    }
    if (error == null) {
      done.complete(null);
    } else {
      done.completeExceptionally(error);
      Connection.LOG.log(ERROR, label + " has stopped: " + error);
    }
  }

  private boolean open() throws InterruptedException {
    var opened = persist(QueueServiceGrpc.getOpenQueueMethod(), opening, () -> stopping);
    if (opened != null && opened.hasWarning()) {
      var warning = opened.getWarning();
      Connection.LOG.log(WARNING, warning.getMessage() + ". " + warning.getRemedy());
    }
    return opened != null;
  }

  private void work() throws InterruptedException {
    if (!open()) {
      return;
    }
    connection.workers.schedule(RENEWAL_MS, this::renew);
    var settled = CompletableFuture.runAsync(() -> orStop(this::settle), connection.workers);
    orStop(this::takeAll);
    waitUntil(running::isEmpty);
    change(() -> drained = true);
    // After this time the locks have run out anyway.
    settled.copy().completeOnTimeout(null, LOCK_MS, MILLISECONDS).join();
    change(() -> abandoned = true);
    settled.join();
  }

  private void takeAll() throws InterruptedException {
    var request =
        TakeJobsRequest.newBuilder()
            .setQueue(opening.getQueue())
            .setTopic(opening.getTopic())
            .setWorker(id)
            .setWaitMs(TAKE_WAIT_MS)
            .setLockMs(LOCK_MS);
    for (int number = 1; !holds(() -> stopping); number = number == -1 ? 1 : number + 1) {
      synchronized (lock) {
        waitUntil(() -> stopping || held < concurrency);
        request.setNumber(number).setMaxJobs(Math.min(concurrency - held, JOBS_PER_REQUEST));
      }
      take(request.build()).forEach(this::begin);
      change(() -> repeating = false);
    }
  }

  /**
   * Repeats the request if its answer may be old, as after a freeze. The broker then returns only
   * the jobs that the worker still has. Renewals during the repeat let even a slow answer pass.
   */
  private List<io.streambus.v1.Job> take(TakeJobsRequest request) throws InterruptedException {
    try {
      while (true) {
        proof.beginTake();
        var taken = persist(QueueServiceGrpc.getTakeJobsMethod(), request, () -> stopping);
        if (taken == null || taken.getJobsCount() == 0) {
          return List.of();
        }
        if (proof.isFresh()) {
          return taken.getJobsList();
        }
        change(() -> repeating = true);
      }
    } catch (StreamBusException e) {
      if (!e.isMissingQueue()) {
        throw e;
      }
      Thread.sleep(REOPEN_PAUSE_MS);
      open();
      return List.of();
    }
  }

  private void begin(io.streambus.v1.Job wire) {
    var job = new Job(wire, opening.getTopic());
    Task task =
        () -> {
          HANDLING.set(this);
          try {
            connection.tracing.process(opening.getQueue(), job, record -> handler.handle(job));
          } finally {
            HANDLING.remove();
          }
        };
    synchronized (lock) {
      // Starting thousands of threads takes time, so each job needs its own look.
      if (stopping || !proof.isFresh()) {
        change(() -> finished.add(JobAttempt.giveBack(wire)));
      } else {
        var attempt = new JobAttempt(wire);
        var outcome = attempt.start(connection.workers, timeoutMs, task);
        running.add(attempt);
        var _ = outcome.thenAccept(settlement -> finish(attempt, settlement));
      }
      held++;
    }
  }

  private void finish(JobAttempt attempt, Settlement settlement) {
    synchronized (lock) {
      finished.add(settlement);
      change(() -> running.remove(attempt));
    }
  }

  /** Reports outcomes, one request at a time. With the last ones, it leaves the queue. */
  private void settle() throws InterruptedException {
    var request =
        SettleJobsRequest.newBuilder()
            .setQueue(opening.getQueue())
            .setTopic(opening.getTopic())
            .setWorker(id);
    while (!request.getLeave()) {
      request.clearSettlements();
      synchronized (lock) {
        waitUntil(() -> drained || !finished.isEmpty());
        while (!finished.isEmpty() && request.getSettlementsCount() < JOBS_PER_REQUEST) {
          request.addSettlements(finished.remove());
        }
        request.setLeave(drained && finished.isEmpty());
      }
      int count = request.getSettlementsCount();
      var answer = report(request.build());
      if (answer == null ? count > 0 : answer.getStaleCount() > 0) {
        Connection.LOG.log(
            WARNING, label + " has finished jobs that are not confirmed, so they may run again");
      }
      change(() -> held -= count);
    }
  }

  /** The jobs of a deleted queue are gone, and the next take opens it again. */
  private @Nullable SettleJobsResponse report(SettleJobsRequest request)
      throws InterruptedException {
    try {
      return persist(QueueServiceGrpc.getSettleJobsMethod(), request, () -> abandoned);
    } catch (StreamBusException e) {
      if (!e.isMissingQueue()) {
        throw e;
      }
      return null;
    }
  }

  /** It ignores failures: a lasting one also fails the next take or settlement. */
  private void renew() {
    boolean needed;
    synchronized (lock) {
      if (abandoned || done.isDone()) {
        return;
      }
      needed = held > 0 || repeating;
    }
    var request =
        RenewJobsRequest.newBuilder()
            .setQueue(opening.getQueue())
            .setWorker(id)
            .setTimeoutMs(timeoutMs + GRACE_MS);
    long sentMs = System.currentTimeMillis();
    CompletableFuture<?> renewed =
        needed
            ? new UnaryCall<>(connection, QueueServiceGrpc.getRenewJobsMethod(), request.build())
                .start()
                .thenRun(() -> proof.renewed(sentMs))
            : CompletableFuture.completedFuture(null);
    var _ =
        renewed.whenComplete(
            (answer, error) -> connection.workers.schedule(RENEWAL_MS, this::renew));
  }

  /** Repeats a call through outages. It returns null once {@code ended} holds under the lock. */
  private <Q, R> @Nullable R persist(
      MethodDescriptor<Q, R> method, Q request, BooleanSupplier ended) throws InterruptedException {
    while (!holds(ended)) {
      var call = new UnaryCall<>(connection, method, request);
      CompletableFuture<R> result = call.start();
      var _ = result.whenComplete((answer, error) -> change(() -> {}));
      waitUntil(() -> result.isDone() || ended.getAsBoolean());
      if (call.cancel()) {
        break;
      }
      try {
        return Futures.await(result);
      } catch (StreamBusException e) {
        if (!e.isOutage() || connection.isClosed()) {
          throw e;
        }
      }
    }
    return null;
  }

  private void orStop(Task task) {
    try {
      task.run();
    } catch (Throwable e) {
      change(() -> failure = failure == null ? e : failure);
      stop();
    }
  }

  private boolean holds(BooleanSupplier condition) {
    synchronized (lock) {
      return condition.getAsBoolean();
    }
  }

  private void change(Runnable change) {
    synchronized (lock) {
      change.run();
      lock.notifyAll();
    }
  }

  private void waitUntil(BooleanSupplier condition) throws InterruptedException {
    synchronized (lock) {
      while (!condition.getAsBoolean()) {
        lock.wait();
      }
    }
  }
}
