package io.streambus;

/**
 * Knows since when the locks of the latest take have held without a gap. It uses the wall clock,
 * which also counts the time while the machine is suspended.
 */
final class LockProof {
  /** The jobs of a worker that has died go to another after this time. */
  static final int LOCK_MS = 10_000;

  /** When the take was sent, or a later renewal. */
  private long sentMs;

  synchronized void beginTake() {
    sentMs = System.currentTimeMillis();
  }

  /** Ignores a renewal that may have come after the locks had run out. */
  synchronized void renewed(long renewalSentMs) {
    if (System.currentTimeMillis() - sentMs < LOCK_MS) {
      sentMs = Math.max(sentMs, renewalSentMs);
    }
  }

  /** Returns whether the locks last long enough for the next renewal to arrive. */
  synchronized boolean isFresh() {
    return Math.abs(System.currentTimeMillis() - sentMs) < LOCK_MS / 2;
  }
}
