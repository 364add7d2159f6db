package io.streambus;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import io.streambus.v1.ConsumeRequest;
import io.streambus.v1.ConsumeRequest.Heartbeat;
import io.streambus.v1.ConsumeRequest.Join;
import io.streambus.v1.ConsumeResponse;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Keeps the leases of a group member across calls, and gives them turns in rotation. */
final class Member {
  /**
   * How the program takes records. An exception from {@code processor} ends the consumer. Without a
   * processor, the program calls {@link #take}.
   */
  record Work(int concurrency, int recordsPerTurn, @Nullable Consumer<Turn> processor) {}

  private final Join join;
  private final Work work;
  private final Hooks hooks;
  private final Executor workers;
  private final Map<Long, Lease> leases = new HashMap<>();
  private final Set<Lease> ready = new LinkedHashSet<>();
  private final Set<Lease> revoked = new HashSet<>();
  private final Map<Lease.Partition, Turn> running = new HashMap<>();
  private final Set<Thread> handlerThreads = ConcurrentHashMap.newKeySet();
  private Map<Lease.Partition, Long> finished = new HashMap<>();
  private String id = "";
  private Hooks.@Nullable Hook runningHook;
  private boolean stopping;
  private boolean abandoned;
  private @Nullable Throwable failure;

  Member(Join join, Work work, Hooks hooks, Executor workers) {
    this.join = join;
    this.work = work;
    this.hooks = hooks;
    this.workers = workers;
  }

  synchronized ConsumeRequest joinRequest() {
    var request = join.toBuilder().setMemberId(id);
    finished.forEach((partition, offset) ->
        request
            .addFinishedBuilder()
            .setTopicId(partition.topicId())
            .setPartition(partition.index())
            .setNextOffset(offset));
    return ConsumeRequest.newBuilder().setJoin(request).build();
  }

  synchronized void receive(Call<ConsumeRequest, ?> call, ConsumeResponse response) {
    switch (response.getKindCase()) {
      case JOINED -> {
        if (!id.equals(response.getJoined().getMemberId())) {
          id = response.getJoined().getMemberId();
          // Handlers of the former member may still write to the old map.
          finished = new HashMap<>();
          loseAllBut(Set.of());
        }
      }
      case ASSIGNMENT ->
          loseAllBut(
              response.getAssignment().getPartitionsList().stream()
                  .map(held -> new Lease.Partition(held.getTopicId(), held.getPartition()))
                  .collect(Collectors.toSet()));
      case LEASE -> {
        var lease = new Lease(response.getLease(), call, finished);
        leases.put(lease.grant.getId(), lease);
        hooks.leased(lease);
      }
      case DELIVERY -> {
        Lease lease = leases.get(response.getDelivery().getLease());
        if (lease != null && !lease.revoked) {
          lease.deliveries.add(response.getDelivery());
          ready.add(lease);
        }
      }
      case REVOKE -> {
        Lease lease = leases.get(response.getRevoke().getLease());
        if (lease != null) {
          halt(lease);
          lease.handsOver |= !response.getRevoke().getKeepsPartition();
          revoked.add(lease);
        }
      }
      case ENLISTED -> {
        // A transform runs one turn at a time, so the answer is for that one.
        for (Turn turn : running.values()) {
          if (response.getEnlisted().hasProblem()) {
            turn.enlisted.completeExceptionally(
                StreamBusException.of(response.getEnlisted().getProblem()));
          } else {
            turn.enlisted.complete(null);
          }
        }
      }
      default -> {}
    }
    dispatch();
  }

  synchronized void heartbeat(Call<ConsumeRequest, ?> call) {
    leases.values().forEach(Lease::ack);
    int busyMs = running.values().stream().mapToInt(Turn::busyMs).max().orElse(0);
    if (runningHook != null) {
      busyMs =
          Math.max(
              busyMs, (int) NANOSECONDS.toMillis(System.nanoTime() - runningHook.startNanos()));
    }
    call.send(
        ConsumeRequest.newBuilder().setHeartbeat(Heartbeat.newBuilder().setBusyMs(busyMs)).build());
  }

  synchronized void callEnded() {
    List.copyOf(leases.values()).forEach(this::drop);
    running
        .values()
        .forEach(turn -> turn.enlisted.completeExceptionally(StreamBusException.endedEarly()));
  }

  synchronized void drop(Lease lease) {
    leases.remove(lease.grant.getId());
    ready.remove(lease);
    revoked.remove(lease);
    hooks.leaseEnded(lease);
  }

  synchronized boolean isActive(Lease lease) {
    return !stopping && holds(lease);
  }

  synchronized void stop(@Nullable Throwable cause) {
    stopping = true;
    if (failure == null && !abandoned) {
      failure = cause;
    }
    if (cause != null) {
      hooks.loseAllBut(Set.of());
    }
    dispatch();
  }

  synchronized boolean isStopping() {
    return stopping;
  }

  synchronized boolean hasStopped() {
    return abandoned || (stopping && running.isEmpty() && runningHook == null && hooks.isEmpty());
  }

  /** Stops without waiting for handlers and hooks. Their records stay unfinished. */
  synchronized void abandon() {
    leases.values().forEach(Lease::ack);
    stopping = true;
    abandoned = true;
    handlerThreads.forEach(Thread::interrupt);
    notifyAll();
  }

  synchronized void abandonIfOnlyExiting() {
    if (!handlerThreads.isEmpty() && handlerThreads.stream().allMatch(Exits::isExiting)) {
      abandon();
    }
  }

  /** Returns a turn for this thread, or null after the time or a stop. Pass it to {@link #end}. */
  synchronized @Nullable Turn take(long timeoutNanos) throws InterruptedException {
    long startNanos = System.nanoTime();
    while (true) {
      Turn turn = nextTurn();
      long remainingNanos = timeoutNanos - (System.nanoTime() - startNanos);
      if (turn != null || stopping || remainingNanos <= 0) {
        return turn;
      }
      NANOSECONDS.timedWait(this, remainingNanos);
    }
  }

  /** Waits for the last handler, and returns the error that stopped the member, if any. */
  synchronized @Nullable Throwable awaitStop() throws InterruptedException {
    while (!hasStopped()) {
      wait();
    }
    return failure;
  }

  boolean isInHandler() {
    return handlerThreads.contains(Thread.currentThread());
  }

  private boolean holds(Lease lease) {
    return leases.get(lease.grant.getId()) == lease;
  }

  private void loseAllBut(Set<Lease.Partition> held) {
    hooks.loseAllBut(held);
    finished.keySet().retainAll(held);
    leases.values().stream().filter(lease -> !held.contains(lease.partition)).forEach(this::halt);
  }

  /** Starts no more records of the lease. */
  private void halt(Lease lease) {
    lease.revoked = true;
    ready.remove(lease);
    hooks.leaseEnded(lease);
  }

  private boolean isIdle(Lease.Partition partition) {
    return !running.containsKey(partition)
        && (runningHook == null || !runningHook.partition().equals(partition));
  }

  private boolean hasCapacity() {
    return running.size() + (runningHook == null ? 0 : 1) < work.concurrency();
  }

  private void dispatch() {
    for (Lease lease : List.copyOf(revoked)) {
      if (isIdle(lease.partition) && !hooks.delaysRelease(lease)) {
        lease.release();
        drop(lease);
      }
    }
    if (runningHook == null && hasCapacity() && !abandoned) {
      runningHook = hooks.next(revoked, stopping, this::isIdle);
      if (runningHook != null) {
        execute(runningHook.call(), this::endHook);
      }
    }
    if (work.processor() != null) {
      for (Turn turn = nextTurn(); turn != null; turn = nextTurn()) {
        start(turn);
      }
    }
    if (stopping || work.processor() == null) {
      notifyAll();
    }
  }

  private @Nullable Turn nextTurn() {
    if (stopping || !hasCapacity()) {
      return null;
    }
    for (Lease lease : ready) {
      if (isIdle(lease.partition) && !hooks.delaysRecords(lease)) {
        ready.remove(lease);
        var turn = new Turn(this, lease, work.recordsPerTurn());
        running.put(lease.partition, turn);
        return turn;
      }
    }
    return null;
  }

  private void start(Turn turn) {
    execute(() -> work.processor().accept(turn), () -> end(turn));
  }

  private void execute(Task task, Runnable then) {
    workers.execute(() -> {
      handlerThreads.add(Thread.currentThread());
      try {
        task.run();
      } catch (Throwable e) {
        stop(e);
      } finally {
        // Under the monitor, so that no interrupt reaches the thread's next task.
        synchronized (this) {
          handlerThreads.remove(Thread.currentThread());
        }
        then.run();
      }
    });
  }

  private synchronized void endHook() {
    runningHook = null;
    dispatch();
  }

  synchronized void end(Turn turn) {
    Lease lease = turn.lease;
    running.remove(lease.partition);
    ready.remove(lease);
    if (holds(lease)) {
      turn.end();
      lease.ack();
      if (!lease.revoked && !lease.deliveries.isEmpty()) {
        ready.add(lease);
      }
    }
    dispatch();
  }
}
