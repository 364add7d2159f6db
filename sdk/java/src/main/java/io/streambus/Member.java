package io.streambus;

import io.streambus.v1.ConsumeRequest;
import io.streambus.v1.ConsumeRequest.Heartbeat;
import io.streambus.v1.ConsumeRequest.Join;
import io.streambus.v1.ConsumeResponse;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Keeps the leases of a group member across calls, and gives them turns in rotation. */
final class Member {
  private final Join join;
  private final int concurrency;
  private final Consumer<Turn> processor;
  private final Executor workers;
  private final Map<Long, Lease> leases = new HashMap<>();
  private final Set<Lease> ready = new LinkedHashSet<>();
  private final Set<Lease> revoked = new HashSet<>();
  private final Map<Lease.Partition, Turn> running = new HashMap<>();
  private final Set<Thread> handlerThreads = ConcurrentHashMap.newKeySet();
  private Map<Lease.Partition, Long> finished = new HashMap<>();
  private String id = "";
  private boolean stopping;
  private @Nullable Throwable failure;

  /** An exception from {@code processor} ends the consumer. */
  Member(Join join, int concurrency, Consumer<Turn> processor, Executor workers) {
    this.join = join;
    this.concurrency = concurrency;
    this.processor = processor;
    this.workers = workers;
  }

  synchronized ConsumeRequest joinRequest() {
    var request = join.toBuilder().setMemberId(id);
    finished.forEach(
        (partition, offset) ->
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
        }
      }
      case LEASE ->
          leases.put(response.getLease().getId(), new Lease(response.getLease(), call, finished));
      case DELIVERY -> {
        Lease lease = leases.get(response.getDelivery().getLease());
        if (lease != null) {
          lease.deliveries.add(response.getDelivery());
          ready.add(lease);
        }
      }
      case REVOKE -> {
        Lease lease = leases.get(response.getRevoke().getLease());
        if (lease != null) {
          lease.revoked = true;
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
  }

  synchronized boolean isActive(Lease lease) {
    return !stopping && holds(lease);
  }

  synchronized void stop(@Nullable Throwable cause) {
    stopping = true;
    if (failure == null) {
      failure = cause;
    }
    notifyAll();
  }

  synchronized boolean hasStopped() {
    return stopping && running.isEmpty();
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

  private void dispatch() {
    for (Lease lease : List.copyOf(revoked)) {
      if (!running.containsKey(lease.partition)) {
        lease.release();
        drop(lease);
      }
    }
    Iterator<Lease> candidates = ready.iterator();
    while (!stopping && running.size() < concurrency && candidates.hasNext()) {
      Lease lease = candidates.next();
      if (!running.containsKey(lease.partition)) {
        candidates.remove();
        var turn = new Turn(this, lease);
        running.put(lease.partition, turn);
        workers.execute(() -> work(turn));
      }
    }
  }

  private void work(Turn turn) {
    handlerThreads.add(Thread.currentThread());
    try {
      processor.accept(turn);
    } catch (Throwable e) {
      stop(e);
    } finally {
      handlerThreads.remove(Thread.currentThread());
      end(turn);
    }
  }

  private synchronized void end(Turn turn) {
    Lease lease = turn.lease;
    running.remove(lease.partition);
    ready.remove(lease);
    if (holds(lease)) {
      turn.end();
      lease.ack();
      if (!lease.deliveries.isEmpty()) {
        ready.add(lease);
      }
    }
    dispatch();
    if (stopping) {
      notifyAll();
    }
  }
}
