package io.streambus;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;

class TransactionsTest extends BrokerFixture {
  private final String id = unique();
  private final Transactions transactions = client.transactions(id);
  private final String output = topic(1);

  @Test
  void commitsAllOrNothing() {
    transactions.run(tx -> tx.write(output, NewRecord.of("a")));
    assertThrows(
        IOException.class,
        () ->
            transactions.run(tx -> {
              tx.write(output, NewRecord.of("thrown"));
              throw new IOException();
            }));
    assertFails(
        "UNKNOWN_TOPIC_OR_PARTITION",
        () ->
            transactions.run(tx -> {
              tx.write(output, NewRecord.of("refused"));
              var _ = tx.send(unique(), NewRecord.of("x"));
            }));
    transactions.run(tx -> tx.write(output, NewRecord.of("b")));
    assertEquals(List.of("a", "b"), first(output, 2));
  }

  @Test
  void refusesNestingAndLateWrites() {
    assertThrows(
        IllegalStateException.class, () -> transactions.run(tx -> transactions.run(inner -> {})));
    var leaked = new AtomicReference<Transaction>();
    transactions.run(leaked::set);
    assertThrows(IllegalStateException.class, () -> leaked.get().write(output, NewRecord.of("x")));
  }

  @Test
  void fencingEndsATransformWithoutDeadLetters() {
    String dead = topic(1);
    client.transactions(id);
    var consumer =
        client
            .consumer(group, topic(1, "a"))
            .attempts(1)
            .deadLetters(dead)
            .transform(transactions, (record, tx) -> tx.write(output, NewRecord.of("x")));
    assertFails("PRODUCER_FENCED", consumer::await);
    assertFails("PRODUCER_FENCED", () -> transactions.run(tx -> {}));
    assertEquals(List.of(), texts(dead));
  }

  @Test
  void unansweredCommitFinishesTheProducer() throws Exception {
    try (var relay = new Relay();
        var writer =
            StreamBus.builder(relay.address()).deliveryTimeout(Duration.ofSeconds(5)).connect()) {
      var doomed = writer.transactions(id);
      assertFails(
          "TRANSACTION_OUTCOME_UNKNOWN",
          () ->
              doomed.run(tx -> {
                tx.send(output, NewRecord.of("a")).join();
                relay.goDown();
              }));
      assertFails("TRANSACTION_OUTCOME_UNKNOWN", () -> doomed.run(tx -> {}));
    }
  }

  @Test
  void transformSetsOnlyTheBadRecordAside() {
    String topic = topic(1, "a", "b", "c", "bad", "d");
    String dead = topic(1);
    var consumer =
        client
            .consumer(group, topic)
            .attempts(1)
            .deadLetters(dead)
            .transform(
                transactions,
                (record, tx) ->
                    tx.write(
                        "bad".equals(record.text()) ? unique() : output,
                        NewRecord.of(record.value())));
    assertEquals(List.of("a", "b", "c", "d"), first(output, 4));
    consumer.close();
    assertEquals(List.of("bad"), texts(dead));
    assertEquals(5, committed(topic));
  }
}
