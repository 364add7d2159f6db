package io.streambus;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class SubscriptionTest extends BrokerFixture {
  @Test
  void choosesPartitionsStartAndFilter() {
    String topic = topic(2, "tea", "milk");
    assertEquals(
        List.of("milk"),
        texts(client.subscription(topic).partitions(1).from(Start.offsets(Map.of(1, 1L)))));
    assertEquals(
        List.of("tea", "tea"),
        texts(client.subscription(topic).filter("tea").from(Start.at(Instant.EPOCH))));
    assertFails("INVALID_FILTER", () -> texts(client.subscription(topic).filter("value.a == (")));
  }

  @Test
  void startsSomeTimeAgo() {
    String topic = topic(1);
    var earlier = Instant.now().minus(Duration.ofHours(2));
    client.send(topic, NewRecord.of("old").withTimestamp(earlier)).join();
    client.send(topic, NewRecord.of("new")).join();
    assertEquals(
        List.of("new"), texts(client.subscription(topic).from(Start.ago(Duration.ofHours(1)))));
  }

  @Test
  void readsInBatchesUpToTheEnd() {
    var records =
        client.subscription(topic(1, numbers(5).toArray(String[]::new))).untilEnd().open();
    var batches = new ArrayList<List<String>>();
    while (!records.hasEnded()) {
      batches.add(
          records.pollBatch(3, Duration.ofMinutes(5)).stream().map(ReceivedRecord::text).toList());
    }
    assertEquals("[[0, 1, 2], [3, 4], []]", batches.toString());
  }

  @Test
  void resumesWhereLatestWas() throws Exception {
    String topic = topic(1, "old");
    try (var relay = new Relay();
        var reader = StreamBus.connect(relay.address())) {
      var records = reader.subscription(topic).from(Start.latest()).open();
      assertEquals(Optional.empty(), records.poll(PAUSE));
      for (String value : numbers(3)) {
        relay.cut();
        client.send(topic, NewRecord.of(value)).join();
        assertEquals(value, records.iterator().next().text());
      }
    }
  }

  @Test
  void closingTheClientEndsTheLoop() {
    var records = client.subscription(topic(1)).open();
    var count = CompletableFuture.supplyAsync(() -> records.stream().count());
    client.close();
    assertEquals(0, count.join());
  }
}
