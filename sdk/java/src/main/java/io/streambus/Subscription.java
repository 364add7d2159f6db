package io.streambus;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;

/**
 * Reads a topic or a stream, as fast as you take its items, and resumes after a lost connection.
 * One thread may read it, and any thread may close it. After a final error or an interrupt, reading
 * throws {@link StreamBusException}.
 *
 * @param <T> the type of the items
 */
public final class Subscription<T> implements Iterable<T>, AutoCloseable {
  private final Feed<?, ?, T> feed;

  Subscription(Feed<?, ?, T> feed) {
    this.feed = feed;
    feed.open();
  }

  /** Returns the next item, or nothing if the time runs out or the subscription has ended. */
  public Optional<T> poll(Duration timeout) {
    return feed.await(Math.max(0, NANOSECONDS.convert(timeout)))
        ? Optional.of(feed.take())
        : Optional.empty();
  }

  /**
   * Waits for one item, and returns it with those that have already arrived, up to {@code
   * maxItems}. The list is empty if the time runs out or the subscription has ended.
   */
  public List<T> pollBatch(int maxItems, Duration timeout) {
    Check.atLeast("maxItems", maxItems, 1);
    return feed.await(Math.max(0, NANOSECONDS.convert(timeout))) ? feed.take(maxItems) : List.of();
  }

  /** Returns whether no more items will come. */
  public boolean hasEnded() {
    return feed.hasEnded();
  }

  /** Returns a blocking iterator over the items that you haven't taken yet. */
  @Override
  public Iterator<T> iterator() {
    return new Iterator<>() {
      // An item that hasNext() has promised survives close().
      private boolean promised;

      @Override
      public boolean hasNext() {
        promised = promised || feed.await(Long.MAX_VALUE);
        return promised;
      }

      @Override
      public T next() {
        if (!hasNext()) {
          throw new NoSuchElementException("The subscription has ended");
        }
        promised = false;
        return feed.take();
      }
    };
  }

  /** Returns the remaining items as a stream. Closing it closes the subscription. */
  public Stream<T> stream() {
    var items = Spliterators.spliteratorUnknownSize(iterator(), Spliterator.ORDERED);
    return StreamSupport.stream(items, false).onClose(this::close);
  }

  /** Ends the subscription, and any loop that is waiting for it. */
  @Override
  public void close() {
    feed.close();
  }
}
