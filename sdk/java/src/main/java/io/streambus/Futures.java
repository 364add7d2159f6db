package io.streambus;

import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;

/** Waits for futures without their wrapping exceptions. */
final class Futures {
  private Futures() {}

  static <T> T await(Future<T> future) {
    try {
      return future.get();
    } catch (InterruptedException e) {
      throw StreamBusException.interrupted(e);
    } catch (ExecutionException e) {
      throw e.getCause() instanceof StreamBusException cause
          ? cause.copy()
          : new CompletionException(e.getCause());
    }
  }

  static Throwable unwrap(Throwable error) {
    boolean wraps = error instanceof CompletionException || error instanceof ExecutionException;
    return wraps && error.getCause() != null ? error.getCause() : error;
  }
}
