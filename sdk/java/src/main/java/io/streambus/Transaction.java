package io.streambus;

import java.util.concurrent.CompletableFuture;

/** An open transaction. If one of its records fails, all of it is aborted. */
public final class Transaction {
  private final Producer producer;

  Transaction(Producer producer) {
    this.producer = producer;
  }

  /** Adds a record. Readers see it after the commit. */
  public void write(String topic, NewRecord record) {
    producer.write(topic, record);
  }

  /** Adds a record, and reports its place. The future completes before the commit. */
  public CompletableFuture<Receipt> send(String topic, NewRecord record) {
    return producer.send(topic, record);
  }
}
