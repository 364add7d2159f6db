package io.streambus;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.util.Arrays;
import java.util.concurrent.CompletableFuture;

/**
 * Finds handlers in System.exit. They wait for the shutdown hooks, so no hook may wait for them.
 */
final class Exits {
  private static final long LOOK_MS = 100;

  private Exits() {}

  /** Waits for {@code done}. While the JVM shuts down, it calls {@code look} now and then. */
  static void await(CompletableFuture<?> done, Runnable look) {
    var ended = done.handle((result, error) -> true);
    while (!ended.copy().completeOnTimeout(false, LOOK_MS, MILLISECONDS).join()) {
      if (isShuttingDown()) {
        look.run();
      }
    }
  }

  static boolean isExiting(Thread thread) {
    return Arrays.stream(thread.getStackTrace())
        .anyMatch(frame ->
            frame.getClassName().equals("java.lang.Runtime")
                && frame.getMethodName().equals("exit"));
  }

  private static boolean isShuttingDown() {
    try {
      Runtime.getRuntime().removeShutdownHook(new Thread(() -> {}));
      return false;
    } catch (IllegalStateException e) {
      return true;
    }
  }
}
