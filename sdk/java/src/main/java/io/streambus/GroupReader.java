package io.streambus;

import static java.util.Objects.requireNonNull;
import static java.util.concurrent.TimeUnit.NANOSECONDS;

import java.time.Duration;
import java.util.Iterator;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Reads a group in a plain loop. Get one from {@link ConsumerBuilder#open}.
 *
 * <pre>{@code
 * try (var records = client.consumer("billing", "orders").open()) {
 *   for (var record : records) System.out.println(record.text());
 * }
 * }</pre>
 *
 * <p>A record is finished when the same loop asks for the next one, or when you call {@link
 * #commit}. If you leave the loop in any other way, the record comes again. One thread may read,
 * and any thread may close. After a final error or an interrupt, reading throws {@link
 * StreamBusException}.
 */
public final class GroupReader implements Iterable<ReceivedRecord>, AutoCloseable {
  private static final long CLOSE_WAIT_MS = 5000;

  private final Member member;
  private final Workers workers;
  private final GroupConsumer consumer;
  private volatile boolean ended;

  // The member's monitor guards the rest.
  private @Nullable Turn turn;
  private @Nullable Thread thread;

  /** The iterator that has received the turn's current record, or this reader after a poll. */
  private @Nullable Object holder;

  GroupReader(Connection connection, String group, Member member) {
    this.member = member;
    workers = connection.workers;
    consumer = new GroupConsumer(connection, group, member, this::stopping);
    // A loop that dies of an exception must not leave the JVM running.
    consumer.startAsDaemon();
  }

  /** Returns a blocking iterator, which begins at the first unfinished record. */
  @Override
  public Iterator<ReceivedRecord> iterator() {
    return new Iterator<>() {
      private @Nullable ReceivedRecord promised;
      private @Nullable Turn promisedTurn;

      @Override
      public boolean hasNext() {
        if (promised == null) {
          promised = advance(this, Long.MAX_VALUE);
          synchronized (member) {
            promisedTurn = turn;
          }
        }
        return promised != null;
      }

      @Override
      public ReceivedRecord next() {
        if (!hasNext()) {
          throw new NoSuchElementException("The reader is closed");
        }
        ReceivedRecord record = promised;
        promised = null;
        synchronized (member) {
          if (turn == promisedTurn) {
            holder = this;
          }
        }
        return record;
      }
    };
  }

  /** Runs a loop. If the action throws, this {@linkplain #reject rejects} the record and throws. */
  @Override
  public void forEach(Consumer<? super ReceivedRecord> action) {
    requireNonNull(action, "action");
    for (ReceivedRecord record : this) {
      try {
        action.accept(record);
      } catch (Throwable e) {
        if (!Thread.currentThread().isInterrupted()) {
          failCurrent(e);
        }
        throw e;
      }
    }
  }

  /**
   * Finishes the record of the last poll, and returns the next. Returns nothing if the time runs
   * out or the reader is closed.
   */
  public Optional<ReceivedRecord> poll(Duration timeout) {
    ReceivedRecord record = advance(this, Math.max(0, NANOSECONDS.convert(timeout)));
    synchronized (member) {
      holder = record == null ? null : this;
    }
    return Optional.ofNullable(record);
  }

  /** Returns whether reading has met the end: the reader is closed, or has thrown its error. */
  public boolean hasEnded() {
    return ended;
  }

  /** Finishes the current record. It doesn't wait for the broker; {@link #close} does. */
  public void commit() {
    synchronized (member) {
      if (turn != null && holder != null) {
        turn.finish();
        endTurn();
      }
    }
  }

  /**
   * Fails the current record, as an exception from a handler does. It gets another attempt, or
   * becomes a dead letter.
   *
   * @throws IllegalStateException if there is no current record
   */
  public void reject(Throwable reason) {
    requireNonNull(reason, "reason");
    if (!failCurrent(reason) && !member.isStopping()) {
      throw new IllegalStateException(
          "There is no record to reject; call reject() once, and before commit()", reason);
    }
  }

  /**
   * Commits the finished records, and leaves the group. If another thread has a record, it gets
   * five seconds to finish it.
   */
  @Override
  public void close() {
    consumer.close();
  }

  private boolean failCurrent(Throwable reason) {
    Turn failed;
    synchronized (member) {
      failed = holder == null ? null : turn;
      holder = null;
    }
    if (failed != null) {
      failed.fail(reason);
      endTurn();
    }
    return failed != null;
  }

  private @Nullable ReceivedRecord advance(Object asker, long timeoutNanos) {
    try {
      synchronized (member) {
        ReceivedRecord record = take(asker, timeoutNanos);
        if (record != null || !member.isStopping()) {
          return record;
        }
      }
    } catch (InterruptedException e) {
      consumer.stop();
      throw StreamBusException.interrupted(e);
    }
    try {
      consumer.await();
      return null;
    } finally {
      ended = true;
    }
  }

  private @Nullable ReceivedRecord take(Object asker, long timeoutNanos)
      throws InterruptedException {
    if (turn != null && asker.equals(holder)) {
      turn.finish();
    } else {
      // An exception may have ended the loop that had the record.
      endTurn();
    }
    holder = null;
    thread = Thread.currentThread();
    long startNanos = System.nanoTime();
    while (true) {
      ReceivedRecord record = turn == null ? null : turn.next();
      if (record != null) {
        return record;
      }
      endTurn();
      turn = member.take(timeoutNanos - (System.nanoTime() - startNanos));
      if (turn == null) {
        return null;
      }
    }
  }

  private void stopping() {
    synchronized (member) {
      if (Thread.currentThread().equals(thread)) {
        endTurn();
      } else if (turn != null) {
        workers.schedule(CLOSE_WAIT_MS, this::endTurn);
      }
    }
  }

  /** Gives the turn back. Its current record stays unfinished, unless it was finished before. */
  private void endTurn() {
    synchronized (member) {
      if (turn != null) {
        member.end(turn);
      }
      turn = null;
      holder = null;
    }
  }
}
