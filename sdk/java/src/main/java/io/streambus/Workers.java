package io.streambus;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntConsumer;

/** The threads of a client. The pool has no limit, so a program that blocks one stalls no other. */
final class Workers implements Executor {
  private static final long STALL_MS = 20;

  private final ScheduledThreadPoolExecutor timer = new ScheduledThreadPoolExecutor(1, Worker::new);
  // Tasks that arrive after close() still run, because they may have futures to complete.
  private final ThreadPoolExecutor pool =
      new ThreadPoolExecutor(
          0,
          Integer.MAX_VALUE,
          30,
          SECONDS,
          new SynchronousQueue<>(),
          Worker::new,
          (task, closed) -> new Worker(task).start());

  private static final class Worker extends Thread {
    Worker(Runnable task) {
      super(task, "streambus-worker");
      setDaemon(true);
    }
  }

  Workers() {
    timer.setKeepAliveTime(2, SECONDS);
    timer.allowCoreThreadTimeOut(true);
  }

  @Override
  public void execute(Runnable task) {
    pool.execute(task);
  }

  void schedule(long delayMs, Runnable task) {
    var _ = timer.schedule(() -> execute(task), delayMs, MILLISECONDS);
  }

  /**
   * Completes many futures on one thread. If a callback blocks it, perhaps to wait for a later
   * future, another thread goes on. So {@code complete} may get an index twice.
   */
  CompletableFuture<Void> completeAll(int count, IntConsumer complete) {
    var done = new CompletableFuture<Void>();
    var next = new AtomicInteger();
    Runnable drain =
        () -> {
          for (int i = next.get(); i < count; i = next.get()) {
            complete.accept(i);
            next.compareAndSet(i, i + 1);
          }
          done.complete(null);
        };
    execute(drain);
    watch(drain, next, count);
    return done;
  }

  private void watch(Runnable drain, AtomicInteger next, int count) {
    int seen = next.get();
    if (seen == count) {
      return;
    }
    Runnable look =
        () -> {
          if (next.get() == seen) {
            execute(drain);
          }
          watch(drain, next, count);
        };
    var _ = timer.schedule(look, STALL_MS, MILLISECONDS);
  }

  /** Gives running callbacks five seconds, unless the caller is one of them. */
  void close() {
    pool.shutdown();
    try {
      pool.awaitTermination(Thread.currentThread() instanceof Worker ? 0 : 5, SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
