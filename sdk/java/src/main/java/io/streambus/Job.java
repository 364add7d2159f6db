package io.streambus;

/** A record of a work queue. The timestamp of a delayed job is its due time. */
public final class Job extends ReceivedRecord {
  private final String id;

  Job(io.streambus.v1.Job wire, String topic) {
    super(wire.getRecord(), topic, wire.getPartition(), wire.getAttempt());
    id = wire.getId();
  }

  /** Returns the id, which is the same in every attempt. */
  public String id() {
    return id;
  }
}
