package io.streambus;

import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the partitions that a {@link RebalanceListener} knows of, and chooses its next call. The
 * member's monitor guards it. Without a listener it stays empty, and holds nothing up.
 */
final class Hooks {
  private interface Method {
    void call(TopicPartition partition) throws Exception;
  }

  record Hook(Lease.Partition partition, Task call, long startNanos) {}

  private final @Nullable RebalanceListener listener;
  private final Map<Lease.Partition, TopicPartition> assigned = new HashMap<>();

  /** Those of {@link #assigned} whose onLost is due. */
  private final Set<Lease.Partition> lost = new LinkedHashSet<>();

  /** Leases whose onAssigned is due. */
  private final Set<Lease> unannounced = new LinkedHashSet<>();

  Hooks(@Nullable RebalanceListener listener) {
    this.listener = listener;
  }

  void leased(Lease lease) {
    // Older brokers don't set ends_at_once, even for the nameless lease of a deleted topic.
    if (listener != null
        && !lease.grant.getEndsAtOnce()
        && !lease.grant.getTopic().isEmpty()
        && (!assigned.containsKey(lease.partition) || lost.contains(lease.partition))) {
      unannounced.add(lease);
    }
  }

  void leaseEnded(Lease lease) {
    unannounced.remove(lease);
  }

  void loseAllBut(Set<Lease.Partition> held) {
    assigned.keySet().stream().filter(partition -> !held.contains(partition)).forEach(lost::add);
  }

  boolean delaysRecords(Lease lease) {
    return unannounced.contains(lease);
  }

  boolean delaysRelease(Lease lease) {
    return lease.handsOver && assigned.containsKey(lease.partition);
  }

  boolean isEmpty() {
    return assigned.isEmpty();
  }

  /** Returns a call that is due for an idle partition. The caller must make it. */
  @Nullable Hook next(
      Collection<Lease> revoked, boolean stopping, Predicate<Lease.Partition> idle) {
    for (var partition : lost) {
      if (idle.test(partition)) {
        return end(partition, listener::onLost);
      }
    }
    for (Lease lease : revoked) {
      if (delaysRelease(lease) && idle.test(lease.partition)) {
        return end(lease.partition, listener::onRevoked);
      }
    }
    if (stopping) {
      var partition = assigned.keySet().stream().filter(idle).findFirst();
      return partition.isEmpty() ? null : end(partition.get(), listener::onRevoked);
    }
    for (Lease lease : unannounced) {
      if (idle.test(lease.partition)) {
        var name = new TopicPartition(lease.grant.getTopic(), lease.partition.index());
        unannounced.remove(lease);
        assigned.put(lease.partition, name);
        return new Hook(lease.partition, () -> listener.onAssigned(name), System.nanoTime());
      }
    }
    return null;
  }

  private Hook end(Lease.Partition partition, Method method) {
    lost.remove(partition);
    TopicPartition name = assigned.remove(partition);
    return new Hook(partition, () -> method.call(name), System.nanoTime());
  }
}
